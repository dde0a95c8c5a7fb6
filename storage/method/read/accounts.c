/* ReadAccounts: many accounts of a shard, for an operator's listings. ERR_LIMIT: too many. */
#include "storage/method/account_answer.h"
#include "storage/queue/hold.h"

#define ACCOUNTS_MAX 1000
#define ROW_HEAD_BYTES 4 /* protobuf's tag and length */

static enum err hold_fill(struct read_context *rc, struct account_id account, Pb__ReadAccountResult *io)
{
    const struct store s = method_store(rc);
    struct hold hold;
    TRY(hold_get(&s, account, &hold));
    io->held = hold.on;
    io->hold_read = true;
    return OK;
}

static enum err row_fill(struct read_context *rc, uint64_t account, bool credentials, Pb__ReadAccountResult *out)
{
    pb__read_account_result__init(out);
    enum err e = account_answer(rc, (struct account_id){account}, 0, out);
    if (!credentials) {
        out->credentials = NULL;
    }
    if (e == ERR_NOTFOUND || e == ERR_MOVED || e == ERR_UNAVAILABLE) {
        return OK;
    }
    TRY(e);
    return hold_fill(rc, (struct account_id){account}, out);
}

static enum err accounts_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                             struct buf *attach)
{
    const Pb__ReadAccounts *req = (const Pb__ReadAccounts *)request;
    Pb__ReadAccountsResult answer = PB__READ_ACCOUNTS_RESULT__INIT;
    size_t bytes = 0;
    (void)attach;
    if (req->n_accounts > ACCOUNTS_MAX) {
        return ERR_LIMIT;
    }
    Pb__ReadAccountResult *rows = arena_calloc(rc->arena, req->n_accounts + 1, sizeof(*rows));
    answer.accounts = arena_calloc(rc->arena, req->n_accounts + 1, sizeof(*answer.accounts));
    if (rows == NULL || answer.accounts == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < req->n_accounts; i++) {
        TRY(row_fill(rc, req->accounts[i], req->credentials, &rows[i]));
        bytes += ROW_HEAD_BYTES + pb__read_account_result__get_packed_size(&rows[i]);
        if (bytes > REPLY_BYTES_MAX) {
            break;
        }
        answer.accounts[answer.n_accounts++] = &rows[i];
    }
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(accounts) = {
    .method = METHOD_ACCOUNTS,
    .run = accounts_run,
};
