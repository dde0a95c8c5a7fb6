/* ReadReplica: an operator's token, or an account, as this node's replica has it. */
#include "proto/schema/replica.pb-c.h"
#include "storage/apply/restoring.h"
#include "storage/directory/access_settings.h"
#include "storage/directory/token_creator.h"
#include "storage/method/account_answer.h"

static enum err operator_token_get(struct read_context *rc, uint64_t id, Pb__TokenState **out)
{
    const struct store s = method_store(rc);
    Pb__TokenState *state;
    const int64_t now_s = (int64_t)(rc->wall_ms / 1000);
    bool creators_count;
    TRY(dir_token_state_by_id(&s, id, now_s, rc->arena, &state));
    TRY(dir_token_creators_count(&s, &creators_count));
    if (creators_count) {
        TRY(dir_token_creator_limit(&s, now_s, rc->arena, state));
    }
    if (state->suspension != PB__TOKEN_SUSPENSION__TOKEN_NOT_SUSPENDED ||
        dir_token_effective(state)->token->role != PB__TOKEN_ROLE__TOKEN_OPERATOR) {
        return ERR_NOTFOUND;
    }
    *out = state;
    return OK;
}

static enum err token_client_check(const struct store *s, const Pb__ReadReplica *req, Pb__ReadReplicaResult *io)
{
    const struct dir_token_person person = dir_token_person(io->token);
    Pb__AccessQuestion question = PB__ACCESS_QUESTION__INIT;
    if (person.account == NULL) {
        return OK;
    }
    question.user = (char *)(uintptr_t)person.address;
    question.protocol = LOGIN_CONSOLE;
    question.client = req->client;
    return dir_access_answer(s, &question, &io->client_allowed);
}

static enum err replica_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                            struct buf *attach)
{
    const Pb__ReadReplica *req = (const Pb__ReadReplica *)request;
    const struct store s = method_store(rc);
    Pb__ReadReplicaResult answer = PB__READ_REPLICA_RESULT__INIT;
    Pb__ReadAccountResult account;
    enum err e;
    (void)attach;
    TRY(restoring_gate(&s, METHOD_REPLICA));
    if (rc->shard.v == 0) {
        e = operator_token_get(rc, req->token, &answer.token);
    } else {
        e = account_answer(rc, (struct account_id){req->account}, 0, &account);
        answer.account = e == OK ? &account : NULL;
    }
    if (e != ERR_MOVED) {
        TRY(store_optional(e));
    }
    if (answer.token != NULL) {
        TRY(token_client_check(&s, req, &answer));
    }
    answer.applied = rc->applied;
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(replica) = {
    .method = METHOD_REPLICA,
    .local = true,
    .run = replica_run,
};
