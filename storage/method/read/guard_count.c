/* ReadGuardCount: a frontend tells what it has counted of clients, and hears what the others have. */
#include "proto/mail/abuse.h"
#include "proto/schema/abuse.pb-c.h"
#include "storage/method/abuse_sums.h"
#include "storage/method/read.h"

#define KEEP_MS_MAX 3600000

static enum err guard_count_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                struct buf *attach)
{
    const Pb__ReadGuardCount *req = (const Pb__ReadGuardCount *)request;
    Pb__ReadGuardCountResult answer = PB__READ_GUARD_COUNT_RESULT__INIT;
    (void)attach;
    if (rc->sums == NULL) {
        return ERR_UNSUPPORTED;
    }
    if (req->n_keys > ABUSE_COUNTS_MAX || req->n_values != req->n_keys || req->n_keep_ms != req->n_keys) {
        return ERR_INVAL;
    }
    answer.others = arena_calloc(rc->arena, req->n_keys + 1, sizeof(*answer.others));
    TRY_ALLOC(answer.others);
    for (size_t i = 0; i < req->n_keys; i++) {
        const struct guard_count count = {.key = req->keys[i],
                                          .frontend = req->frontend,
                                          .until_ms = rc->now_ms + u32_min(req->keep_ms[i], KEEP_MS_MAX),
                                          .value = req->values[i]};
        answer.others[answer.n_others++] = abuse_sums_update(rc->sums, &count, rc->now_ms);
    }
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(guard_count) = {
    .method = METHOD_GUARD_COUNT,
    .run = guard_count_run,
};
