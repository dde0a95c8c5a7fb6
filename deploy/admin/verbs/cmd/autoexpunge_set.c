#include "deploy/admin/verbs/accounts/mailboxes.h"
#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/expunge/autoexpunge.h"
#include "deploy/admin/verbs/expunge/expunge_account.h"
#include "proto/base/calendar.h"
#include "proto/mail/flags.h"
#include "storage/mailbox/key.h"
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
    {"mailboxes", PARAM_TEXT, PARAM_OPTION | PARAM_REPEATED | PARAM_NULLABLE | PARAM_UNSCOPED,
     "Rules that replace all rules for named folders, each written as NAME=AGE, such as Lists/News=90d.",
     .label = "NAME=AGE"},
    {NULL},
};

/* Adds an edit that sets a rule to `age`, or that removes the rule if `age` is NULL. */
static enum err rule_edit_add(struct verb *v, const char *param, struct verb_autoexpunge_edit edit, const char *age,
                              struct verb_autoexpunge_edits *io)
{
    edit.remove = age == NULL;
    if (age != NULL) {
        TRY(verb_autoexpunge_age_check(v, verb_param_find(v->def, param), age, &edit.age_ms));
    }
    if (edit.age_ms != 0 && edit.age_ms < DAY_MS) {
        verb_warn(v, CODED("autoexpunge.under_a_day age", "the age %s is less than a day"), verb_safe(&v->arena, age));
    }
    if (io->n == AUTOEXPUNGE_EDITS_MAX) {
        return verb_refuse(v, param, CODED("autoexpunge.limit most", "a user or a domain can have at most %d rules"),
                           AUTOEXPUNGE_RULES_MAX);
    }
    io->list[io->n++] = edit;
    return OK;
}

static enum err rule_mailbox_found(struct verb *v, const Pb__MailboxInfo *mailbox, void *name)
{
    (void)v;
    if (strcmp(mailbox->name, name) == 0) {
        return OK;
    }
    return ERR_NOTFOUND;
}

/* Warns if the user has no such folder, because a misspelt name would leave the folder under another rule. */
static enum err rule_mailbox_check(struct verb *v, const Pb__ResolvedTarget *user, char *name)
{
    const enum err e = verb_mailboxes(v, (struct shard_id){user->shard}, (struct account_id){user->account}, name,
                                      rule_mailbox_found, name);
    if (e == ERR_NOTFOUND) {
        verb_warn(v, CODED("autoexpunge.no_folder folder", "the user has no folder named %s at the moment"),
                  verb_safe(&v->arena, name));
    }
    return store_optional(e);
}

/* A rule for a named folder, as the caller has written it. */
struct named_rule {
    const char *param;
    struct slice mailbox;
    const char *age;
};

static enum err named_rule_add(struct verb *v, const struct verb_setting_owner *owner, struct named_rule rule,
                               struct verb_autoexpunge_edits *io)
{
    struct slice canonical;
    if (rule.mailbox.n > RULE_MAILBOX_BYTES_MAX || name_canonical(&v->arena, rule.mailbox, &canonical) != OK) {
        return verb_refuse(
            v, rule.param,
            CODED("autoexpunge.bad_folder", "a folder's name must have up to 255 bytes, and look like Lists/News"));
    }
    char *name = arena_slice_str(&v->arena, canonical);
    TRY_ALLOC(name);
    if (owner->user != NULL && rule.age != NULL) {
        TRY(rule_mailbox_check(v, owner->user, name));
    }
    return rule_edit_add(v, rule.param, (struct verb_autoexpunge_edit){SPECIAL_USE_NONE, name}, rule.age, io);
}

static enum err named_rules_add(struct verb *v, const struct verb_setting_owner *owner,
                                struct verb_autoexpunge_edits *io)
{
    const struct verb_texts listed = verb_texts(v, "mailboxes");
    io->replaces_mailboxes = verb_sets(v, "mailboxes");
    for (size_t i = 0; i < listed.n; i++) {
        const char *equals = strrchr(listed.list[i], '=');
        if (equals == NULL) {
            return verb_refuse(
                v, "mailboxes",
                CODED("autoexpunge.bad_rule", "each rule must be written as NAME=AGE, such as Lists/News=90d"));
        }
        const struct slice name = slice_make(listed.list[i], (size_t)(equals - listed.list[i]));
        TRY(named_rule_add(v, owner, (struct named_rule){"mailboxes", name, equals + 1}, io));
    }
    if (!verb_given(v, "mailbox")) {
        return OK;
    }
    if (!verb_given(v, "after") && !verb_cleared(v, "after")) {
        return verb_misuse(v, "after", CODED("autoexpunge.needs_age", "--mailbox also requires --after"));
    }
    const struct named_rule rule = {"mailbox", slice_str(verb_text(v, "mailbox")), verb_text(v, "after")};
    return named_rule_add(v, owner, rule, io);
}

static bool edits_remove_mail(const struct verb_autoexpunge_edits *edits)
{
    for (size_t i = 0; i < edits->n; i++) {
        if (edits->list[i].age_ms != 0) {
            return true;
        }
    }
    return false;
}

static enum err autoexpunge_set_run(struct verb *v)
{
    struct verb_setting_owner owner;
    struct verb_autoexpunge_edits edits = {.n = 0};
    TRY(verb_autoexpunge_owner(v, &owner));
    if (verb_sets(v, "trash")) {
        TRY(rule_edit_add(v, "trash", (struct verb_autoexpunge_edit){SPECIAL_USE_TRASH, ""}, verb_text(v, "trash"),
                          &edits));
    }
    if (verb_sets(v, "junk")) {
        TRY(rule_edit_add(v, "junk", (struct verb_autoexpunge_edit){SPECIAL_USE_JUNK, ""}, verb_text(v, "junk"),
                          &edits));
    }
    TRY(named_rules_add(v, &owner, &edits));
    if (edits.n == 0 && !edits.replaces_mailboxes && verb_form(v) != FORM_DATA) {
        return verb_misuse(v, NULL, CODED("autoexpunge.nothing_given", "--trash, --junk or --mailbox must be given"));
    }
    TRY(verb_autoexpunge_change(v, &owner, &edits));
    if (edits_remove_mail(&edits) && verb_expunge_will_be_permanent(v)) {
        verb_warn(v, CODED("autoexpunge.permanent",
                           "autoexpunge deletes messages permanently, because storage.undelete_retention is 0"));
    }
    return verb_autoexpunge_give(v, &owner);
}

VERB(autoexpunge_set) = {
    .name = "autoexpunge set",
    .group = GROUP_RUNNING,
    .help = "set how long messages stay in Trash, in Junk or in another folder before they are removed",
    .usage = VERB_AUTOEXPUNGE_USAGE " [--trash AGE] [--junk AGE] [--mailbox NAME --after AGE] "
                                    "[--mailboxes NAME=AGE]... [--json]",
    .params = autoexpunge_set_params,
    .fields = verb_autoexpunge_fields,
    .forms = FORMS_ALL,
    .run = autoexpunge_set_run,
    .route = VERB_AUTOEXPUNGE_ROUTES("PUT|PATCH"),
    .role = ROLE_DOMAIN,
};
