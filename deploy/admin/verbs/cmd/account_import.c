#include <stdlib.h>

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/context/wording.h"
#include "deploy/admin/verbs/directory/limits.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/import/import.h"
#include "deploy/admin/verbs/recovery/mail.h"
#include "deploy/admin/verbs/users/items.h"
#include "frontend/auth/credentials_hash.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define WHY_BYTES_MAX 8192
#define MISSING_PERCENT_MAX 5
#define STAFF_PROBLEMS_MAX 100

static enum err import_format_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    enum import_format format;
    if (import_format_find(text, &format) != OK) {
        return verb_refuse(
            v, p->name,
            CODED("import.bad_format value", "--format '%s': expected csv, tsv, jsonl, passwd, virtual or aliases"),
            text);
    }
    *out = format;
    return OK;
}

static enum err scheme_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    (void)out;
    if (!hash_scheme_known(text)) {
        return verb_refuse(
            v, p->name,
            CODED("import.bad_scheme value",
                  "--scheme '%s': expected PLAIN, CRYPT or another of Dovecot's names, such as PLAIN-MD5"),
            text);
    }
    return OK;
}

static enum err unit_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_bytes)
{
    *out_bytes = import_unit(slice_str(text));
    if (*out_bytes == 0) {
        return verb_refuse(v, p->name,
                           CODED("import.bad_unit value", "--quota-unit '%s': expected B, KiB, MiB, GiB or TiB"), text);
    }
    return OK;
}

static const struct verb_param account_import_params[] = {
    {"file", PARAM_INPUT, PARAM_ARG, "File that contains the users and aliases to import."},
    {"dry_run", PARAM_FLAG, PARAM_OPTION, "Report what the import would do, without changing anything."},
    {"update", PARAM_FLAG, PARAM_OPTION, "Also update existing users and aliases that differ from the file."},
    {"create_domains", PARAM_FLAG, PARAM_OPTION,
     "Add the domains that appear in the file but are not yet hosted on this cluster.", .role = ROLE_PROVIDER},
    {"pending", PARAM_FLAG, PARAM_OPTION,
     "Add each new domain in the state `pending`, in which it stays until a DNS record proves that the tenant owns the "
     "domain.",
     .role = ROLE_PROVIDER, .needs = "create_domains"},
    {"skip_bad", PARAM_FLAG, PARAM_OPTION,
     "Skip the addresses whose entries in the file have errors, and import the rest."},
    {"skip_line", PARAM_NUMBER, PARAM_OPTION | PARAM_REPEATED | PARAM_NULLABLE,
     "Skip the row of the imported CSV or TSV file that begins on this line.", .label = "N", .min = 1, .max = INT32_MAX,
     .excludes = "disable_missing|prune", .member = "skip_lines"},
    {"skip_column", PARAM_WORD, PARAM_OPTION | PARAM_REPEATED | PARAM_NULLABLE | PARAM_UNSCOPED,
     "Ignore the column of the imported CSV or TSV file that has this name or number.", .label = "NAME|N",
     .member = "skip_columns"},
    {"format", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED,
     "Format of the file: csv, tsv, jsonl, passwd, virtual or aliases. By default, the format is detected "
     "automatically.",
     .label = "NAME", .check = import_format_check},
    {"encoding", PARAM_TEXT, PARAM_OPTION, "Character encoding of the file.", .label = "NAME", .role = ROLE_OPERATOR},
    {"columns", PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED,
     "Comma-separated names that specify what each column of the imported CSV or TSV file contains.", .label = "NAMES"},
    {"domain", PARAM_NEW_DOMAIN, PARAM_OPTION | PARAM_STRICT,
     "Domain to append to user and alias names in the imported file that have no domain."},
    {"scheme", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED,
     "Password scheme to assume for passwords that have no {SCHEME} prefix.", .label = "NAME", .check = scheme_check},
    {"plain_passwords", PARAM_FLAG, PARAM_OPTION,
     "Use the plain text in a staff list's password column as passwords. Give this option only if the column holds no "
     "remarks. It implies --scheme PLAIN."},
    {"quota_unit", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED,
     "Unit to assume for quotas that have no unit: B, KiB, MiB, GiB or TiB.", .label = "UNIT", .check = unit_check},
    {"source", PARAM_WORD, PARAM_OPTION,
     "Name of the old server (source) that still stores the users' mail. Users who are new, or who have never had mail "
     "on this cluster, become remote accounts: their sessions and incoming mail are passed to the old server.",
     .label = "NAME", .role = ROLE_OPERATOR},
    {"reused_names", PARAM_FLAG, PARAM_OPTION,
     "Pass an imported user's sessions and mail to the old server given in --source, even if a different user "
     "previously had the same address or login name.",
     .role = ROLE_OPERATOR, .needs = "source"},
    {"disable_missing", PARAM_FLAG, PARAM_OPTION,
     "Disable existing users who are not listed in the imported file, in the domains that appear in the file."},
    {"prune", PARAM_FLAG, PARAM_OPTION,
     "Remove previously imported aliases that are missing from the file. Also convert aliases to users and users to "
     "aliases as the file specifies, and continue if some entries have errors.",
     .needs = "update"},
    {"prune_aliases", PARAM_FLAG, PARAM_OPTION,
     "Remove previously imported aliases and forwards that are missing from the file, without renaming or replacing "
     "any mailbox.",
     .needs = "update", .excludes = "disable_missing|prune"},
    {"force", PARAM_FLAG, PARAM_OPTION,
     "Import even if the file omits more than 5 % of the existing users or of the imported aliases, or changes the id "
     "or address of more than 5 % of the users.",
     .needs = "disable_missing|prune|prune_aliases"},
    {"trust_ids", PARAM_FLAG, PARAM_OPTION,
     "Rename and replace mailboxes by the ids in the file, even if no password hash confirms that an id stays with its "
     "user. Give this option only for a hosting panel's export, and never for row numbers.",
     .needs = "disable_missing|prune"},
    {"staff", PARAM_FLAG, PARAM_OPTION,
     "Read the file as a staff list, that is, a spreadsheet of people who need mailboxes. No invitations are sent "
     "unless --invite is also given.",
     .excludes = "source|disable_missing|prune"},
    {"invite", PARAM_FLAG, PARAM_OPTION,
     "Read the file as a staff list (a spreadsheet of people who need mailboxes), and send each user who has no "
     "password an invitation to choose one.",
     .excludes = "source|disable_missing|prune"},
    VERB_LANGUAGE_PARAM,
    {NULL},
};

static const struct verb_cell message_cells[] = {
    {"line", CELL_NUMBER, "Number of the line in the file that the message refers to."},
    {"message", CELL_TEXT, "Text of the error or informational note about this line of the imported file.",
     .coded = true},
    {NULL},
};

static const struct verb_cell import_column_cells[] = {
    {"column", CELL_NUMBER, "Position of the column in the imported file, counting from 1."},
    {"name", CELL_TEXT, "Name of the column in the header row."},
    {NULL},
};

static const struct verb_cell account_import_fields[] = {
    {"format", CELL_TEXT, "Format in which the file was read."},
    {"written", CELL_BOOL, "Whether the changes were written. If false, the counts show what the import would do."},
    {"domains_added", CELL_NUMBER, "Number of domains that the import added because `create_domains` was given."},
    {"users_added", CELL_NUMBER, "Number of users added."},
    {"users_updated", CELL_NUMBER, "Number of existing users that the import changed because `update` was given."},
    {"users_differing", CELL_NUMBER, "Number of users who differ from the file but were not changed."},
    {"users_unchanged", CELL_NUMBER, "Number of users who already match the file."},
    {"users_disabled", CELL_NUMBER,
     "Number of users disabled because they are missing from the file. Present only with `disable_missing`."},
    {"users_renamed", CELL_NUMBER,
     "Number of users who were renamed because the imported file lists their id with a different address. This field "
     "is present if `prune` or `prune_aliases` was given, or if the import renamed a mailbox or removed an alias."},
    {"users_displaced", CELL_NUMBER,
     "Number of users whose mailbox was disabled and renamed, because the imported file assigns their address to "
     "another user (one with a different id) or to an alias. This field is present whenever `users_renamed` is "
     "present."},
    {"aliases_added", CELL_NUMBER, "Number of aliases and forwards added."},
    {"aliases_updated", CELL_NUMBER,
     "Number of existing aliases and forwards that the import changed because `update` was given."},
    {"aliases_differing", CELL_NUMBER,
     "Number of aliases and forwards that differ from the file but were not changed."},
    {"aliases_unchanged", CELL_NUMBER, "Number of aliases and forwards that already match the file."},
    {"aliases_removed", CELL_NUMBER,
     "Number of aliases removed because the file omits them or marks them as inactive. Present whenever "
     "`users_renamed` is present."},
    {"weak_hashes", CELL_NUMBER,
     "Number of imported password hashes that use a weak scheme and can be cracked quickly."},
    {"addresses_left_out", CELL_NUMBER,
     "Number of addresses that were not imported because their entries in the file have errors."},
    {"invitations", CELL_LIST, "Invitations for the users in the file. Present only with `invite`.",
     verb_import_invitation_cells},
    {"columns", CELL_LIST,
     "Columns of the imported file whose names are recognised, including skipped columns. Present only if `staff` was "
     "given.",
     .cells = import_column_cells, .only = FORM_JSON},
    {"problems", CELL_LIST, "Errors in the file, each of which prevents an address from being imported.",
     .cells = message_cells, .only = FORM_JSON},
    {"notes", CELL_LIST, "Informational messages that do not prevent any address from being imported.",
     .cells = message_cells, .only = FORM_JSON},
    {NULL},
};

/* --- the result --- */

/* Of users, or of aliases and forwards. */
struct totals {
    uint64_t added, updated, differing, unchanged;
};

struct summary {
    struct totals users, aliases;
    uint64_t domains, weak;
    struct verb_import_counts counts;
};

static void messages_list(struct verb *v, const struct import_set *s, const char *name, bool bad)
{
    char worded[VERB_WORDING_BYTES];
    verb_list(v, name);
    for (size_t i = 0; i < s->n_messages; i++) {
        const struct import_message *m = import_message_at(s, i);
        if (m->bad == bad) {
            VERB_ROW(v, {"line", .number = m->line, .none = m->line == 0},
                     {"message", .text = verb_wording(v, m->text, worded), .phrase = m->phrase});
        }
    }
}

static void import_columns_list(struct verb *v, const struct import_set *s)
{
    verb_list(v, "columns");
    for (size_t i = 0; i < s->columns.n; i++) {
        if (s->columns.items[i][0] != '\0') {
            VERB_ROW(v, {"column", .number = i + 1}, {"name", .text = s->columns.items[i]});
        }
    }
}

static void totals_count(struct totals *t, bool added, bool updated, bool differs)
{
    if (added) {
        t->added++;
    } else if (updated) {
        t->updated++;
    } else if (differs) {
        t->differing++;
    } else {
        t->unchanged++;
    }
}

static void entry_count(const struct verb_import *job, const struct import_entry *e, struct summary *out)
{
    const struct verb_import_found *found = &job->found[e->index];
    unsigned made = verb_import_changes(job, e->index);
    struct password_hash h;
    if (e->password != NULL || (found->is_user && (e->named || (found->changes & CHANGES_OF_USER) != 0))) {
        totals_count(&out->users, made & CHANGE_USER_NEW, made & CHANGES_OF_USER,
                     found->changes & (CHANGES_OF_USER | CHANGE_HOLDER) & ~(unsigned)CHANGE_HASH);
    }
    if (e->n_targets > 0 && (found->is_alias || (made & CHANGE_ALIAS_NEW) != 0)) {
        totals_count(&out->aliases, made & CHANGE_ALIAS_NEW, made & CHANGE_TARGETS, found->changes & CHANGE_TARGETS);
    }
    out->counts.aliases_removed += found->replaced != NULL;
    out->weak += (made & (CHANGE_USER_NEW | CHANGE_PASSWORD | CHANGE_HASH)) != 0 && !e->clear &&
                 hash_parse(slice_str(e->password), NULL, &h) == OK && h.weak;
}

static struct summary summary_make(const struct verb_import *job)
{
    struct summary s = {.counts = job->counts};
    for (size_t i = 0; job->found != NULL && i < job->set.n_entries; i++) {
        const struct import_entry *e = import_entry_at(&job->set, i);
        if (!e->bad && !job->found[i].refused) {
            entry_count(job, e, &s);
        }
    }
    for (size_t i = 0; job->domains != NULL && i < job->set.n_domains; i++) {
        s.domains += job->domains[i].create;
    }
    return s;
}

static uint64_t left_out_count(const struct verb_import *job)
{
    uint64_t n = 0;
    for (size_t i = 0; job->found != NULL && i < job->set.n_entries; i++) {
        n += import_entry_at(&job->set, i)->bad || job->found[i].refused;
    }
    return n;
}

static void import_summary_give(struct verb *v, const struct verb_import *job, struct summary s, bool written)
{
    VERB_FIELDS(v, {"format", .text = import_format_name(job->set.options.format)}, {"written", .flag = written},
                {"domains_added", .number = s.domains}, {"users_added", .number = s.users.added},
                {"users_updated", .number = s.users.updated}, {"users_differing", .number = s.users.differing},
                {"users_unchanged", .number = s.users.unchanged}, {"aliases_added", .number = s.aliases.added},
                {"aliases_updated", .number = s.aliases.updated}, {"aliases_differing", .number = s.aliases.differing},
                {"aliases_unchanged", .number = s.aliases.unchanged}, {"weak_hashes", .number = s.weak},
                {"addresses_left_out", .number = left_out_count(job)});
    if (job->disable_missing) {
        VERB_FIELDS(v, {"users_disabled", .number = s.counts.users_disabled});
    }
    if (job->prunes_aliases || s.counts.users_renamed + s.counts.users_displaced + s.counts.aliases_removed > 0) {
        VERB_FIELDS(v, {"users_renamed", .number = s.counts.users_renamed},
                    {"users_displaced", .number = s.counts.users_displaced},
                    {"aliases_removed", .number = s.counts.aliases_removed});
    }
    if (job->invite) {
        verb_list(v, "invitations");
        verb_import_invitation_rows(v, job);
    }
    if (verb_given(v, "staff")) {
        import_columns_list(v, &job->set);
    }
    messages_list(v, &job->set, "problems", true);
    messages_list(v, &job->set, "notes", false);
    verb_end(v);
}

/* --- the verb --- */

/* Otherwise the result has the messages. */
static bool messages_are_text(const struct verb *v)
{
    return (verb_form(v) & FORMS_TEXT) != 0;
}

/* A program gets one failure, so a step's own stays the last. */
static bool is_explained(const struct verb *v, enum err e)
{
    return e != OK && e == v->reported && verb_form(v) == FORM_DATA;
}

static int import_line_order(const void *a, const void *b)
{
    const uint32_t x = *(const uint32_t *)a;
    const uint32_t y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

static enum err import_skips_take(struct verb *v, struct import_set *set)
{
    const struct verb_texts given = verb_texts(v, "skip_line");
    uint32_t *lines = arena_calloc(&set->arena, given.n + 1, sizeof(*lines));
    TRY_ALLOC(lines);
    for (size_t i = 0; i < given.n; i++) {
        uint64_t line;
        TRY(slice_u64(slice_str(given.list[i]), &line));
        lines[i] = (uint32_t)line;
    }
    qsort(lines, given.n, sizeof(*lines), import_line_order);
    set->options.skip_lines = lines;
    set->options.n_skip_lines = given.n;
    set->options.skip_columns = verb_texts(v, "skip_column").list;
    set->options.n_skip_columns = verb_texts(v, "skip_column").n;
    return OK;
}

static enum err file_take(struct verb *v, struct import_set *set)
{
    SCOPED_BUF(file, IMPORT_FILE_BYTES_MAX);
    SCOPED_BUF(why, WHY_BYTES_MAX);
    enum err e = verb_read(v, "file", &file, &why);
    if (e == OK) {
        e = import_read(set, &file);
    }
    if (e == ERR_LIMIT) {
        return verb_fail(v, e, "file",
                         CODED("import.large_file", "the file is larger than 1 GiB; split it into smaller files"));
    }
    return verb_fail_coded(v, e, "input.unreadable", &why);
}

static enum err import_plan(struct verb *v, struct verb_import *job)
{
    enum err e = OK;
    if (!job->set.unreadable) {
        e = verb_import_plan(v, job);
    }
    if (!job->set.unreadable && job->set.n_entries == 0 && job->set.n_messages == 0) {
        TRY(import_note(&job->set, 0, CODED("import.no_entries", "the file lists no users or aliases")));
    }
    import_messages_sort(&job->set);
    TRY(import_messages_limit(&job->set));
    if (messages_are_text(v) || (e != OK && verb_form(v) != FORM_DATA)) {
        verb_file_messages(v, verb_input_label(v, "file"), &job->set);
    }
    if (messages_are_text(v)) {
        import_messages_clear(&job->set);
    }
    if (is_explained(v, e)) {
        return e;
    }
    if (e != OK) {
        return verb_fail(v, e, NULL, CODED("import.nothing reason", "nothing was written: %p"), NESTED_ERR(e));
    }
    /* To a program, the problems are the result of a dry run. */
    if ((!job->set.unreadable && (job->set.n_bad == 0 || job->prune || verb_given(v, "skip_bad"))) ||
        (job->dry_run && verb_form(v) == FORM_DATA)) {
        return OK;
    }
    if (!messages_are_text(v) || (verb_given(v, "dry_run") && !job->set.unreadable)) {
        import_summary_give(v, job, summary_make(job), false);
    }
    if (import_has_too_many_problems(&job->set)) {
        return verb_fail(
            v, ERR_INVAL, "file",
            CODED("import.many_errors most", "nothing was written, because the file has more than %d errors"),
            STAFF_PROBLEMS_MAX);
    }
    return verb_fail(v, ERR_INVAL, "file",
                     CODED("import.has_problems problems _", "nothing was written; problems: %zu%s"), job->set.n_bad,
                     job->set.unreadable ? "" : " (--skip-bad imports the other addresses)");
}

static bool is_too_many(size_t n, size_t of)
{
    return n * 100 > of * MISSING_PERCENT_MAX;
}

/* A query that has failed half way looks like a file from which users and aliases were removed, and one with the wrong
 * column like a file of other people. A single user who becomes an alias passes, or small domains could never have
 * one. */
static enum err missing_check(struct verb *v, const struct verb_import_counts *c)
{
    const size_t users = c->users_missing + c->users_to_alias;
    if (verb_given(v, "force")) {
        return OK;
    }
    if (is_too_many(users, c->users) && (c->users_missing > 0 || c->users_to_alias > 1)) {
        return verb_fail(
            v, ERR_LIMIT, "disable_missing",
            CODED(
                "import.lacks_users missing all percent",
                "nothing was written, because the file may be incomplete: it lacks %zu of the %zu users that exist in "
                "its "
                "domains, which is more than %d %%; if the file is complete, use --force to disable the missing users"),
            users, c->users, MISSING_PERCENT_MAX);
    }
    if (is_too_many(c->aliases_missing, c->aliases_imported)) {
        return verb_fail(
            v, ERR_LIMIT, verb_given(v, "prune") ? "prune" : "prune_aliases",
            CODED("import.lacks_aliases missing all percent",
                  "nothing was written, because the file may be incomplete: it lacks %zu of the %zu aliases and "
                  "forwards that were imported earlier for its domains, which is more than %d %%; if the file "
                  "is complete, use --force to remove the missing ones"),
            c->aliases_missing, c->aliases_imported, MISSING_PERCENT_MAX);
    }
    if (is_too_many(c->ids_changed, c->users)) {
        return verb_fail(
            v, ERR_LIMIT, "file",
            CODED(
                "import.changes_ids changed all percent",
                "nothing was written; the file changes the id or the address of %zu of the %zu users that exist in its "
                "domains, which is more than %d %%; if that is intended, use --force to rename their mailboxes"),
            c->ids_changed, c->users, MISSING_PERCENT_MAX);
    }
    return OK;
}

static enum err import_quotas_check(struct verb *v, const struct verb_import *job, const Pb__Tenant *tenant)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < job->set.n_entries && tenant->limits->quota_bytes != 0; i++) {
        const struct import_entry *e = import_entry_at(&job->set, i);
        if (job->found[i].account.v != 0 || (verb_import_changes(job, i) & CHANGE_USER_NEW) == 0) {
            continue;
        }
        const uint64_t bytes = verb_import_new_quota(job, e).bytes;
        if (bytes == 0 && e->values[PROPERTY_QUOTA].n == 0) {
            verb_code(v, "quota_limit");
            return verb_fail_on(
                v, ERR_LIMIT, NULL, e->address,
                CODED("import.quota_needed",
                      "each user needs a quota, because the tenant's total quota is limited: add a column "
                      "Quota to the file, or set a default quota for new users in the domain's settings (see "
                      "`pillarbox ctl domain default-quota`)"));
        }
        if (bytes == 0) {
            return verb_tenant_refusal(v, ERR_QUOTA, e->address, (struct verb_growth){.quota_bytes = &bytes});
        }
        sum += u64_min(bytes, UINT64_MAX - sum);
    }
    return verb_room_require(v, DIR_QUOTA_BYTES, tenant, sum);
}

/* Only for a customer, all of whose domains have one tenant. With `prune`, what fits is made. */
static enum err import_room_check(struct verb *v, const struct verb_import *job)
{
    const Pb__Tenant *tenant;
    uint64_t users = 0;
    uint64_t aliases = 0;
    if (verb_principal(v)->tenant_id == 0 || job->found == NULL || job->prune) {
        return OK;
    }
    for (size_t i = 0; i < job->set.n_entries; i++) {
        const unsigned changes = verb_import_changes(job, i);
        if (job->found[i].account.v == 0) {
            users += (changes & CHANGE_USER_NEW) != 0;
            aliases += (changes & (CHANGE_USER_NEW | CHANGE_ALIAS_NEW)) == CHANGE_ALIAS_NEW;
        }
    }
    TRY(verb_tenant_by_id(v, verb_principal(v)->tenant_id, &tenant));
    TRY(verb_room_require(v, DIR_USERS, tenant, users));
    TRY(verb_room_require(v, DIR_ALIASES, tenant, aliases));
    return import_quotas_check(v, job, tenant);
}

static enum err import_source_find(struct verb *v, struct verb_import *job)
{
    Pb__Setting *source;
    if (!verb_given(v, "source")) {
        return OK;
    }
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_SOURCE, verb_text(v, "source"), &source));
    if (source == NULL) {
        return verb_fail_on(
            v, ERR_NOTFOUND, "source", verb_text(v, "source"),
            CODED("import.no_source", "there is no such source (old server); see `pillarbox ctl source list`"));
    }
    job->source = arena_strdup(&job->set.arena, source->name);
    TRY_ALLOC(job->source);
    return OK;
}

/* `source remove` may have overtaken the run, and found none of its accounts yet. */
static enum err import_source_confirm(struct verb *v, const struct verb_import *job)
{
    Pb__Setting *source;
    if (job->source == NULL) {
        return OK;
    }
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_SOURCE, job->source, &source));
    if (source == NULL) {
        return verb_fail_on(
            v, ERR_NOTFOUND, "source", job->source,
            CODED("import.source_removed",
                  "the accounts were imported, but their source (the old server) was removed from the "
                  "cluster's settings during the import. The users' logins will fail and their mail will "
                  "wait until you add the source again with `pillarbox ctl source add`"));
    }
    return OK;
}

static void job_fini(struct verb_import *job)
{
    explicit_bzero(&job->key, sizeof(job->key));
    hmap_fini(&job->holders.by_address);
    hmap_fini(&job->holders.by_id);
    buf_fini(&job->holders.list);
    buf_fini(&job->missing);
    buf_fini(&job->removals);
    import_set_fini(&job->set);
}

static enum err level_check(struct verb *v)
{
    if (verb_given(v, "prune_aliases")) {
        return verb_require(v, FEATURE_PRUNE);
    }
    enum err e = verb_given(v, "prune") ? verb_require(v, FEATURE_PRUNE) : OK;
    if (e == ERR_UNSUPPORTED) {
        return verb_fail(v, e, "prune",
                         CODED("import.prune_needs_upgrade level",
                               "nothing was written; --prune needs level %d of the cluster's feature set, so all nodes "
                               "must be upgraded "
                               "first; some node still runs an older version (see `pillarbox ctl cluster status`)"),
                         LEVEL_PRUNE);
    }
    return e;
}

/* Renames change what aliases lead to, so the rest is compared again. The summary is then that of the first plan. */
static enum err import_write(struct verb *v, struct verb_import *job, struct summary *io_summary)
{
    job->progress = (struct verb_progress){.what = "users renamed"};
    v->declarations = (struct verb_declarations){verb_import_declares, job};
    TRY(verb_import_rename(v, job, &job->renames_done));
    if (job->renames_done) {
        job->set.no_notes = true;
        TRY(verb_import_compare(v, job));
        job->set.no_notes = false;
    }
    const enum err e = verb_import_apply(v, job);
    verb_import_removals_warn(v, job);
    TRY(e);
    if (!job->renames_done) {
        *io_summary = summary_make(job);
    }
    return verb_import_invite(v, job);
}

/* To a program, the problems are a part of the result. */
static enum err import_end(struct verb *v, struct verb_import *job, struct summary summary)
{
    import_messages_sort(&job->set);
    if (messages_are_text(v)) {
        verb_file_messages(v, verb_input_label(v, "file"), &job->set);
    }
    import_summary_give(v, job, summary, !job->dry_run);
    if (job->set.n_bad == 0 || verb_given(v, "skip_bad") || verb_form(v) == FORM_DATA) {
        return OK;
    }
    return verb_fail(v, ERR_INVAL, "file",
                     CODED("import.partial _ problems",
                           "the file has entries with errors, and only the other addresses %s imported; problems: %zu"),
                     job->dry_run ? "would be" : "are", job->set.n_bad);
}

static struct import_options import_options_of(struct verb *v)
{
    const bool prune = verb_given(v, "prune");
    const bool plain_passwords = verb_given(v, "plain_passwords");
    const bool staff = verb_given(v, "invite") || verb_given(v, "staff");
    return (struct import_options){.format = (enum import_format)verb_number(v, "format"),
                                   .encoding = verb_text(v, "encoding"),
                                   .columns = verb_text(v, "columns"),
                                   .domain = verb_text(v, "domain"),
                                   .scheme = verb_text_or(v, "scheme", plain_passwords ? "PLAIN" : NULL),
                                   .plain_passwords = plain_passwords,
                                   .quota_unit = verb_number(v, "quota_unit"),
                                   .follows = prune || (verb_given(v, "update") && verb_given(v, "disable_missing")),
                                   .may_be_cut = prune,
                                   .staff = staff,
                                   .invites = verb_given(v, "invite"),
                                   .problems_max = staff && !verb_given(v, "skip_bad") ? STAFF_PROBLEMS_MAX : 0};
}

static enum err account_import_run(struct verb *v)
{
    const bool prune = verb_given(v, "prune");
    const struct import_options options = import_options_of(v);
    SCOPED(job_fini)
    struct verb_import job = {.update = verb_given(v, "update"),
                              .create_domains = verb_given(v, "create_domains"),
                              .pending = verb_given(v, "pending"),
                              .disable_missing = verb_given(v, "disable_missing"),
                              .reused_names = verb_given(v, "reused_names"),
                              .prune = prune,
                              .prunes_aliases = prune || verb_given(v, "prune_aliases"),
                              .invite = options.invites,
                              .follows = options.follows,
                              .trusts_ids = verb_given(v, "trust_ids"),
                              .dry_run = verb_given(v, "dry_run"),
                              .messages_lock = PTHREAD_MUTEX_INITIALIZER};
    import_set_init(&job.set, &options);
    hmap_init(&job.holders.by_address);
    hmap_init(&job.holders.by_id);
    buf_init(&job.holders.list, IMPORT_FILE_BYTES_MAX);
    buf_init(&job.missing, IMPORT_FILE_BYTES_MAX);
    buf_init(&job.removals, IMPORT_FILE_BYTES_MAX);
    TRY(level_check(v));
    TRY(import_source_find(v, &job));
    TRY(import_skips_take(v, &job.set));
    TRY(file_take(v, &job.set));
    TRY(import_plan(v, &job));
    TRY(missing_check(v, &job.counts));
    TRY(import_room_check(v, &job));
    verb_import_readers_warn(v, &job);
    struct summary summary = summary_make(&job);
    if (job.dry_run) {
        return import_end(v, &job, summary);
    }
    enum err e = import_write(v, &job, &summary);
    if (is_explained(v, e)) {
        return e;
    }
    if (e != OK) {
        return verb_fail(v, e, NULL,
                         CODED("import.stopped done what error",
                               "the import stopped at about %zu %s: %p; run the same command again to import the rest"),
                         job.progress.done, job.progress.what, NESTED_ERR(e));
    }
    TRY(import_source_confirm(v, &job));
    return import_end(v, &job, summary);
}

VERB(account_import) = {
    .name = "account import",
    .group = GROUP_MOVING_IN,
    .help = "import users and aliases from a CSV, TSV, JSON lines, passwd, virtual or aliases file (use - for stdin)",
    .summary = "import users and aliases from a CSV, TSV, JSON lines, passwd, virtual or aliases file",
    .params = account_import_params,
    .fields = account_import_fields,
    .forms = FORMS_ALL,
    .run = account_import_run,
    .route = "POST /v1/user-imports",
    .role = ROLE_DOMAIN,
    .traits = VERB_LONG,
};
