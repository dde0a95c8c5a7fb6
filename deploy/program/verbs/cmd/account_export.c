#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/list.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/parallel.h"
#include "deploy/program/verbs/directory/senders.h"
#include "deploy/program/verbs/directory/setting.h"
#include "deploy/program/verbs/users/walk.h"
#include "deploy/program/import/export.h"
#include "proto/base/scope.h"
#include "deploy/program/ctl/ctl_text.h"

#define LINE_BYTES_MAX (1024 * 1024)

struct export_job {
    enum import_format format;
    const char *domain;   /* "": all */
    const char *path;     /* "-": stdout */
    char draft[PATH_MAX]; /* the file that becomes `path` when it is whole; "": none */
    FILE *file;
    bool to_terminal;
    int error; /* errno of the file */
    struct buf line;
    size_t n_unfit, n_aliases_left;
    bool any_senders; /* some user of the cluster has lists of senders */
    struct verb_progress progress;
};

/* --- the file --- */

static enum err output_fail(struct export_job *x)
{
    x->error = errno;
    return ERR_IO;
}

/* A link, a pipe or a device is written in place. Anything else is replaced only by a whole export. */
static int output_descriptor(struct export_job *x)
{
    struct stat st;
    if (strcmp(x->path, "-") == 0) {
        return dup(STDOUT_FILENO);
    }
    if (lstat(x->path, &st) == 0 && !S_ISREG(st.st_mode)) {
        return open(x->path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    }
    snprintf(x->draft, sizeof(x->draft), "%s.XXXXXX", x->path);
    int fd = mkostemp(x->draft, O_CLOEXEC);
    if (fd < 0) {
        x->draft[0] = '\0';
    }
    return fd;
}

/* Also a file that the shell has made for stdout becomes its owner's alone. */
static enum err output_open(struct export_job *x)
{
    struct stat st;
    int fd = output_descriptor(x);
    if (fd < 0) {
        return output_fail(x);
    }
    x->file = fdopen(fd, "w");
    if (x->file == NULL || fstat(fd, &st) != 0) {
        return output_fail(x);
    }
    x->to_terminal = isatty(fd);
    if (S_ISREG(st.st_mode) && (st.st_mode & 077) != 0 && export_has_users(x->format) &&
        fchmod(fd, st.st_mode & 0700) != 0) {
        fprintf(stderr, "pillarbox ctl: account export: others may read the output, and its mode cannot be changed\n");
    }
    return OK;
}

static enum err output_finish(struct export_job *x)
{
    if (fflush(x->file) != 0 ||
        (x->draft[0] != '\0' && (fsync(fileno(x->file)) != 0 || rename(x->draft, x->path) != 0))) {
        return output_fail(x);
    }
    x->draft[0] = '\0';
    return OK;
}

static void export_fini(struct export_job *x)
{
    if (x->file != NULL) {
        fclose(x->file);
    }
    if (x->draft[0] != '\0') {
        unlink(x->draft);
    }
    buf_fini(&x->line);
}

/* --- lines --- */

/* made: what came of formatting the line. */
static enum err line_put(struct export_job *x, const char *address, enum err made)
{
    if (made == ERR_UNSUPPORTED) {
        x->n_unfit++;
        TRY(ctl_text_append(&x->line, address));
        fprintf(stderr, "pillarbox ctl: account export: %.*s is left out: this format cannot hold it or a target\n",
                (int)x->line.len, (const char *)buf_slice(&x->line).p);
        buf_reset(&x->line);
        return OK;
    }
    TRY(made);
    if (x->to_terminal) {
        ctl_text_lines(x->file, buf_slice(&x->line));
    } else if (x->line.len > 0 && fwrite(buf_slice(&x->line).p, x->line.len, 1, x->file) != 1) {
        return output_fail(x);
    }
    buf_reset(&x->line);
    return OK;
}

/* One is enough, so ERR_EXISTS ends the walk. */
static enum err senders_visit(struct verb *v, const Pb__Setting *setting, void *user)
{
    (void)v;
    (void)setting;
    (void)user;
    return ERR_EXISTS;
}

static enum err senders_look_for(struct verb *v, struct export_job *x)
{
    enum err e = verb_setting_list(v, PB__SETTING_KIND__SETTING_SENDERS, senders_visit, NULL);
    x->any_senders = e == ERR_EXISTS;
    if (e == ERR_EXISTS || e == ERR_UNSUPPORTED) { /* an older node has no settings */
        return OK;
    }
    return e;
}

static enum err user_write(struct verb *v, const struct verb_user *u, struct export_job *x)
{
    struct verb_senders lists = {.blocked.n = 0};
    if (x->any_senders && x->format == IMPORT_JSON) {
        TRY(verb_senders_get(v, u->name, &lists));
    }
    const struct import_entry e = {.address = u->name,
                                   .blocked = {lists.blocked.list, lists.blocked.n},
                                   .allowed = {lists.allowed.list, lists.allowed.n},
                                   .password = u->hash[0] != '\0' ? u->hash : IMPORT_NO_PASSWORD,
                                   .quota_bytes.value = u->quota.bytes,
                                   .quota_messages.value = u->quota.messages,
                                   .disabled.value = u->disabled};
    if (!x->to_terminal) { /* there the lines are their own progress */
        verb_progress_add(&x->progress, 1);
    }
    return line_put(x, e.address, export_user(x->format, &e, &x->line));
}

/* Each user gets an arena, since a page of long lists would fill the walk's. */
static enum err user_put(struct verb *v, const struct verb_user *u, void *user)
{
    struct arena walks = v->arena;
    arena_init(&v->arena, walks.limit_bytes);
    enum err e = user_write(v, u, user);
    arena_fini(&v->arena);
    v->arena = walks;
    return e;
}

static enum err alias_put(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    struct export_job *x = user;
    const struct import_entry e = {.address = item->name, .targets = item->targets, .n_targets = item->n_targets};
    (void)v;
    if (e.n_targets == 1 && slice_ieq_str(slice_str(e.targets[0]), e.address)) { /* it changes nothing */
        return OK;
    }
    if (!export_has_aliases(x->format)) {
        x->n_aliases_left++;
        return OK;
    }
    return line_put(x, e.address, export_alias(x->format, &e, &x->line));
}

static enum err export_write(struct verb *v, struct export_job *x)
{
    const char *stored;
    if (x->domain[0] != '\0') {
        TRY(verb_domain_find(v, x->domain, &stored));
    }
    TRY(output_open(x));
    TRY(verb_audit_access(v, x->domain[0] != '\0' ? x->domain : "*",
                          arena_printf(&v->arena, "format=%s", import_format_name(x->format))));
    TRY(line_put(x, "", export_head(x->format, &x->line)));
    if (export_has_users(x->format)) {
        TRY(senders_look_for(v, x));
        TRY(verb_users_walk(v, x->domain, user_put, x));
    }
    TRY(verb_list_visit(v, PB__READ_DIRECTORY_LIST__WHAT__ALIASES, x->domain, alias_put, x));
    return output_finish(x);
}

/* --- the command --- */

/* By the option, else by the file's name: users.tsv, /etc/postfix/virtual. Else CSV. */
static bool format_choose(const char *option, const char *path, enum import_format *out)
{
    const char *name = path + strlen(path);
    while (name > path && name[-1] != '.' && name[-1] != '/') {
        name--;
    }
    if (option != NULL) {
        return import_format_find(option, out) == OK && *out != IMPORT_ALIASES;
    }
    if (import_format_find(name, out) != OK || *out == IMPORT_ALIASES) {
        *out = IMPORT_CSV;
    }
    return true;
}

static int export_tell(const struct export_job *x, enum err e)
{
    if (x->error != 0) {
        if (x->error != EPIPE) {
            fprintf(stderr, "pillarbox ctl: account export: %s: %s\n", x->path, strerror(x->error));
        }
        return 1;
    }
    if (e != OK) {
        return old_missing("account export", x->domain, e, VERB_NO_SUCH_DOMAIN);
    }
    if (x->n_aliases_left > 0) {
        fprintf(stderr,
                "pillarbox ctl: account export: aliases are not in a passwd-file; --format virtual writes these %zu\n",
                x->n_aliases_left);
    }
    if (x->any_senders && x->format != IMPORT_JSON) {
        fprintf(stderr, "pillarbox ctl: account export: users' lists of senders are written only by --format jsonl\n");
    }
    return x->n_unfit > 0;
}

static int account_export_run(struct verb *v, int argc, char **argv)
{
    SCOPED(export_fini) struct export_job x = {.path = "-", .domain = ""};
    const char *format = ctl_option(&argc, argv, "--format");
    const char *domain = ctl_option(&argc, argv, "--domain");
    buf_init(&x.line, LINE_BYTES_MAX);
    if (argc == 1) {
        x.path = argv[0];
    }
    if (domain != NULL) {
        x.domain = domain;
    }
    if (argc > 1 || !format_choose(format, x.path, &x.format) ||
        (domain != NULL && !old_domain_check("account export", domain))) {
        return CTL_USAGE;
    }
    if (strchr(x.path, '.') != NULL && strchr(x.path, '/') == NULL && verb_domain_find(v, x.path, &domain) == OK) {
        fprintf(stderr,
                "pillarbox ctl: account export: %s is a domain: say --domain %s, or ./%s for a file of that name\n",
                x.path, x.path, x.path);
        return CTL_USAGE;
    }
    x.progress = verb_progress_begin(v, "users written", 0);
    enum err e = export_write(v, &x);
    verb_progress_end(&x.progress);
    return export_tell(&x, e);
}

VERB(account_export) = {
    .name = "account export",
    .old_args = "[FILE] [--format csv|tsv|jsonl|passwd|virtual] [--domain DOMAIN]",
    .help = "write users with their password hashes, and aliases, as `account import` reads them",
    .old_run = account_export_run,
};
