#include <inttypes.h>

#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/usage.h"
#include "deploy/admin/verbs/users/change.h"

static const struct verb_param user_quota_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    {"bytes", PARAM_BYTES, PARAM_POSITION, "New limit on the total size of the user's mail. 0 means unlimited."},
    {"messages", PARAM_NUMBER, PARAM_POSITION, "Maximum number of messages that the user may store. 0 means unlimited.",
     .needs = "bytes"},
    {NULL},
};

static const struct verb_cell user_quota_fields[] = {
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

static enum err user_quota_run(struct verb *v)
{
    struct verb_user_row user;
    TRY(verb_user_row_find(v, verb_text(v, "address"), &user));
    if (verb_given(v, "bytes")) {
        TRY(verb_user_quota_set(v, &user, (struct verb_quota){verb_number(v, "bytes"), verb_number(v, "messages")}));
        verb_quota_removal_warn(v, user.row->quota_messages);
        TRY(verb_account_read(v, user.shard, user.account, &user.row));
    }
    const struct verb_usage usage = verb_usage_of(user.row);
    verb_usage_give(v, user.row->name, &usage, verb_fields);
    if (verb_form(v) == FORM_LINES) {
        quota_say(v, &usage);
    }
    return OK;
}

VERB(user_quota) = {
    .name = "user quota",
    .group = GROUP_USERS,
    .help =
        "show or set a user's quota, as a size (in bytes, or such as 5GiB) and a number of messages; 0 means unlimited",
    .params = user_quota_params,
    .fields = user_quota_fields,
    .forms = FORM_TABLE | FORM_JSON,
    .missing = VERB_NO_USER,
    .run = user_quota_run,
};
