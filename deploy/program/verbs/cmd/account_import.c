#include <stdio.h>

#include "deploy/program/verbs/directory/items.h"
#include "deploy/program/verbs/users/import.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/ctl/ctl_out.h"
#include "frontend/auth/credentials_hash.h"
#include "proto/base/scope.h"

#define LINE_BYTES_MAX 8192

struct request {
    const char *path;
    bool dry_run, skip_bad;
};

/* Of users, or of aliases and forwards. */
struct totals {
    uint64_t added, updated, differing, unchanged;
};

struct summary {
    struct totals users, aliases;
    uint64_t domains, weak, left_out;
};

/* --- options --- */

static bool option_refuse(const char *option, const char *value, const char *expected)
{
    fprintf(stderr, "pillarbox ctl: " VERB_IMPORT_VERB ": %s '%s': expected %s\n", option, value, expected);
    return false;
}

static bool options_take(int *argc, char **argv, struct import_options *out)
{
    const char *format = ctl_option(argc, argv, "--format");
    const char *unit = ctl_option(argc, argv, "--quota-unit");
    *out = (struct import_options){.quota_unit = import_unit(slice_str(unit))};
    out->encoding = ctl_option(argc, argv, "--encoding");
    out->columns = ctl_option(argc, argv, "--columns");
    out->domain = ctl_option(argc, argv, "--domain");
    out->scheme = ctl_option(argc, argv, "--scheme");
    if (format != NULL && import_format_find(format, &out->format) != OK) {
        return option_refuse("--format", format, "csv, tsv, jsonl, passwd, virtual or aliases");
    }
    if (unit != NULL && out->quota_unit == 0) {
        return option_refuse("--quota-unit", unit, "B, KiB, MiB, GiB or TiB");
    }
    if (out->scheme != NULL && !hash_scheme_known(out->scheme)) {
        return option_refuse("--scheme", out->scheme, "PLAIN, CRYPT or another of Dovecot's names, such as PLAIN-MD5");
    }
    return out->domain == NULL || old_new_domain_check(VERB_IMPORT_VERB, out->domain);
}

/* --- the report --- */

static void messages_list(struct verb *v, const struct import_set *s, const char *name, bool bad)
{
    ctl_out_list(v, name);
    for (size_t i = 0; i < s->n_messages; i++) {
        const struct import_message *m = import_message_at(s, i);
        if (m->bad == bad) {
            CTL_ROW(v, {CTL_NUMBER("line", m->line), .none = m->line == 0}, {CTL_TEXT("message", m->text)});
        }
    }
    ctl_out_end(v);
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
                     found->changes & CHANGES_OF_USER & ~(unsigned)CHANGE_HASH);
    }
    if (e->n_targets > 0 && (found->is_alias || (made & CHANGE_ALIAS_NEW) != 0)) {
        totals_count(&out->aliases, made & CHANGE_ALIAS_NEW, made & CHANGE_TARGETS, found->changes & CHANGE_TARGETS);
    }
    out->weak += (made & (CHANGE_USER_NEW | CHANGE_PASSWORD | CHANGE_HASH)) != 0 && !e->clear &&
                 hash_parse(slice_str(e->password), NULL, &h) == OK && h.weak;
}

static struct summary summary_make(const struct verb_import *job)
{
    struct summary s = {.domains = 0};
    for (size_t i = 0; job->found != NULL && i < job->set.n_entries; i++) {
        const struct import_entry *e = import_entry_at(&job->set, i);
        s.left_out += e->bad;
        if (!e->bad) {
            entry_count(job, e, &s);
        }
    }
    for (size_t i = 0; job->domains != NULL && i < job->set.n_domains; i++) {
        s.domains += job->domains[i].create;
    }
    return s;
}

static void summary_print(struct verb *v, const struct verb_import *job, bool written)
{
    const struct summary s = summary_make(job);
    ctl_out_object(v);
    CTL_FIELDS(v, {CTL_TEXT("format", import_format_name(job->set.options.format))}, {CTL_BOOL("written", written)},
               {CTL_NUMBER("domains_added", s.domains)}, {CTL_NUMBER("users_added", s.users.added)},
               {CTL_NUMBER("users_updated", s.users.updated)}, {CTL_NUMBER("users_differing", s.users.differing)},
               {CTL_NUMBER("users_unchanged", s.users.unchanged)}, {CTL_NUMBER("aliases_added", s.aliases.added)},
               {CTL_NUMBER("aliases_updated", s.aliases.updated)},
               {CTL_NUMBER("aliases_differing", s.aliases.differing)},
               {CTL_NUMBER("aliases_unchanged", s.aliases.unchanged)}, {CTL_NUMBER("weak_hashes", s.weak)},
               {CTL_NUMBER("addresses_left_out", s.left_out)});
    if (ctl_out_form(v) == CTL_JSON) {
        messages_list(v, &job->set, "problems", true);
        messages_list(v, &job->set, "notes", false);
    }
    ctl_out_end(v);
}

/* --- the command --- */

/* False: the reason was printed. */
static bool file_take(const struct request *r, struct import_set *set)
{
    SCOPED_BUF(file, IMPORT_FILE_BYTES_MAX);
    SCOPED_BUF(why, LINE_BYTES_MAX);
    enum err e = old_file_read(r->path, &file, &why);
    if (e == OK) {
        e = import_read(set, &file);
    }
    if (e == ERR_LIMIT) {
        old_fail_why(VERB_IMPORT_VERB, slice_str("the file has more than 1 GiB: split it"), e);
    } else if (e != OK) {
        old_fail_why(VERB_IMPORT_VERB, slice_trim(buf_slice(&why)), e);
    }
    return e == OK;
}

static enum err plan_tell(struct verb *v, const struct request *r, struct verb_import *job)
{
    enum err planned = OK;
    if (!job->set.unreadable) {
        planned = verb_import_plan(v, job);
    }
    import_messages_sort(&job->set);
    if (ctl_out_form(v) != CTL_JSON || planned != OK) {
        TRY(old_file_messages_print(r->path, &job->set));
    }
    return planned;
}

static int import_refuse(struct verb *v, const struct request *r, const struct verb_import *job)
{
    if (ctl_out_form(v) == CTL_JSON || (r->dry_run && !job->set.unreadable)) {
        summary_print(v, job, false);
    }
    fprintf(stderr, "pillarbox ctl: " VERB_IMPORT_VERB ": nothing was written; problems: %zu%s\n", job->set.n_bad,
            job->set.unreadable ? "" : " (--skip-bad imports the other addresses)");
    return 1;
}

static int import_do(struct verb *v, const struct request *r, struct verb_import *job)
{
    enum err e = plan_tell(v, r, job);
    if (e != OK) {
        return old_fail(VERB_IMPORT_VERB ": nothing was written", "", e);
    }
    if (job->set.unreadable || (job->set.n_bad > 0 && !r->skip_bad)) {
        return import_refuse(v, r, job);
    }
    if (!r->dry_run) {
        e = verb_import_apply(v, job);
    }
    if (e != OK) {
        fprintf(stderr,
                "pillarbox ctl: " VERB_IMPORT_VERB ": stopped at about %zu %s: %s; the same command adds the rest\n",
                job->progress.done, job->progress.what, err_text(e));
        return 1;
    }
    summary_print(v, job, !r->dry_run);
    return 0;
}

static void job_fini(struct verb_import *job)
{
    import_set_fini(&job->set);
}

static int account_import_run(struct verb *v, int argc, char **argv)
{
    struct import_options options;
    struct request r = {.dry_run = ctl_flag(&argc, argv, "--dry-run")};
    r.skip_bad = ctl_flag(&argc, argv, "--skip-bad");
    bool update = ctl_flag(&argc, argv, "--update");
    bool create_domains = ctl_flag(&argc, argv, "--create-domains");
    if (!options_take(&argc, argv, &options) || argc != 1) {
        return CTL_USAGE;
    }
    r.path = argv[0];
    SCOPED(job_fini) struct verb_import job = {.update = update, .create_domains = create_domains};
    import_set_init(&job.set, &options);
    if (!file_take(&r, &job.set)) {
        return 1;
    }
    return import_do(v, &r, &job);
}

VERB(account_import) = {
    .name = VERB_IMPORT_VERB,
    .old_args = "FILE [--dry-run] [--update] [--create-domains] [--skip-bad] [--format NAME] [--encoding NAME] "
                "[--columns NAMES] [--domain DOMAIN] [--scheme NAME] [--quota-unit UNIT] [--json]",
    .help = "add the users and aliases of a CSV, TSV, JSON lines, passwd, virtual or aliases file (-: stdin)",
    .old_run = account_import_run,
};
