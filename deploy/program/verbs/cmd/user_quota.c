#include <inttypes.h>

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/users/usage.h"
#include "deploy/program/verbs/users/quota.h"
#include "deploy/program/verbs/verb.h"
#include "deploy/program/verbs/users/account.h"

static const struct verb_param params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "the user"},
    {"bytes", PARAM_BYTES, PARAM_POSITION, "sets the quota; 0: none"},
    {"messages", PARAM_NUMBER, PARAM_POSITION, "and that of messages; 0: none", .needs = "bytes"},
    {NULL},
};

static const struct verb_cell fields[] = {
    VERB_USAGE_CELLS,
    {NULL},
};

static void quota_say(struct verb *v, const struct verb_usage *u)
{
    verb_say(v, "bytes\t%" PRIu64 " of %" PRIu64 "\nmessages\t%" PRIu64 " of %" PRIu64 "\n(0 = no limit)",
             u->used_bytes, u->quota_bytes, u->used_messages, u->quota_messages);
    if (u->kept_messages > 0) {
        verb_say(v, "expunged\t%" PRIu64 " bytes in %" PRIu64 " messages that can be brought back (not counted)",
                 u->kept_bytes, u->kept_messages);
    }
}

static enum err quota_set(struct verb *v, struct shard_id shard, struct account_id account,
                          const Pb__ReadAccountResult *before)
{
    Pb__OpQuotaSet op = PB__OP_QUOTA_SET__INIT;
    op.account = account.v;
    op.quota_bytes = verb_number(v, "bytes");
    op.quota_messages = verb_number(v, "messages");
    verb_audit(v, before->name, verb_quota_words(v, before->quota_bytes, before->quota_messages),
               verb_quota_words(v, op.quota_bytes, op.quota_messages));
    return verb_call(v, shard, account, METHOD_QUOTA_SET, &op.base, NULL);
}

static enum err user_quota_run(struct verb *v)
{
    struct shard_id shard;
    struct account_id account;
    const Pb__ReadAccountResult *r;
    TRY(verb_account(v, verb_text(v, "address"), &shard, &account));
    TRY(verb_account_read(v, shard, account, &r));
    if (verb_given(v, "bytes")) {
        TRY(quota_set(v, shard, account, r));
        TRY(verb_account_read(v, shard, account, &r));
    }
    const struct verb_usage usage = verb_usage_of(r);
    verb_usage_give(v, r->name, &usage, verb_fields);
    if (verb_form(v) == FORM_LINES) {
        quota_say(v, &usage);
    }
    return OK;
}

VERB(user_quota) = {
    .name = "user quota",
    .help = "show or set an account's quota in bytes (or 5GiB) and messages; 0: none",
    .params = params,
    .fields = fields,
    .forms = FORM_TABLE | FORM_JSON,
    .missing = VERB_NO_USER,
    .run = user_quota_run,
};
