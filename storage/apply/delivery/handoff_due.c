#include "storage/apply/delivery/handoff_due.h"

#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "storage/apply/delivery/handoff.h"

struct u128 handoff_request_id(struct shard_id from, uint64_t index, uint32_t slot)
{
    static const uint8_t key[16] = "pillarbox hand";
    uint8_t text[17];
    struct u128 id;
    put_le32(text, from.v);
    put_le64(text + 4, index);
    put_le32(text + 12, slot);
    for (uint8_t half = 0; half < 2; half++) {
        text[16] = half;
        put_be64(id.b + 8 * half, siphash24(key, text, sizeof(text)));
    }
    return id;
}

enum err handoff_due_find(const struct store *s, uint64_t index, uint32_t slot, struct handoff_due *out)
{
    struct key prefix;
    struct key at;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_shard(&prefix, s, SHARD_HANDOFFS);
    handoff_key(&at, s, index, slot);
    key_u16(&at, UINT16_MAX); /* behind all its chunks */
    TRY(scan_open(&sc, s, &prefix));
    TRY(scan_seek(&sc, &at, &rest, &value));
    if (rest.n != 14) {
        return ERR_HERE(ERR_CORRUPT);
    }
    out->index = get_be64(rest.p);
    out->slot = get_be32(rest.p + 8);
    return OK;
}

static enum err load_handoff(const struct store *s, struct handoff_due *io, struct buf *op)
{
    struct key k;
    struct slice packed;
    struct handoff_head head;
    SCOPED_BUF(value, SIZE_MAX / 2);
    handoff_key(&k, s, io->index, io->slot);
    TRY(store_get_long(s, &k, &value));
    TRY(handoff_decode(buf_slice(&value), &head, &packed));
    TRY(buf_append_slice(op, packed));
    io->entry_ms = head.entry_ms;
    io->body = handoff_body(&head);
    io->recipients = head.recipients;
    io->method = (head.flags & HANDOFF_SEND) != 0 ? METHOD_SEND : METHOD_DELIVER;
    io->postponed = (head.flags & HANDOFF_POSTPONED) != 0;
    io->held = (head.flags & HANDOFF_HELD) != 0;
    io->activated = (head.flags & HANDOFF_ACTIVATED) != 0;
    io->older = (head.flags & HANDOFF_RECEIPT) == 0;
    io->restored = (head.flags & HANDOFF_RESTORED) != 0;
    io->to.v = io->slot;
    if (io->activated) {
        io->to.v &= HANDOFF_SHARD_MAX;
    }
    return OK;
}

enum err handoff_due_next(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint32_t slot,
                          struct handoff_due *out, struct buf *op)
{
    struct store s = {.t = t};
    struct handoff_due found;
    memcpy(s.prefix, prefix, sizeof(s.prefix));
    memset(&found, 0, sizeof(found));
    TRY(handoff_due_find(&s, index, slot, &found));
    TRY(load_handoff(&s, &found, op));
    *out = found;
    return OK;
}

Pb__HandoffAttempt handoff_due_attempt(struct shard_id from, const struct handoff_due *due)
{
    Pb__HandoffAttempt attempt = PB__HANDOFF_ATTEMPT__INIT;
    attempt.from = from.v;
    attempt.index = due->index;
    attempt.slot = due->slot;
    attempt.older = due->older;
    return attempt;
}
