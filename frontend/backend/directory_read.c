#include "frontend/backend/directory_read.h"

#include "frontend/backend/backend_internal.h"
#include "frontend/backend/backend_node.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"

#define READ_INDEX_MS 1000
#define RENEW_MS 800
#define REPLICA_CALL_MS 500

/* The index that a replica must have applied. 0: this call goes to the leader. */
static uint64_t read_index_take(struct directory_read_index *read_index, uint64_t now_ms, uint64_t *out_asked_ms)
{
    (void)pthread_mutex_lock(&read_index->lock);
    uint64_t age_ms = u64_minus(now_ms, read_index->asked_ms);
    bool renews = age_ms >= RENEW_MS && !read_index->renewing;
    uint64_t index = age_ms >= READ_INDEX_MS || renews ? 0 : read_index->index;
    read_index->renewing = read_index->renewing || renews;
    *out_asked_ms = read_index->asked_ms;
    (void)pthread_mutex_unlock(&read_index->lock);
    return index;
}

static void read_index_set(struct directory_read_index *read_index, uint64_t index, uint64_t asked_ms)
{
    (void)pthread_mutex_lock(&read_index->lock);
    if (asked_ms > read_index->asked_ms || index == 0) {
        read_index->index = index;
        read_index->asked_ms = u64_max(read_index->asked_ms, asked_ms);
        read_index->renewing = false;
    }
    (void)pthread_mutex_unlock(&read_index->lock);
}

/* False: the leader has to be asked. */
static bool replica_read(struct backend *b, const struct backend_request *req, struct arena *arena,
                         struct backend_reply *out, uint64_t *io_as_of_ms)
{
    uint64_t asked_ms;
    struct backend_node_request call = {.method = req->method, .message = req->message, .timeout_ms = REPLICA_CALL_MS};
    call.hint = read_index_take(&b->directory, *io_as_of_ms, &asked_ms);
    call.node = call.hint == 0 ? 0 : nodes_directory_follower(b->nodes);
    if (call.node == 0) {
        return false;
    }
    if (backend_node_call(b, &call, arena, out) != OK) {
        backend_reply_fini(out);
        return false;
    }
    *io_as_of_ms = asked_ms;
    return true;
}

enum err directory_read(struct backend *b, const struct backend_request *req, struct arena *arena,
                        struct backend_reply *out, uint64_t *out_as_of_ms)
{
    bool spread = b->nodes != NULL && !nodes_alone(b->nodes);
    uint64_t as_of_ms = clock_mono_ms(clock_system());
    if (!spread || !replica_read(b, req, arena, out, &as_of_ms)) {
        TRY(backend_call_as(b, req, NULL, arena, out));
        if (spread) {
            read_index_set(&b->directory, out->raw.head.hint, as_of_ms); /* an older leader says 0 */
        }
    }
    *out_as_of_ms = as_of_ms;
    return OK;
}

void directory_written(struct backend *b)
{
    read_index_set(&b->directory, 0, clock_mono_ms(clock_system()));
}
