#include "deploy/admin/verbs/accounts/mailboxes.h"
#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/users/autoexpunge.h"
#include "proto/base/calendar.h"
#include "proto/mail/flags.h"
#include "storage/mailbox/name.h"

#define RULE_MAILBOX_BYTES_MAX 255

static const struct verb_param autoexpunge_set_params[] = {
    VERB_AUTOEXPUNGE_OWNER_PARAMS,
    {"trash", PARAM_TEXT, PARAM_OPTION | PARAM_NULLABLE | PARAM_UNSCOPED,
     "How long a message stays in Trash and its subfolders, such as 30d, or `never`. An empty value removes the rule.",
     .label = "AGE", .check = verb_autoexpunge_age_check},
    {"junk", PARAM_TEXT, PARAM_OPTION | PARAM_NULLABLE | PARAM_UNSCOPED,
     "How long a message stays in Junk, such as 30d, or `never`. An empty value removes the rule.", .label = "AGE",
     .check = verb_autoexpunge_age_check},
    {"mailbox", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED,
     "Name of another folder to set a rule for. The rule does not cover its subfolders.", .label = "NAME"},
    {"after", PARAM_TEXT, PARAM_OPTION | PARAM_NULLABLE | PARAM_UNSCOPED,
     "How long a message stays in that folder, such as 90d, or `never`. An empty value removes the rule.",
     .label = "AGE", .needs = "mailbox", .check = verb_autoexpunge_age_check},
    {NULL},
};

static struct verb_autoexpunge_edit rule_edit_of(struct verb *v, const char *param, uint32_t use, const char *mailbox)
{
    if (verb_number(v, param) != 0 && verb_number(v, param) < DAY_MS) {
        verb_warn(v, "the age %s is less than a day", verb_text(v, param));
    }
    return (struct verb_autoexpunge_edit){use, mailbox, !verb_given(v, param), verb_number(v, param)};
}

static enum err rule_mailbox_found(struct verb *v, const Pb__MailboxInfo *mailbox, void *user)
{
    *(bool *)user = strcmp(mailbox->name, verb_text(v, "mailbox")) == 0 || slice_istarts_with(slice_str(mailbox->name), "INBOX");
    return OK;
}

/* A misspelt name would leave the folder under another rule. */
static enum err rule_mailbox_check(struct verb *v, const Pb__ResolvedTarget *user, const char *name)
{
    bool found = false;
    TRY(store_optional(verb_mailboxes(v, (struct shard_id){user->shard}, (struct account_id){user->account}, name,
                                      rule_mailbox_found, &found)));
    if (!found) {
        verb_warn(v, "the user has no folder with exactly this name at the moment");
    }
    return OK;
}

static enum err rule_mailbox_take(struct verb *v, const struct verb_setting_owner *owner, const char **out)
{
    const struct slice given = slice_str(verb_text(v, "mailbox"));
    struct slice name;
    if (!verb_given(v, "after") && !verb_cleared(v, "after")) {
        return verb_misuse(v, "after", "--mailbox also requires --after");
    }
    if (given.n > RULE_MAILBOX_BYTES_MAX || name_canonical(&v->arena, given, &name) != OK) {
        return verb_refuse(v, "mailbox", "--mailbox must be a folder's name of up to 255 bytes, such as Lists/News");
    }
    if (owner->user == NULL && !verb_has_role(v, ROLE_TENANT)) { /* It would also apply to stronger administrators. */
        return verb_fail(v, ERR_PERM, "mailbox", "only a tenant's administrator can name a folder in a domain's rule");
    }
    *out = arena_slice_str(&v->arena, name);
    TRY_ALLOC(*out);
    if (owner->user == NULL || !verb_given(v, "after")) {
        return OK;
    }
    return rule_mailbox_check(v, owner->user, *out);
}

static enum err autoexpunge_set_run(struct verb *v)
{
    struct verb_setting_owner owner;
    struct verb_autoexpunge_edit edits[3];
    size_t n = 0;
    TRY(verb_autoexpunge_owner(v, &owner));
    if (verb_sets(v, "trash")) {
        edits[n++] = rule_edit_of(v, "trash", SPECIAL_USE_TRASH, "");
    }
    if (verb_sets(v, "junk")) {
        edits[n++] = rule_edit_of(v, "junk", SPECIAL_USE_JUNK, "");
    }
    if (verb_given(v, "mailbox")) {
        const char *mailbox = "";
        TRY(rule_mailbox_take(v, &owner, &mailbox));
        edits[n++] = rule_edit_of(v, "after", SPECIAL_USE_NONE, mailbox);
    }
    if (n == 0 && verb_form(v) != FORM_DATA) {
        return verb_misuse(v, NULL, "--trash, --junk or --mailbox must be given");
    }
    TRY(verb_autoexpunge_change(v, &owner, edits, n));
    return verb_autoexpunge_give(v, &owner);
}

VERB(autoexpunge_set) = {
    .name = "autoexpunge set",
    .group = GROUP_RUNNING,
    .help = "set how long messages stay in Trash, in Junk or in another folder before they are removed",
    .usage = VERB_AUTOEXPUNGE_USAGE " [--trash AGE] [--junk AGE] [--mailbox NAME --after AGE] [--json]",
    .params = autoexpunge_set_params,
    .fields = verb_autoexpunge_fields,
    .forms = FORMS_ALL,
    .run = autoexpunge_set_run,
    .route = VERB_AUTOEXPUNGE_ROUTES("PUT|PATCH"),
    .role = ROLE_DOMAIN,
};
