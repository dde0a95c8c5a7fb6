/* ReadAccountShard: the shard of an account by its id. The directory has no index for that, so it searches the names.
 * ERR_INVAL. */
#include "proto/base/scope.h"
#include "proto/schema/handoff_receipt.pb-c.h"
#include "storage/directory/renamed.h"
#include "storage/method/read.h"

#define PAGE_NAMES 2000

/* Each page looks here first, since a rename may take the name to a page that was searched already. ERR_NOTFOUND. */
static enum err renamed_find(const struct store *s, struct arena *arena, struct account_id a, uint32_t *out_shard)
{
    struct dir_name name;
    struct dir_account found;
    TRY(dir_renamed_get(s, a, arena, &name));
    TRY(dir_account_get(s, &name, &found));
    if (found.account.v != a.v) {
        return ERR_NOTFOUND;
    }
    *out_shard = found.shard.v;
    return OK;
}

/* ERR_NOTFOUND at the end of the names. */
static enum err page_search(const struct store *s, struct arena *arena, const Pb__ReadAccountShard *req,
                            Pb__ReadAccountShardResult *answer)
{
    struct key at;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    dir_key(&at, s, DIRECTORY_NAMES);
    if (req->from.len > sizeof(at.b) - at.n) {
        return ERR_INVAL;
    }
    TRY(scan_open(&sc, s, &at));
    key_bytes(&at, req->from.data, req->from.len);
    TRY(scan_seek(&sc, &at, &rest, &value));
    for (size_t i = 0; i < PAGE_NAMES; i++) {
        struct dir_account found;
        TRY(dir_account_decode(value, &found));
        if (found.account.v == req->account) {
            answer->shard = found.shard.v;
            return OK;
        }
        TRY(scan_next(&sc, &rest, &value));
    }
    answer->next = pb_bytes(slice_make(arena_dup(arena, rest.p, rest.n), rest.n));
    TRY_ALLOC(answer->next.data);
    return OK;
}

static enum err account_shard_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                  struct buf *attach)
{
    const Pb__ReadAccountShard *req = (const Pb__ReadAccountShard *)request;
    const struct store s = method_store(rc);
    Pb__ReadAccountShardResult answer = PB__READ_ACCOUNT_SHARD_RESULT__INIT;
    (void)attach;
    enum err e = renamed_find(&s, rc->arena, (struct account_id){req->account}, &answer.shard);
    if (e == ERR_NOTFOUND) {
        e = page_search(&s, rc->arena, req, &answer);
    }
    TRY(store_optional(e));
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(account_shard) = {
    .method = METHOD_ACCOUNT_SHARD,
    .run = account_shard_run,
};
