/* ReadFailover: what a promotion and the transfer of late mail need to know of a shard. Each lister fills a page, and
 * says where the next begins; it gives ERR_NOTFOUND at the end. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/schema/failover.pb-c.h"
#include "replication/copy/copy_row.h"
#include "storage/apply/delivery/handoff_due.h"
#include "storage/apply/delivery/outcome.h"
#include "storage/apply/delivery/sending.h"
#include "storage/apply/failover/failover_row.h"
#include "storage/apply/restoring_settle.h"
#include "storage/mailbox/account_next.h"
#include "storage/mailbox/cut.h"
#include "storage/method/read.h"

#define ROWS_BYTES ((size_t)192 * 1024)
#define HASHED_BYTES ((uint64_t)16 << 20)

struct failover_page {
    const struct read_context *rc;
    struct store store;
    const Pb__ReadFailover *req;
    struct key at; /* `from`, padded with zeros; in the end `next` */
    struct buf *items;
};

/* The rows get the keys that they have in the followed cluster. */
static enum err directory_list(struct failover_page *p)
{
    struct restoring_row restoring;
    struct slice key;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(restoring_get(&p->store, &restoring));
    if (restoring.phase != RESTORING_LOADING) {
        return ERR_STALE;
    }
    TRY(failover_shadow_seek(&sc, &p->store, pb_slice(p->req->from), &key, &value));
    while (p->items->len < ROWS_BYTES) {
        struct key saved = {.n = 2, .b = {'S', key.p[0] & (STORE_SHADOW - 1)}};
        key_bytes(&saved, key.p + 1, key.n - 1);
        TRY(copy_row_put(p->items, key_slice(&saved), value, 0));
        TRY(scan_next(&sc, &key, &value));
    }
    key_bytes(&p->at, key.p, key.n);
    return OK;
}

static enum err digest_add(const struct failover_page *p, struct u128 message, uint64_t account)
{
    const struct u128 digest = late_digest_extend(message, slice_make(&account, sizeof(account)));
    return buf_append(p->items, &digest, sizeof(digest));
}

/* One for each account in whose folders or queue the message may end up. */
static enum err digests_add(const struct failover_page *p, struct u128 message, enum method method, struct slice packed)
{
    ProtobufCMessage *op;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(pb_unpack_stored(method_info(method)->request, packed, &arena, &op));
    const Pb__OpSend *send = (const void *)op;
    const Pb__OpDeliver copies = method == METHOD_SEND ? sending_local_delivery(send) : *(Pb__OpDeliver *)(void *)op;
    for (size_t i = 1; method == METHOD_SEND && i < send->n_mails; i++) {
        TRY(digest_add(p, message, send->mails[i]->account));
    }
    for (size_t i = 0; i < copies.n_recipients; i++) {
        Pb__Recipient *r = copies.recipients[i];
        TRY(digest_add(p, message, r->account));
        if (r->post != NULL) {
            TRY(outcome_fallback(&arena, r, r));
            TRY(digest_add(p, message, r->account));
        }
    }
    return digest_add(p, message, 0);
}

/* A message that is damaged for good cannot be delivered here, so the old site's copy counts as late. */
static enum err handoffs_list(struct failover_page *p)
{
    struct handoff_due due = {.index = get_be64(p->at.b), .slot = get_be32(p->at.b + 8)};
    SCOPED_BUF(op, SIZE_MAX / 2);
    for (uint64_t bytes = 0; p->items->len < ROWS_BYTES / 2 && bytes < HASHED_BYTES; bytes += due.body.bytes) {
        struct u128 digest;
        buf_reset(&op);
        TRY(handoff_due_next(p->store.t, p->store.prefix, due.index, due.slot, &due, &op));
        const enum err e = cut_digest_of(&p->store, due.body, &digest);
        if (e == OK) {
            TRY(digests_add(p, digest, due.method, buf_slice(&op)));
        } else if (e != ERR_CORRUPT || !method_damage_lasts(p->rc)) {
            return e;
        }
    }
    key_u64(&p->at, due.index);
    key_u32(&p->at, due.slot);
    return OK;
}

static enum err inherited_list(struct failover_page *p)
{
    struct u128 digest;
    memcpy(digest.b, p->at.b, sizeof(digest));
    for (size_t i = 0; i < RESTORING_PAGE_ITEMS; i++) {
        TRY(cut_inherited_next(&p->store, &digest));
        TRY(buf_append(p->items, &digest, sizeof(digest)));
    }
    key_bytes(&p->at, digest.b, sizeof(digest));
    return OK;
}

static enum err cuts_list(struct failover_page *p)
{
    struct account_id a = {get_be64(p->at.b)};
    struct u128 cluster = {{0}};
    if (p->req->cluster.len != sizeof(cluster.b)) {
        return ERR_INVAL;
    }
    memcpy(cluster.b, p->req->cluster.data, sizeof(cluster.b));
    for (size_t i = 0; i < RESTORING_PAGE_ITEMS; i++, a.v++) {
        struct account_row row;
        struct cut cut;
        TRY(account_next(&p->store, a.v, &a, &row));
        const enum err e = cut_get(&p->store, a, &cluster, &cut);
        TRY(store_optional(e));
        if (e == OK) {
            TRY(buf_append(p->items, &cut, sizeof(cut)));
        }
    }
    key_u64(&p->at, a.v);
    return OK;
}

static enum err failover_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                             struct buf *attach)
{
    static enum err (*const listers[])(struct failover_page *) = {[PB__READ_FAILOVER__WHAT__DIRECTORY] = directory_list,
                                                                  [PB__READ_FAILOVER__WHAT__HANDOFFS] = handoffs_list,
                                                                  [PB__READ_FAILOVER__WHAT__INHERITED] = inherited_list,
                                                                  [PB__READ_FAILOVER__WHAT__CUTS] = cuts_list};
    Pb__ReadFailoverResult answer = PB__READ_FAILOVER_RESULT__INIT;
    struct failover_page p = {.rc = rc, .store = method_store(rc), .req = (const void *)request, .items = attach};
    if ((size_t)p.req->what >= sizeof(listers) / sizeof(listers[0])) {
        return ERR_INVAL;
    }
    key_bytes(&p.at, p.req->from.data, size_min(p.req->from.len, sizeof(struct u128)));
    p.at.n = 0;
    TRY(store_optional(listers[p.req->what](&p)));
    answer.next = pb_bytes(key_slice(&p.at));
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(failover) = {
    .method = METHOD_FAILOVER,
    .run = failover_run,
};
