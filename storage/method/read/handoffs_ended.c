/* ReadHandoffsEnded: which of some handoffs of this shard have ended, so that their target can release the receipts.
 * A backup asks without names, for `last_passed_on`. ERR_INVAL. */
#include "proto/base/scope.h"
#include "proto/schema/handoff_receipt.pb-c.h"
#include "storage/apply/delivery/handoff.h"
#include "storage/apply/delivery/handoff_receipt.h"
#include "storage/method/read.h"

/* A handoff after the last end may be missing only because this snapshot is too old to have it. */
static enum err ended_add(const struct store *s, const uint8_t *name, uint64_t last_end, struct buf *ended)
{
    struct key k;
    struct slice row;
    const uint64_t index = get_be64(name);
    if (index >= last_end) {
        return OK;
    }
    handoff_key(&k, s, index, get_be32(name + 8));
    key_u16(&k, 0);
    enum err e = store_get(s, &k, &row);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return buf_append(ended, name, HANDOFF_NAME_BYTES);
}

static enum err handoffs_ended_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                   struct buf *attach)
{
    const struct slice names = pb_slice(((const Pb__ReadHandoffsEnded *)request)->handoffs);
    const struct store s = method_store(rc);
    Pb__ReadHandoffsEndedResult answer = PB__READ_HANDOFFS_ENDED_RESULT__INIT;
    SCOPED_BUF(ended, REPLY_BYTES_MAX);
    (void)attach;
    if (!handoff_names_are_valid(names)) {
        return ERR_INVAL;
    }
    TRY(handoff_last_end_get(&s, &answer.last_end));
    TRY(handoff_last_passed_on_get(&s, &answer.last_passed_on));
    for (size_t at = 0; at < names.n; at += HANDOFF_NAME_BYTES) {
        TRY(ended_add(&s, names.p + at, answer.last_end, &ended));
    }
    answer.handoffs = pb_bytes(buf_slice(&ended));
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(handoffs_ended) = {
    .method = METHOD_HANDOFFS_ENDED,
    .run = handoffs_ended_run,
};
