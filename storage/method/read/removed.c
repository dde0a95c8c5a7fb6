/* ReadRemoved: the shard's accounts that were removed and can be brought back, a page at a time. */
#include "proto/base/scope.h"
#include "proto/schema/setting.pb-c.h"
#include "storage/mailbox/name.h"
#include "storage/mailbox/restorable.h"
#include "storage/mailbox/secret.h"
#include "storage/method/read.h"

#define LOOK_MAX 400 /* accounts a page; so many fit a reply with the longest names */

struct removed_listing {
    struct read_context *rc;
    struct store store;
    struct slice name; /* folded */
    Pb__ReadRemovedResult answer;
};

/* The row is whatever the request had. One that cannot be unpacked names no owner. */
static enum err owner_fill(struct slice packed, Pb__RemovedAccount *item)
{
    ProtobufCMessage *message;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    enum err e = pb_unpack(&pb__user_directory__descriptor, packed, &arena, &message);
    if (e == OK) {
        item->tenant = ((const Pb__UserDirectory *)(const void *)message)->tenant;
        item->generation = ((const Pb__UserDirectory *)(const void *)message)->generation;
    }
    if (e == ERR_NOMEM) {
        return e;
    }
    return OK;
}

static enum err directory_add(struct removed_listing *l, struct account_id a, Pb__RemovedAccount *item)
{
    SCOPED_BUF(packed, RESTORABLE_DIRECTORY_BYTES_MAX);
    TRY(restorable_directory(&l->store, a, &packed));
    TRY(owner_fill(buf_slice(&packed), item));
    if (l->name.n == 0) {
        return OK;
    }
    item->directory.len = packed.len;
    item->directory.data = (uint8_t *)arena_slice_str(l->rc->arena, buf_slice(&packed));
    TRY_ALLOC(item->directory.data);
    return OK;
}

static enum err removed_add(struct removed_listing *l, const struct restorable *r)
{
    struct account_row row;
    struct secret secret;
    struct slice folded; /* the account has its name as it was typed */
    TRY(store_required(secret_get(&l->store, r->account, &secret)));
    TRY(name_casefold(l->rc->arena, secret.name, &folded));
    if (l->name.n > 0 && !slice_eq(folded, l->name)) {
        return OK;
    }
    TRY(store_required(account_get(&l->store, r->account, &row)));
    Pb__RemovedAccount *item = arena_alloc(l->rc->arena, sizeof(*item));
    char *name = arena_slice_str(l->rc->arena, folded);
    if (item == NULL || name == NULL) {
        return ERR_NOMEM;
    }
    pb__removed_account__init(item);
    item->account = r->account.v;
    item->name = name;
    item->removed_ms = r->removed_ms;
    item->used_bytes = row.used_bytes;
    item->used_messages = row.used_messages;
    item->quota_bytes = row.quota_bytes;
    l->answer.accounts[l->answer.n_accounts++] = item;
    return directory_add(l, r->account, item);
}

/* ERR_NOTFOUND. */
static enum err removed_seek(const struct removed_listing *l, struct account_id from, struct restorable *out)
{
    if (l->name.n == 0) {
        return restorable_seek(&l->store, from, out);
    }
    return restorable_seek_named(&l->store, l->name, from, out);
}

/* With a name, a page ends at the first account that had it: its `directory` may fill the reply. */
static enum err removed_page(struct removed_listing *l, uint64_t after)
{
    for (unsigned i = 0; i < LOOK_MAX && (l->name.n == 0 || l->answer.n_accounts == 0); i++) {
        struct restorable r;
        enum err e = removed_seek(l, (struct account_id){after + 1}, &r);
        if (e != OK) {
            return store_optional(e);
        }
        TRY(removed_add(l, &r));
        after = r.account.v;
    }
    l->answer.next = after;
    return OK;
}

static enum err removed_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                            struct buf *attach)
{
    const Pb__ReadRemoved *req = (const Pb__ReadRemoved *)request;
    struct removed_listing l = {.rc = rc, .store = method_store(rc), .answer = PB__READ_REMOVED_RESULT__INIT};
    (void)attach;
    TRY(name_casefold(rc->arena, slice_str(req->name), &l.name));
    if (l.name.n == 0 && req->name[0] != '\0') { /* it must not come to stand for all */
        return ERR_INVAL;
    }
    l.answer.accounts = arena_calloc(rc->arena, LOOK_MAX, sizeof(*l.answer.accounts));
    TRY_ALLOC(l.answer.accounts);
    TRY(removed_page(&l, req->after));
    return pb_pack(&l.answer.base, meta);
}

STORAGE_METHOD(removed) = {
    .method = METHOD_REMOVED,
    .run = removed_run,
};
