#include "frontend/backend/directory_read.h"

#include "frontend/backend/backend_internal.h"
#include "frontend/backend/backend_node.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"

#define READ_INDEX_MS 1000
#define RENEW_MS 800
#define REPLICA_CALL_MS 500
#define TRY_MS 4000       /* longer than an election */
#define TRY_AGAIN_MS 1000 /* while the directory is down */
#define REST_MS 2000      /* between two such tries */
#define DOWN_MS 30000     /* a failure says nothing about later times */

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
    struct backend_node_request call = {.call = req->call, .timeout_ms = REPLICA_CALL_MS};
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
        __atomic_store_n(&b->directory.failed_ms, 0, __ATOMIC_RELAXED);
        if (spread) {
            read_index_set(&b->directory, out->raw.head.hint, as_of_ms); /* an older leader says 0 */
        }
    }
    *out_as_of_ms = as_of_ms;
    return OK;
}

static bool has_failed_within(struct backend *b, uint64_t ms)
{
    const uint64_t failed_ms = __atomic_load_n(&b->directory.failed_ms, __ATOMIC_RELAXED);
    return failed_ms != 0 && clock_mono_ms(clock_system()) < failed_ms + ms;
}

bool directory_is_down(struct backend *b)
{
    return has_failed_within(b, DOWN_MS);
}

enum err directory_try(struct backend *b, const struct backend_request *req, struct arena *arena,
                       struct backend_reply *out, uint64_t *out_as_of_ms)
{
    struct backend_request brief = *req;
    enum err e;
    memset(out, 0, sizeof(*out));
    if (has_failed_within(b, REST_MS)) {
        return ERR_UNAVAILABLE;
    }
    brief.timeout_ms = directory_is_down(b) ? TRY_AGAIN_MS : TRY_MS;
    if (out_as_of_ms == NULL) {
        e = backend_call_as(b, &brief, NULL, arena, out);
    } else {
        e = directory_read(b, &brief, arena, out, out_as_of_ms);
    }
    if (e == ERR_UNAVAILABLE || e == ERR_TIMEOUT || e == ERR_OVERLOAD) {
        __atomic_store_n(&b->directory.failed_ms, clock_mono_ms(clock_system()), __ATOMIC_RELAXED);
        return ERR_UNAVAILABLE;
    }
    __atomic_store_n(&b->directory.failed_ms, 0, __ATOMIC_RELAXED);
    return e;
}

void directory_written(struct backend *b)
{
    read_index_set(&b->directory, 0, clock_mono_ms(clock_system()));
}
