#include "deploy/admin/verbs/expunge/autoexpunge.h"

#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/verb.h"
#include "deploy/admin/verbs/context/role.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "proto/base/calendar.h"
#include "proto/base/clock.h"
#include "proto/mail/flags.h"

#define AUTOEXPUNGE_AGE_MS_MIN 1000
#define AUTOEXPUNGE_AGE_MS_MAX (36500 * DAY_MS)

const struct verb_cell verb_autoexpunge_rule_cells[] = {
    {"name", CELL_TEXT, "User or domain for which the rule is set, or `*` for all users."},
    {"folder", CELL_TEXT, "Kind of folder that the rule is for: `trash`, `junk`, or `mailbox` for a named folder."},
    {"after", CELL_TEXT, "How long a message stays in the folder, such as `30d`, or `never` if it is not removed."},
    {"mailbox", CELL_TEXT, "Name of the folder. Absent for `trash` and `junk`.", .optional = true},
    {NULL},
};

static const struct verb_cell autoexpunge_folder_cells[] = {
    {"mailbox", CELL_TEXT, "Name of the folder."},
    {"after", CELL_TEXT, "How long a message stays in this folder, or `never`."},
    {"set_for", CELL_TEXT, "User or domain whose rule applies, or `*` for the rule for all users."},
    {"next", CELL_TIME_MS, "Earliest time at which a message will be removed. Null if none will be."},
    {"messages", CELL_NUMBER, "Number of messages that are due at that time."},
    {"skipped", CELL_TEXT, "Why the rule is not applied to this folder. Absent if it is applied.", .optional = true},
    {NULL},
};

const struct verb_cell verb_autoexpunge_fields[] = {
    {"trash", CELL_TEXT, "Age that is set here for Trash. Null if none is set here.", .only = FORM_DATA},
    {"junk", CELL_TEXT, "Age that is set here for Junk. Null if none is set here.", .only = FORM_DATA},
    {"mailboxes", CELL_TEXTS, "Rules that are set here for named folders, each written as NAME=AGE.",
     .only = FORM_DATA},
    {"rules", CELL_LIST, "Rules of the user, of the domain and for all users. The first rule for a folder applies.",
     verb_autoexpunge_rule_cells},
    {"folders", CELL_LIST, "Only for a user: the folders that a rule is for.", autoexpunge_folder_cells},
    {NULL},
};

/* --- parameters --- */

enum err verb_autoexpunge_age_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_ms)
{
    const struct verb_param duration = {p->name, PARAM_DURATION};
    *out_ms = 0;
    if (strcmp(text, VERB_AUTOEXPUNGE_NEVER) == 0) {
        return OK;
    }
    TRY(verb_type_check(v, &duration, text, out_ms));
    if (*out_ms < AUTOEXPUNGE_AGE_MS_MIN || *out_ms > AUTOEXPUNGE_AGE_MS_MAX) {
        return verb_refuse(
            v, p->name,
            CODED("autoexpunge.bad_age", "the age must be `never`, or a duration of up to 100 years such as 30d"));
    }
    if (*out_ms < DAY_MS && verb_is_scoped(v)) {
        return verb_refuse(v, p->name, CODED("autoexpunge.short_age", "the age must be at least one day"));
    }
    return OK;
}

enum err verb_autoexpunge_owner(struct verb *v, struct verb_setting_owner *out)
{
    if (verb_given(v, "domain")) {
        return verb_setting_owner(v, out);
    }
    if (verb_is_scoped(v)) {
        return verb_fail(v, ERR_PERM, NULL,
                         CODED("autoexpunge.all_role", "the rules for all users require the provider role"));
    }
    if (!verb_given(v, "all") && verb_form(v) != FORM_DATA) {
        return verb_misuse(v, "domain", CODED("autoexpunge.no_owner", "name a user or a domain, or give --all"));
    }
    return verb_setting_owner_find(v, "all", VERB_CLUSTER_NAME, out);
}

/* --- results --- */

const char *verb_autoexpunge_age_words(struct verb *v, uint64_t ms)
{
    static const struct {
        uint64_t ms;
        const char *name;
    } units[] = {{DAY_MS, "d"}, {3600000, "h"}, {60000, "min"}, {1000, "s"}, {1, "ms"}};
    size_t i = 0;
    if (ms == 0) {
        return VERB_AUTOEXPUNGE_NEVER;
    }
    while (ms % units[i].ms != 0) {
        i++;
    }
    return arena_printf(&v->arena, "%" PRIu64 "%s", ms / units[i].ms, units[i].name);
}

const char *verb_autoexpunge_folder_kind(const Pb__AutoexpungeRule *rule)
{
    if (rule->use == SPECIAL_USE_NONE) {
        return "mailbox";
    }
    if (rule->use == SPECIAL_USE_TRASH) {
        return "trash";
    }
    return "junk";
}

void verb_autoexpunge_rule_rows(struct verb *v, const Pb__Setting *setting)
{
    for (size_t i = 0; setting != NULL && i < setting->autoexpunge->n_rules; i++) {
        const Pb__AutoexpungeRule *rule = setting->autoexpunge->rules[i];
        VERB_ROW(v, {"name", .text = setting->name}, {"folder", .text = verb_autoexpunge_folder_kind(rule)},
                 {"after", .text = verb_autoexpunge_age_words(v, rule->age_ms)}, {"mailbox", .text = rule->mailbox});
    }
}

static Pb__Autoexpunge *autoexpunge_of(const Pb__Setting *setting)
{
    if (setting != NULL) {
        return setting->autoexpunge;
    }
    return NULL;
}

static enum err autoexpunge_folders_give(struct verb *v, const Pb__ResolvedTarget *user,
                                         Pb__Setting *const settings[AUTOEXPUNGE_SCOPES])
{
    Pb__ReadAutoexpungeResult rules = PB__READ_AUTOEXPUNGE_RESULT__INIT;
    Pb__ReadAutoexpungePlan req = PB__READ_AUTOEXPUNGE_PLAN__INIT;
    rules.user = autoexpunge_of(settings[AUTOEXPUNGE_USER]);
    rules.domain = autoexpunge_of(settings[AUTOEXPUNGE_DOMAIN]);
    rules.cluster = autoexpunge_of(settings[AUTOEXPUNGE_CLUSTER]);
    req.account = user->account;
    req.rules = &rules;
    verb_list(v, "folders");
    for (bool more = rules.user != NULL || rules.domain != NULL || rules.cluster != NULL; more;) {
        const Pb__ReadAutoexpungePlanResult *page = NULL;
        TRY(verb_call(v, (struct shard_id){user->shard}, (struct account_id){user->account},
                      rpc_autoexpunge_plan(&req, &page)));
        for (size_t i = 0; i < page->n_folders; i++) {
            const Pb__AutoexpungeFolder *f = page->folders[i];
            if (f->scope >= AUTOEXPUNGE_SCOPES || settings[f->scope] == NULL) {
                return ERR_HERE(ERR_PROTOCOL);
            }
            VERB_ROW(v, {"mailbox", .text = f->mailbox},
                     {"after", .text = verb_autoexpunge_age_words(v, f->misnamed ? 0 : f->age_ms)},
                     {"set_for", .text = settings[f->scope]->name}, {"next", .number = f->next_ms},
                     {"messages", .number = f->next_messages},
                     {"skipped", .text = f->misnamed ? "its name is not a usual name for Trash or Junk" : ""});
        }
        req.from_mailbox = page->next_mailbox;
        more = page->next_mailbox != 0;
    }
    return OK;
}

/* Outputs the members of a PUT, so that a client can send back what it has read. `own` may be NULL. */
static enum err autoexpunge_own_rules_give(struct verb *v, const Pb__Autoexpunge *own)
{
    const char *trash = NULL;
    const char *junk = NULL;
    char *mailboxes[AUTOEXPUNGE_RULES_MAX];
    size_t n = 0;
    for (size_t i = 0; own != NULL && i < own->n_rules && i < AUTOEXPUNGE_RULES_MAX; i++) {
        const Pb__AutoexpungeRule *rule = own->rules[i];
        const char *age = verb_autoexpunge_age_words(v, rule->age_ms);
        TRY_ALLOC(age);
        if (rule->use == SPECIAL_USE_NONE) {
            mailboxes[n] = arena_printf(&v->arena, "%s=%s", rule->mailbox, age);
            TRY_ALLOC(mailboxes[n]);
            n++;
        } else if (rule->use == SPECIAL_USE_TRASH) {
            trash = age;
        } else {
            junk = age;
        }
    }
    VERB_FIELDS(v, {"trash", .text = trash}, {"junk", .text = junk}, {"mailboxes", .texts = mailboxes, .n = n});
    return OK;
}

enum err verb_autoexpunge_give(struct verb *v, const struct verb_setting_owner *owner)
{
    const char *names[AUTOEXPUNGE_SCOPES] = {[AUTOEXPUNGE_USER] = owner->user != NULL ? owner->name : NULL,
                                             [AUTOEXPUNGE_DOMAIN] = owner->domain,
                                             [AUTOEXPUNGE_CLUSTER] = VERB_CLUSTER_NAME};
    Pb__Setting *settings[AUTOEXPUNGE_SCOPES] = {NULL};
    for (size_t i = 0; i < AUTOEXPUNGE_SCOPES; i++) {
        if (names[i] != NULL) {
            TRY(verb_setting_get(v, VERB_AUTOEXPUNGE_KIND, names[i], &settings[i]));
        }
    }
    size_t own = 0;
    while (names[own] == NULL) {
        own++;
    }
    TRY(autoexpunge_own_rules_give(v, autoexpunge_of(settings[own])));
    verb_list(v, "rules");
    for (size_t i = 0; i < AUTOEXPUNGE_SCOPES; i++) {
        verb_autoexpunge_rule_rows(v, settings[i]);
    }
    if (owner->user == NULL) {
        return OK;
    }
    return autoexpunge_folders_give(v, owner->user, settings);
}

/* --- changes --- */

/* The state of one change. The setting that is written points into this struct. */
struct autoexpunge_editing {
    const struct verb_autoexpunge_edits *edits;
    /* A domain's rule for a named folder would also apply to the mailboxes of stronger administrators. */
    bool may_name_mailboxes;
    Pb__Autoexpunge value;
    Pb__AutoexpungeRule *rules[AUTOEXPUNGE_RULES_MAX + AUTOEXPUNGE_EDITS_MAX];
    Pb__AutoexpungeRule added[AUTOEXPUNGE_EDITS_MAX];
};

static const char *autoexpunge_rules_words(struct verb *v, const Pb__Autoexpunge *value)
{
    const char *words = "";
    for (size_t i = 0; value != NULL && i < value->n_rules && words != NULL; i++) {
        const Pb__AutoexpungeRule *rule = value->rules[i];
        const char *age = verb_autoexpunge_age_words(v, rule->age_ms);
        const char *folder = rule->use == SPECIAL_USE_NONE ? rule->mailbox : verb_autoexpunge_folder_kind(rule);
        words = age == NULL ? NULL : arena_printf(&v->arena, "%s%s%s=%s", words, i > 0 ? " " : "", folder, age);
    }
    return words;
}

/* Returns true if the rules have changed. A rule that stays the same keeps its time, and with it its grace periods. */
static bool autoexpunge_edit_apply(const struct verb_autoexpunge_edit *edit, Pb__AutoexpungeRule *room,
                                   Pb__Autoexpunge *io)
{
    size_t at = 0;
    while (at < io->n_rules &&
           (io->rules[at]->use != edit->use || strcmp(io->rules[at]->mailbox, edit->mailbox) != 0)) {
        at++;
    }
    const bool exists = at < io->n_rules;
    if (edit->remove) {
        if (exists) {
            io->n_rules--;
            memmove(&io->rules[at], &io->rules[at + 1], (io->n_rules - at) * sizeof(io->rules[0]));
        }
        return exists;
    }
    if (exists && io->rules[at]->age_ms == edit->age_ms) {
        return false;
    }
    pb__autoexpunge_rule__init(room);
    room->use = edit->use;
    room->mailbox = (char *)(uintptr_t)edit->mailbox;
    room->age_ms = edit->age_ms;
    room->set_ms = clock_wall_ms(clock_system());
    io->rules[at] = room;
    io->n_rules += !exists;
    return true;
}

static bool autoexpunge_rule_is_replaced(const struct verb_autoexpunge_edits *edits, const Pb__AutoexpungeRule *rule)
{
    for (size_t i = 0; i < edits->n; i++) {
        if (strcmp(edits->list[i].mailbox, rule->mailbox) == 0) {
            return false;
        }
    }
    return edits->replaces_mailboxes && rule->use == SPECIAL_USE_NONE;
}

/* Applies the change to the stored setting. Returns ERR_EXISTS if the setting stays the same. */
static enum err autoexpunge_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct autoexpunge_editing *e = user;
    const Pb__Autoexpunge *old = op->setting->autoexpunge;
    bool changed = false;
    pb__autoexpunge__init(&e->value);
    e->value.rules = e->rules;
    for (size_t i = 0; old != NULL && i < old->n_rules && i < AUTOEXPUNGE_RULES_MAX; i++) {
        if (e->may_name_mailboxes && autoexpunge_rule_is_replaced(e->edits, old->rules[i])) {
            changed = true;
        } else {
            e->rules[e->value.n_rules++] = old->rules[i];
        }
    }
    for (size_t i = 0; i < e->edits->n; i++) {
        if (!autoexpunge_edit_apply(&e->edits->list[i], &e->added[i], &e->value)) {
            continue;
        }
        if (e->edits->list[i].use == SPECIAL_USE_NONE && !e->may_name_mailboxes) {
            return verb_fail(
                v, ERR_PERM, verb_given(v, "mailbox") ? "mailbox" : "mailboxes",
                CODED("autoexpunge.folder_role", "only a tenant's administrator can name a folder in a domain's rule"));
        }
        changed = true;
    }
    if (!changed) {
        return ERR_EXISTS;
    }
    if (e->value.n_rules > AUTOEXPUNGE_RULES_MAX) {
        return verb_fail(v, ERR_LIMIT, "mailbox",
                         CODED("autoexpunge.limit most", "a user or a domain can have at most %d rules"),
                         AUTOEXPUNGE_RULES_MAX);
    }
    verb_audit(v, op->setting->name, autoexpunge_rules_words(v, old), autoexpunge_rules_words(v, &e->value));
    op->setting->autoexpunge = &e->value;
    op->remove = e->value.n_rules == 0;
    return OK;
}

enum err verb_autoexpunge_change(struct verb *v, const struct verb_setting_owner *owner,
                                 const struct verb_autoexpunge_edits *edits)
{
    struct autoexpunge_editing editing = {.edits = edits,
                                          .may_name_mailboxes = owner->user != NULL || verb_has_role(v, ROLE_TENANT)};
    if (owner->user != NULL) {
        TRY(verb_administrator_guard(v, "domain", owner->name));
    }
    const enum err e = verb_setting_change(v, VERB_AUTOEXPUNGE_KIND, owner->name, autoexpunge_edit, &editing);
    if (e == ERR_EXISTS) {
        return OK;
    }
    return e;
}
