#include "storage/node/jobs/handoff/handoff_forwarding.h"

#include "proto/base/log.h"
#include "proto/base/scope.h"
#include "proto/schema/handoff_receipt.pb-c.h"
#include "proto/schema/read.pb-c.h"
#include "storage/apply/delivery/sending.h"
#include "storage/node/jobs/propose_wait.h"

#define ARENA_BYTES (64 * 1024 * 1024)

/* Follows forwarding rows to the first shard that has none. *out_lives: the account lives there. */
static enum err rows_follow(const struct worker *by, uint64_t account, struct shard_id *io_shard, bool *out_lives)
{
    Pb__ReadWatch question = PB__READ_WATCH__INIT;
    SCOPED_ARENA(arena, ARENA_BYTES);
    question.accounts = &account;
    question.n_accounts = 1;
    for (uint32_t i = 0; i < node_n_shards(by->node); i++) {
        const Pb__ReadWatchResult *answer = NULL;
        TRY(worker_read(by, *io_shard, rpc_watch(&question, &answer), &arena));
        if (answer->modseqs.len != 8) {
            return ERR_HERE(ERR_PROTOCOL);
        }
        if (answer->shards.len != 4) {
            *out_lives = get_le64(answer->modseqs.data) != 0;
            return OK;
        }
        io_shard->v = get_le32(answer->shards.data);
    }
    return ERR_UNAVAILABLE; /* it is moving right now */
}

/* Shard 0: no name has the account. */
static enum err directory_ask(const struct worker *by, uint64_t account, struct shard_id *out)
{
    Pb__ReadAccountShard question = PB__READ_ACCOUNT_SHARD__INIT;
    SCOPED_ARENA(arena, ARENA_BYTES); /* it keeps each answer, and so bounds the pages */
    question.account = account;
    for (;;) {
        const Pb__ReadAccountShardResult *m = NULL;
        TRY(worker_read(by, (struct shard_id){0}, rpc_account_shard(&question, &m), &arena));
        const Pb__ReadAccountShardResult *answer = m;
        if (answer->next.len == 0) {
            out->v = answer->shard;
            return OK;
        }
        question.from = answer->next;
    }
}

/* The row must lead to a shard that has the account, or two shards could pass its mail to and fro. */
static enum err account_repair(const struct worker *by, uint64_t account, struct shard_id last)
{
    Pb__OpAccountForward op = PB__OP_ACCOUNT_FORWARD__INIT;
    struct shard_id named = {0};
    bool lives = account == 0;
    if (!lives) {
        TRY(rows_follow(by, account, &last, &lives));
    }
    if (lives) {
        return OK;
    }
    TRY(directory_ask(by, account, &named));
    if (named.v != 0) {
        TRY(rows_follow(by, account, &named, &lives));
    }
    if (!lives || named.v == last.v) {
        return OK;
    }
    op.account = account;
    op.shard = named.v;
    struct proposal_spec spec = {.shard = last, .account = {account}, .method = METHOD_ACCOUNT_FORWARD};
    TRY(propose_op_and_wait(by, &spec, &op.base));
    log_info("handoff.located",
             "the recipient of a delivery between shards has moved, and the recipient's new shard was found in the "
             "directory shard",
             LOG_U64("account_id", account), LOG_U64("shard", last.v), LOG_U64("to", named.v));
    return OK;
}

static enum err recipient_repair(const struct worker *by, const Pb__Recipient *r, struct shard_id to,
                                 struct arena *arena)
{
    Pb__Recipient fallback;
    TRY(account_repair(by, r->account, to));
    if (r->post == NULL) {
        return OK;
    }
    enum err e = outcome_fallback(arena, r, &fallback);
    if (e == ERR_INVAL) {
        return OK; /* apply refuses it too */
    }
    TRY(e);
    return account_repair(by, fallback.account, (struct shard_id){r->post->shard});
}

enum err handoff_forwarding_repair(const struct worker *by, const struct handoff_due *due, struct slice op)
{
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(pb_unpack_stored(method_info(due->method)->request, op, &arena, &m));
    const Pb__OpSend *send = due->method == METHOD_SEND ? (const Pb__OpSend *)m : NULL;
    const Pb__OpDeliver local = send != NULL ? sending_local_delivery(send) : *(const Pb__OpDeliver *)m;
    for (size_t i = 0; i < local.n_recipients; i++) {
        TRY(recipient_repair(by, local.recipients[i], due->to, &arena));
    }
    for (size_t i = 0; send != NULL && i < send->n_mails; i++) {
        TRY(account_repair(by, send->mails[i]->account, due->to));
    }
    return OK;
}
