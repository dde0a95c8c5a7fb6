#include <string.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/verb.h"
#include "deploy/admin/verbs/accounts/account.h"

static const struct verb_param user_index_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    {"state", PARAM_CHOICE, PARAM_POSITION,
     "Turn the full-text index of the user's mail on or off. If omitted, the setting is only shown.",
     .choices = "on|off"},
    {NULL},
};

static const struct verb_cell user_index_fields[] = {
    {"user", CELL_TEXT, "Email address of the user."},
    {"text_index", CELL_BOOL, "Whether the user's mail has a full-text index."},
    {NULL},
};

static const char *switch_words(bool off)
{
    return off ? "text_index=no" : "text_index=yes";
}

static enum err switch_set(struct verb *v, struct verb_exchange *x, const Pb__ReadAccountResult *before)
{
    Pb__OpIndexSet op = PB__OP_INDEX_SET__INIT;
    op.account = x->account.v;
    op.off = strcmp(verb_text(v, "state"), "off") == 0;
    if ((op.off != 0) == (before->index_off != 0)) {
        return OK;
    }
    x->call = rpc_index_set(&op);
    verb_audit(v, before->name, switch_words(before->index_off), switch_words(op.off));
    return verb_exchange(v, x);
}

static enum err user_index_run(struct verb *v)
{
    struct verb_exchange x = {.once = false};
    const Pb__ReadAccountResult *r;
    TRY(verb_account(v, verb_text(v, "address"), &x.shard, &x.account));
    TRY(verb_account_read(v, x.shard, x.account, &r));
    if (verb_given(v, "state")) {
        TRY(switch_set(v, &x, r));
        TRY(verb_account_read(v, x.shard, x.account, &r));
    }
    VERB_FIELDS(v, {"user", .text = r->name}, {"text_index", .flag = !r->index_off});
    return OK;
}

VERB(user_index) = {
    .name = "user index",
    .group = GROUP_USERS,
    .help = "show or set whether the nodes keep a full-text index of a user's mail; searches return the same results "
            "without it",
    .params = user_index_params,
    .fields = user_index_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = user_index_run,
    .route = "PUT /v1/users/{address}/index",
    .role = ROLE_DOMAIN,
};
