#include <stdio.h>

#include "deploy/program/ctl/ctl_file.h"
#include "deploy/program/ctl/ctl_import.h"
#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_out.h"
#include "frontend/auth/credentials_hash.h"
#include "proto/base/scope.h"

#define LINE_BYTES_MAX 8192

struct request {
    const char *path;
    bool dry_run, skip_bad;
};

/* Of users, or of aliases and forwards. */
struct tally {
    uint64_t added, updated, differing, unchanged;
};

struct summary {
    struct tally users, aliases;
    uint64_t domains, weak, left_out;
};

/* --- options --- */

static bool option_refuse(const char *option, const char *value, const char *expected)
{
    fprintf(stderr, "pillarbox ctl: " CTL_IMPORT_VERB ": %s '%s': expected %s\n", option, value, expected);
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
    return out->domain == NULL || ctl_new_domain_check(CTL_IMPORT_VERB, out->domain);
}

/* --- the report --- */

static void messages_list(struct ctl *c, const struct import_set *s, const char *name, bool bad)
{
    ctl_out_list(c, name);
    for (size_t i = 0; i < s->n_messages; i++) {
        const struct import_message *m = import_message_at(s, i);
        if (m->bad == bad) {
            CTL_ROW(c, {CTL_NUMBER("line", m->line), .none = m->line == 0}, {CTL_TEXT("message", m->text)});
        }
    }
    ctl_out_end(c);
}

static void tally_count(struct tally *t, bool added, bool updated, bool differs)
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

static void entry_count(const struct ctl_import *job, const struct import_entry *e, struct summary *out)
{
    const struct ctl_import_found *found = &job->found[e->index];
    unsigned made = ctl_import_changes(job, e->index);
    struct password_hash h;
    if (e->password != NULL || (found->is_user && (e->named || (found->changes & CHANGES_OF_USER) != 0))) {
        tally_count(&out->users, made & CHANGE_USER_NEW, made & CHANGES_OF_USER,
                    found->changes & CHANGES_OF_USER & ~(unsigned)CHANGE_HASH);
    }
    if (e->n_targets > 0 && (found->is_alias || (made & CHANGE_ALIAS_NEW) != 0)) {
        tally_count(&out->aliases, made & CHANGE_ALIAS_NEW, made & CHANGE_TARGETS, found->changes & CHANGE_TARGETS);
    }
    out->weak += (made & (CHANGE_USER_NEW | CHANGE_PASSWORD | CHANGE_HASH)) != 0 && !e->clear &&
                 hash_parse(slice_str(e->password), NULL, &h) == OK && h.weak;
}

static struct summary summary_make(const struct ctl_import *job)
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

static void summary_print(struct ctl *c, const struct ctl_import *job, bool written)
{
    const struct summary s = summary_make(job);
    ctl_out_object(c);
    CTL_FIELDS(c, {CTL_TEXT("format", import_format_name(job->set.options.format))}, {CTL_BOOL("written", written)},
               {CTL_NUMBER("domains_added", s.domains)}, {CTL_NUMBER("users_added", s.users.added)},
               {CTL_NUMBER("users_updated", s.users.updated)}, {CTL_NUMBER("users_differing", s.users.differing)},
               {CTL_NUMBER("users_unchanged", s.users.unchanged)}, {CTL_NUMBER("aliases_added", s.aliases.added)},
               {CTL_NUMBER("aliases_updated", s.aliases.updated)},
               {CTL_NUMBER("aliases_differing", s.aliases.differing)},
               {CTL_NUMBER("aliases_unchanged", s.aliases.unchanged)}, {CTL_NUMBER("weak_hashes", s.weak)},
               {CTL_NUMBER("addresses_left_out", s.left_out)});
    if (ctl_out_form(c) == CTL_JSON) {
        messages_list(c, &job->set, "problems", true);
        messages_list(c, &job->set, "notes", false);
    }
    ctl_out_end(c);
}

/* --- the command --- */

/* False: the reason was printed. */
static bool file_take(const struct request *r, struct import_set *set)
{
    SCOPED_BUF(file, IMPORT_FILE_BYTES_MAX);
    SCOPED_BUF(why, LINE_BYTES_MAX);
    enum err e = ctl_file_read(r->path, &file, &why);
    if (e == OK) {
        e = import_read(set, &file);
    }
    if (e == ERR_LIMIT) {
        ctl_fail_why(CTL_IMPORT_VERB, slice_str("the file has more than 1 GiB: split it"), e);
    } else if (e != OK) {
        ctl_fail_why(CTL_IMPORT_VERB, slice_trim(buf_slice(&why)), e);
    }
    return e == OK;
}

static enum err plan_tell(struct ctl *c, const struct request *r, struct ctl_import *job)
{
    enum err planned = OK;
    if (!job->set.unreadable) {
        planned = ctl_import_plan(c, job);
    }
    import_messages_sort(&job->set);
    if (ctl_out_form(c) != CTL_JSON || planned != OK) {
        TRY(ctl_file_messages_print(r->path, &job->set));
    }
    return planned;
}

static int import_refuse(struct ctl *c, const struct request *r, const struct ctl_import *job)
{
    if (ctl_out_form(c) == CTL_JSON || (r->dry_run && !job->set.unreadable)) {
        summary_print(c, job, false);
    }
    fprintf(stderr, "pillarbox ctl: " CTL_IMPORT_VERB ": nothing was written; problems: %zu%s\n", job->set.n_bad,
            job->set.unreadable ? "" : " (--skip-bad imports the other addresses)");
    return 1;
}

static int import_do(struct ctl *c, const struct request *r, struct ctl_import *job)
{
    enum err e = plan_tell(c, r, job);
    if (e != OK) {
        return ctl_fail(CTL_IMPORT_VERB ": nothing was written", "", e);
    }
    if (job->set.unreadable || (job->set.n_bad > 0 && !r->skip_bad)) {
        return import_refuse(c, r, job);
    }
    if (!r->dry_run) {
        e = ctl_import_apply(c, job);
    }
    if (e != OK) {
        fprintf(stderr,
                "pillarbox ctl: " CTL_IMPORT_VERB ": stopped at about %zu %s: %s; the same command adds the rest\n",
                job->progress.done, job->progress.what, err_text(e));
        return 1;
    }
    summary_print(c, job, !r->dry_run);
    return 0;
}

static void job_fini(struct ctl_import *job)
{
    import_set_fini(&job->set);
}

static int account_import_run(struct ctl *c, int argc, char **argv)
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
    SCOPED(job_fini) struct ctl_import job = {.update = update, .create_domains = create_domains};
    import_set_init(&job.set, &options);
    if (!file_take(&r, &job.set)) {
        return 1;
    }
    return import_do(c, &r, &job);
}

CTL_CMD(account_import) = {
    .name = CTL_IMPORT_VERB,
    .args = "FILE [--dry-run] [--update] [--create-domains] [--skip-bad] [--format NAME] [--encoding NAME] "
            "[--columns NAMES] [--domain DOMAIN] [--scheme NAME] [--quota-unit UNIT] [--json]",
    .help = "add the users and aliases of a CSV, TSV, JSON lines, passwd, virtual or aliases file (-: stdin)",
    .run = account_import_run,
};
