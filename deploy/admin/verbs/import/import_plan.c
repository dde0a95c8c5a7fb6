/* Compares the entries of a file with the cluster. */
#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/directory/delimiters.h"
#include "deploy/admin/verbs/import/import.h"
#include "deploy/admin/verbs/tokens/bearer.h"

#include "deploy/admin/verbs/accounts/batch.h"
#include "deploy/admin/verbs/directory/names.h"
#include "proto/base/minmax.h"
#include "proto/message/mail_address.h"
#include "deploy/admin/verbs/aliases/members.h"
#include "storage/directory/directory.h"

uint32_t verb_import_threads(const struct verb_import *job)
{
    for (size_t i = 0; job->update && i < job->set.n_entries; i++) {
        if (import_entry_at(&job->set, i)->clear) {
            return (uint32_t)u64_max(verb_hashing_threads(), 2);
        }
    }
    return VERB_CALLERS;
}

/* --- accounts and targets, on several threads: a step writes only its own `found` --- */

/* An account that was switched stays local, also if it is empty: a run of every minute must not undo the switch. */
static void source_compare(struct verb_import *job, const struct import_entry *e, const Pb__ReadAccountResult *has)
{
    struct verb_import_found *found = &job->found[e->index];
    const Pb__Remote *r = has->remote;
    if (r != NULL && (r->frozen || r->switched_ms != 0 || strcmp(r->source, job->source) == 0)) {
        return;
    }
    found->lacks_source = true;
    found->has_mail = has->used_messages + has->kept_messages > 0;
    if (!found->has_mail && verb_import_may_get_source(job, e)) {
        found->changes |= CHANGE_SOURCE;
    }
}

static enum err account_compare(struct verb *v, struct verb_import *job, const struct import_entry *e,
                                const Pb__ReadAccountResult *has)
{
    struct verb_import_found *found = &job->found[e->index];
    found->is_user = true;
    found->has_source = has->remote != NULL && has->remote->source[0] != '\0';
    if ((found->changes & CHANGE_HOLDER) != 0) {
        return OK;
    }
    found->renaming = job->follows && job->has_ids && e->id != NULL && (found->changes & CHANGE_ID_NEW) == 0 &&
                      found->comes == NULL && verb_import_is_renaming(v, e->address, has);
    struct property_value stored[PROPERTY_N];
    properties_of_account(has, stored);
    found->differ |= properties_differing(properties_given(e->values) & PROPERTIES_IN_ACCOUNT, e->values, stored);
    if (job->source != NULL && (e->password != NULL || e->named)) {
        source_compare(job, e, has);
    }
    if (e->password != NULL || (found->differ & PROPERTY_BIT(PROPERTY_DISABLED)) != 0) {
        TRY(verb_administrator_guard(v, "file", found->comes != NULL ? found->comes->name : e->address));
    }
    if (e->password == NULL) {
        return OK;
    }
    found->version = has->version;
    return verb_import_password_compare(v, job, e, has->credentials, &found->changes);
}

static enum err account_visit(struct verb *v, size_t i, const Pb__ReadAccountResult *has, void *user)
{
    struct verb_import *job = user;
    struct import_entry *e = import_entry_at(&job->set, i);
    struct verb_import_attempt attempt;
    verb_progress_add(&job->progress, 1);
    verb_import_attempt_begin(v, job, &attempt);
    enum err result = account_compare(v, job, e, has);
    return verb_import_attempt_end(v, &attempt, result, e->line, e->address, &e->bad);
}

/* A name may have no account: an earlier run was ended after it had reserved the name. */
static enum err accounts_compare(struct verb *v, struct verb_import *job)
{
    const struct verb_batch_reader reader = {
        .threads = verb_import_threads(job), .credentials = true, .user = job, .visit = account_visit};
    struct verb_batch_item *items = arena_calloc(&job->set.arena, job->set.n_entries + 1, sizeof(*items));
    size_t n = 0;
    TRY_ALLOC(items);
    for (size_t i = 0; i < job->set.n_entries; i++) {
        if (!import_entry_at(&job->set, i)->bad && job->found[i].account.v != 0) {
            items[n++] = (struct verb_batch_item){job->found[i].shard, job->found[i].account, i};
        }
    }
    return verb_batch_read(v, &reader, items, n);
}

/* The target of an alias domain is ours, or is made by this run. */
static enum err target_domain_look_up(struct verb *v, const struct verb_import *job, const struct import_domain *d,
                                      const char *target, struct verb_import_found *found)
{
    const char *stored;
    enum err e = verb_domain_find(v, target + 1, &stored);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    if (d == NULL || !job->domains[d->index].create) {
        found->nobody = target;
    }
    return OK;
}

/* A name of ours may have what SMTP cannot carry, such as a comma without quotes. A target elsewhere may not. */
static enum err target_elsewhere_look_up(struct verb *v, const char *target, struct verb_import_found *found)
{
    const Pb__ReadResolveResult *r;
    if (mail_address_valid(slice_str(target), MAIL_ADDRESS_REMOTE)) {
        return OK;
    }
    if (verb_is_scoped(v)) { /* who must not learn which domains are ours */
        found->unreachable = true;
        return OK;
    }
    TRY(verb_resolve(v, target, &r));
    if (r->kind == PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL) {
        found->unreachable = true;
    }
    return OK;
}

/* Whether somebody has the target is asked only in the file's domains, and not with a detail, whose user may be in the
 * file. */
static enum err target_look_up(struct verb *v, const struct verb_import *job, const char *target,
                               struct verb_import_found *found)
{
    const char *address;
    const Pb__ReadResolveResult *r;
    TRY(import_address_fold(&v->arena, slice_str(target), &address));
    const struct import_entry *e = import_entry_find(&job->set, address);
    const struct import_domain *d = import_domain_find(&job->set, mail_address_domain(address));
    if (mail_address_is_whole_domain(target) && !verb_is_scoped(v)) {
        return target_domain_look_up(v, job, d, target, found);
    }
    if (d == NULL || job->domains[d->index].foreign) {
        return target_elsewhere_look_up(v, target, found);
    }
    if (e != NULL && !e->bad &&
        (e->password != NULL || e->n_targets > 0 || (job->invite && e->named && !verb_import_is_only_inactive(e)))) {
        return OK;
    }
    TRY(verb_resolve(v, target, &r));
    if (r->n_aliases > 0 && verb_is_scoped(v)) { /* it may lead through another customer's names */
        return OK;
    }
    if (r->kind == PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER || job->domains[d->index].create) {
        const struct slice local = mail_address_split_str(address).local;
        struct detail_delimiters delimiters;
        TRY(verb_delimiters(v, &delimiters));
        if (detail_find_first(&delimiters, local) == local.n) {
            found->nobody = target;
        }
    }
    return OK;
}

/* A batched lookup settles most targets of a large list. Only one target that nobody has is reported. */
static enum err large_list_look_up(struct verb *v, const struct verb_import *job, const struct import_entry *e,
                                   struct verb_import_found *found)
{
    const Pb__Member **members;
    struct detail_delimiters delimiters;
    const enum err read = verb_members_read(v, &(struct verb_targets){e->targets, e->n_targets}, &v->arena, &members);
    if (read != OK) {
        return read == ERR_UNSUPPORTED ? OK : read; /* verb_import_lists_check then refuses the list */
    }
    TRY(verb_delimiters(v, &delimiters));
    for (size_t k = 0; k < e->n_targets && !found->unreachable; k++) {
        const struct slice local = mail_address_split_str(e->targets[k]).local;
        const bool exists =
            members[k]->kind == PB__MEMBER__KIND__MAILBOX || members[k]->kind == PB__MEMBER__KIND__ALIAS;
        if ((!exists && found->nobody == NULL && detail_find_first(&delimiters, local) == local.n) ||
            !mail_address_valid(slice_str(e->targets[k]), MAIL_ADDRESS_REMOTE)) {
            TRY(import_go_on(target_look_up(v, job, e->targets[k], found)));
        }
    }
    return OK;
}

static enum err entry_targets_look_up(struct verb *v, const struct verb_import *job, const struct import_entry *e,
                                      struct verb_import_found *found)
{
    if (e->n_targets > DIR_TARGETS_MAX) {
        return large_list_look_up(v, job, e, found);
    }
    for (size_t k = 0; k < e->n_targets; k++) {
        TRY(import_go_on(target_look_up(v, job, e->targets[k], found)));
    }
    return OK;
}

static enum err targets_look_up(struct verb *v, size_t i, void *user)
{
    struct verb_import *job = user;
    const struct import_entry *e = import_entry_at(&job->set, i);
    struct verb_import_found *found = &job->found[i];
    if (!e->bad && (!found->is_alias || found->old_targets.n > 0)) {
        TRY(entry_targets_look_up(v, job, e, found));
    }
    verb_progress_add(&job->progress, !found->is_user);
    return OK;
}

static enum err entries_compare(struct verb *v, struct verb_import *job)
{
    TRY(accounts_compare(v, job));
    return verb_parallel(v, VERB_CALLERS, job->set.n_entries, targets_look_up, job);
}

/* --- what follows --- */

#define UNRECOGNISED                                                                                                   \
    PHRASE(                                                                                                            \
        "import.unrecognised",                                                                                         \
        "was missing from an earlier import and may now be another person, so it is not changed; rename the existing " \
        "user, or import the row with `-` as its id")

/* NULL: it can be done. */
static const struct phrase *entry_problem(const struct verb *v, const struct verb_import *job,
                                          const struct import_entry *e, bool to_itself)
{
    const struct verb_import_found *found = &job->found[e->index];
    bool user = e->password != NULL || found->is_user;
    bool of_user = (properties_present(e->values) & ~PROPERTY_BIT(PROPERTY_NAME)) != 0;
    if (found->cut) {
        return PHRASE("import.cut_entry",
                      "is in the last line, which has no line ending, and its id or target looks truncated");
    }
    if (found->nobody != NULL && mail_address_is_whole_domain(found->nobody)) {
        return PHRASE(
            "import.foreign_alias_domain",
            "is an alias of a domain that is not hosted here; to pass on the mail of a whole domain, use `domain "
            "relay`");
    }
    if (found->is_alias_domain && e->n_targets > 0 && verb_is_scoped(v)) {
        return PHRASE("import.alias_domain", "is an alias domain, so it cannot have a catch-all of its own");
    }
    if (found->unreachable) {
        return PHRASE("import.bad_target", "has a target to which no mail can be sent");
    }
    if (found->left_by_rename) {
        return PHRASE(
            "import.rename_alias",
            "is an alias that `domain rename` left behind, pointing to the same name in another domain, and cannot "
            "become a user until that alias is removed");
    }
    if (found->alias_stays) {
        return PHRASE("import.is_alias", "is an alias here, and cannot become a user until that alias is removed");
    }
    if (!user && verb_import_is_only_inactive(e)) {
        return NULL;
    }
    if (user && e->only_alias) {
        return PHRASE("import.is_user", "is a user, but the file lists it as an alias of another address");
    }
    if (verb_import_is_row_alias(job, e) && e->named && !found->is_alias) {
        return PHRASE("import.own_row",
                      "has a row of its own, but the file also lists it as an alias of another address");
    }
    if (!user && to_itself) {
        return PHRASE("import.own_target", "is its own target, but is not a user; import the users first");
    }
    if (!user && (of_user || (e->named && e->n_targets == 0 && !found->is_alias))) {
        return PHRASE("import.no_password",
                      "has no password, and is not a user yet; the password `*` creates a user who cannot log in, and "
                      "--invite lets the user choose a password");
    }
    return NULL;
}

static const struct phrase *staff_unchanged_reason(const struct verb_import_found *found)
{
    if (found->has_left) {
        return PHRASE(
            "import.has_left",
            "is marked as having left, and is not changed; if this person is back, enable or restore the user first");
    }
    if (found->is_other_person) {
        return PHRASE("import.other_person",
                      "holds the mail of a person with another name, and is not changed; give the new person another "
                      "address, or correct the user's name first");
    }
    return PHRASE(
        "import.other_staff_id",
        "has a different id in the cluster than in the file, and is not changed; if the ids are only row numbers, "
        "skip that column");
}

static enum err differences_note(struct verb_import *job, const struct import_entry *e, unsigned changes)
{
    const char *noted = "";
    if (job->found[e->index].unrecognised) {
        return import_note(&job->set, e->line, CODED("import.entry address reason", "%s %p"), e->address,
                           NESTED(UNRECOGNISED));
    }
    if ((changes & CHANGE_HOLDER) != 0 && job->set.options.staff) {
        return import_note(&job->set, e->line, CODED("import.entry address reason", "%s %p"), e->address,
                           NESTED(staff_unchanged_reason(&job->found[e->index])));
    }
    if ((changes & CHANGE_HOLDER) != 0) {
        return import_note(
            &job->set, e->line,
            CODED("import.other_id address",
                  "%s has another id here than in the file, and is not changed; use --update --prune to give "
                  "the address a new mailbox"),
            e->address);
    }
    if ((changes & CHANGE_PASSWORD) != 0) {
        TRY(verb_import_difference_note(job, e, "another", "password"));
    }
    PROPERTY_FOREACH (p, job->found[e->index].differ) {
        if (strcmp(p->words, noted) != 0) { /* the two quotas share a note */
            TRY(verb_import_difference_note(job, e, property_other(p), p->words));
        }
        noted = p->words;
    }
    if ((changes & CHANGE_NETWORKS) != 0) {
        TRY(verb_import_difference_note(job, e, "other", "allowed networks"));
    }
    if ((changes & CHANGE_TARGETS) != 0) {
        TRY(verb_import_difference_note(job, e, "other", "targets"));
    }
    if (job->update && (changes & CHANGE_HASH) != 0) {
        return import_note(
            &job->set, e->line,
            CODED("import.hash_replaced address",
                  "%s has Argon2id here, which is replaced by the file's hash until the user's next login; "
                  "sessions stay open, since the password may be the same"),
            e->address);
    }
    return OK;
}

static enum err logins_decide(struct verb_import *job, struct import_entry *e)
{
    struct verb_import_found *found = &job->found[e->index];
    if (found->login_owner != NULL) {
        e->bad = true;
        return import_bad(&job->set, e->line,
                          CODED("import.login_taken address owner", "%s has a login name that belongs to %s"),
                          e->address, found->login_owner);
    }
    if (found->has_source && found->login_was_anothers && !job->reused_names &&
        (verb_import_properties(job, e->index) & PROPERTY_BIT(PROPERTY_LOGIN_NAMES)) != 0) {
        e->bad = true;
        return import_bad(
            &job->set, e->line,
            CODED("import.login_at_source address",
                  "%s has a login name under which its source (the old server) may have another user's mail"),
            e->address);
    }
    return OK;
}

static enum err inactive_note(struct verb_import *job, const struct import_entry *e)
{
    if (job->follows) {
        return OK;
    }
    if (job->set.options.staff) { /* Microsoft 365 blocks the sign-in of a shared mailbox. */
        return import_note(&job->set, e->line,
                           CODED("import.inactive address",
                                 "%s is not active, and is left out; if it is a shared mailbox, add it as a team"),
                           e->address);
    }
    return import_note(
        &job->set, e->line,
        CODED("import.inactive_unknown address", "%s is not active and is not an existing user, so it is left out"),
        e->address);
}

/* Says what becomes of an entry whose targets are written, if that may be unexpected. */
static enum err targets_note(struct verb_import *job, const struct import_entry *e, bool to_itself)
{
    const struct verb_import_found *found = &job->found[e->index];
    const bool is_user = found->is_user || e->password != NULL;
    if (is_user && !to_itself) {
        TRY(import_note(&job->set, e->line,
                        CODED("import.no_copy address", "the mail of the user %s is forwarded, and no copy is kept"),
                        e->address));
    } else if (e->is_person) {
        TRY(import_note(&job->set, e->line,
                        CODED("import.copy address", "the mail of the user %s is forwarded, and a copy is kept"),
                        e->address));
    } else if (!is_user && e->is_named_alias && job->set.options.staff) {
        TRY(import_note(
            &job->set, e->line,
            CODED("import.named_alias address", "%s has targets and no password, so it is an alias without a mailbox"),
            e->address));
    }
    if (found->nobody != NULL) {
        return import_note(
            &job->set, e->line,
            CODED("import.unknown_target address", "the target %s is not yet the address of any user or alias"),
            found->nobody);
    }
    return OK;
}

static enum err entry_check(struct verb *v, struct verb_import *job, struct import_entry *e)
{
    struct verb_import_found *found = &job->found[e->index];
    TRY(verb_import_invitee_decide(v, job, e));
    TRY(verb_import_person_check(v, job, e));
    const struct phrase *problem = entry_problem(v, job, e, verb_import_names_itself(v, e));
    if (found->unrecognised && job->prune) {
        problem = UNRECOGNISED;
    }
    if (problem != NULL) {
        e->bad = true;
        return import_bad(&job->set, e->line, CODED("import.entry address reason", "%s %p"), e->address,
                          NESTED(problem));
    }
    return OK;
}

static enum err entry_decide(struct verb *v, struct verb_import *job, struct import_entry *e)
{
    struct verb_import_found *found = &job->found[e->index];
    const bool to_itself = verb_import_names_itself(v, e);
    if (!found->is_user && verb_import_is_only_inactive(e)) {
        found->changes = found->differ = 0;
        return inactive_note(job, e);
    }
    if (verb_import_is_row_alias(job, e)) {
        TRY(verb_import_row_alias_trim(v, job, e));
    }
    found->lacking = properties_present(e->values) & ~(PROPERTIES_IN_ACCOUNT | found->stored);
    if (e->password == NULL && !found->is_user) { /* panels give names to aliases too */
        found->lacking &= ~PROPERTY_BIT(PROPERTY_NAME);
    }
    TRY(logins_decide(job, e));
    if (found->replaced != NULL) {
        TRY(import_note(&job->set, e->line,
                        CODED("import.replaces_alias address target", "%s becomes a user, replacing the alias of %s"),
                        e->address, found->replaced));
    }
    TRY(verb_import_source_note(job, e));
    if (e->password != NULL && !found->is_user) {
        found->changes |= CHANGE_USER_NEW;
    }
    if (e->networks != NULL && (found->is_user ? !found->has_networks : e->password != NULL)) {
        found->changes = (found->changes & ~(unsigned)CHANGE_NETWORKS) | CHANGE_NETWORKS_NEW;
    }
    if (e->n_targets > (size_t)to_itself && !found->is_alias) { /* panels give each user an alias to itself */
        found->changes |= CHANGE_ALIAS_NEW;
    }
    if (found->differ != 0) {
        found->changes |= CHANGE_PROPERTY;
    }
    if ((found->lacking & PROPERTIES_REPLACED) != 0) {
        found->changes |= CHANGE_PROPERTY_NEW;
    }
    if ((verb_import_changes(job, e->index) & (CHANGE_ALIAS_NEW | CHANGE_TARGETS)) != 0) {
        TRY(targets_note(job, e, to_itself));
    }
    return differences_note(job, e, found->changes);
}

static enum err entries_check(struct verb *v, struct verb_import *job)
{
    for (size_t i = 0; i < job->set.n_entries; i++) {
        struct import_entry *e = import_entry_at(&job->set, i);
        arena_reset(&v->arena);
        if (!e->bad) {
            TRY(import_go_on(entry_check(v, job, e)));
        }
    }
    return verb_import_rows_leave_out(job);
}

/* Decides either the aliases of a staff list's rows, or all other entries. */
static enum err some_entries_decide(struct verb *v, struct verb_import *job, bool row_aliases)
{
    for (size_t i = 0; i < job->set.n_entries; i++) {
        struct import_entry *e = import_entry_at(&job->set, i);
        const struct verb_import_domain *d = &job->domains[e->domain->index];
        if (verb_import_is_row_alias(job, e) != row_aliases) {
            continue;
        }
        arena_reset(&v->arena);
        if (!e->bad) {
            TRY(import_go_on(entry_decide(v, job, e)));
        }
        e->bad = e->bad || (d->stored == NULL && !d->create && d->n_wanted > 0);
    }
    return OK;
}

/* A row's aliases come last, because their targets depend on which people are left out. */
static enum err entries_decide(struct verb *v, struct verb_import *job)
{
    TRY(entries_check(v, job));
    TRY(some_entries_decide(v, job, false));
    return some_entries_decide(v, job, true);
}

enum err verb_import_compare(struct verb *v, struct verb_import *job)
{
    memset(job->found, 0, job->set.n_entries * sizeof(*job->found));
    job->counts = (struct verb_import_counts){.users = 0};
    TRY(verb_import_users_find(v, job));
    TRY(verb_import_holders_place(v, job));
    TRY(verb_import_renumbering_check(v, job));
    TRY(verb_import_leavers_find(v, job));
    TRY(verb_import_aliases_find(v, job));
    TRY(verb_import_settings_compare(v, job));
    TRY(verb_import_networks_compare(v, job));
    TRY(verb_import_formers_find(v, job));
    job->progress = verb_progress_begin(v, "addresses compared", job->set.n_entries);
    enum err e = entries_compare(v, job);
    verb_progress_end(&job->progress);
    TRY(e);
    TRY(entries_decide(v, job));
    TRY(verb_import_rules_plan(v, job));
    TRY(verb_import_missing_aliases_end(v, job));
    TRY(verb_import_lists_check(v, job));
    return verb_import_holders_decide(job);
}

static enum err ids_check(struct verb *v, struct verb_import *job)
{
    enum err e = verb_require(v, FEATURE_PRUNE);
    job->has_ids = e == OK;
    if (e != ERR_UNSUPPORTED) {
        return e;
    }
    for (size_t i = 0; i < job->set.n_entries; i++) {
        if (import_entry_at(&job->set, i)->id != NULL) {
            return import_note(&job->set, 0,
                               CODED("import.id_needs_upgrade",
                                     "the column named id is ignored as long as some node runs an older version"));
        }
    }
    return OK;
}

enum err verb_import_plan(struct verb *v, struct verb_import *job)
{
    job->found = arena_calloc(&job->set.arena, job->set.n_entries + 1, sizeof(*job->found));
    job->domains = arena_calloc(&job->set.arena, job->set.n_domains + 1, sizeof(*job->domains));
    if (job->found == NULL || job->domains == NULL) {
        return ERR_NOMEM;
    }
    TRY(verb_import_plan_domains(v, job));
    TRY(verb_import_scope_check(v, job));
    TRY(ids_check(v, job));
    TRY(verb_import_key(v, job));
    TRY(verb_import_compare(v, job));
    verb_import_weak_passwords_warn(v, job);
    TRY(verb_import_invitations_plan(v, job));
    return verb_import_local_note(v, job);
}
