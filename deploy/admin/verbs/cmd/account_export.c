#include "deploy/admin/account_files/export.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/list.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/users/senders.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/users/vacation.h"
#include "deploy/admin/verbs/logins/login_names.h"
#include "deploy/admin/verbs/accounts/walk.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "proto/base/scope.h"

#define LINE_BYTES_MAX (1024 * 1024)

static enum err format_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    enum import_format format;
    if (import_format_find(text, &format) != OK || format == IMPORT_ALIASES) {
        return verb_misuse(v, p->name, "it is one of %s", p->choices);
    }
    *out = format;
    return OK;
}

static const struct verb_param params[] = {
    {"file", PARAM_OUTPUT, PARAM_POSITION, "where it goes", .otherwise = "-"},
    {"format", PARAM_CHOICE, PARAM_OPTION, "otherwise by the file's name, or csv",
     .choices = "csv|tsv|jsonl|passwd|virtual", .check = format_check},
    {"domain", PARAM_DOMAIN, PARAM_OPTION | PARAM_IS_SUBJECT | PARAM_STRICT, "only its users and aliases"},
    {NULL},
};

struct export_job {
    enum import_format format;
    const char *domain; /* "": all */
    struct buf line;
    size_t n_unfit, n_aliases_left;
    bool any_senders; /* some user of the cluster has lists of senders */
    bool any_logins;  /* or login names */
    bool any_vacation;
    struct verb_progress progress;
};

static void export_fini(struct export_job *x)
{
    buf_fini(&x->line);
}

/* --- lines --- */

static struct export_layout layout_of(const struct export_job *x)
{
    return (struct export_layout){x->format, x->any_logins};
}

/* made: what came of formatting the line. */
static enum err line_put(struct verb *v, struct export_job *x, const char *address, enum err made)
{
    if (made == ERR_UNSUPPORTED) {
        x->n_unfit++;
        verb_warn(v, "%s is left out: this format cannot hold it or a target", verb_safe(&v->arena, address));
    } else {
        TRY(made);
        TRY(verb_write(v, buf_slice(&x->line)));
    }
    buf_reset(&x->line);
    return OK;
}

/* One is enough, so ERR_EXISTS ends the walk. */
static enum err any_visit(struct verb *v, const Pb__Setting *setting, void *user)
{
    (void)v;
    (void)setting;
    (void)user;
    return ERR_EXISTS;
}

static enum err settings_look_for(struct verb *v, Pb__SettingKind kind, bool *out_any)
{
    enum err e = verb_setting_list(v, kind, any_visit, NULL);
    *out_any = e == ERR_EXISTS;
    if (e == ERR_EXISTS || e == ERR_UNSUPPORTED) { /* an older node has no settings */
        return OK;
    }
    return e;
}

static const char *password_of(const struct verb_user *u)
{
    if (u->password_off) {
        return IMPORT_PASSWORD_OFF;
    }
    return u->hash[0] != '\0' ? u->hash : IMPORT_NO_PASSWORD;
}

static enum err user_write(struct verb *v, const struct verb_user *u, struct export_job *x)
{
    struct verb_senders lists = {.blocked.n = 0};
    struct verb_texts names = {.n = 0};
    if (x->any_logins) {
        TRY(verb_login_names_get(v, u->name, &names));
    }
    if (x->any_senders && x->format == IMPORT_JSON) {
        TRY(verb_senders_get(v, u->name, &lists));
    }
    const Pb__Vacation *vacation = NULL;
    if (x->any_vacation && x->format == IMPORT_JSON) {
        TRY(verb_vacation_get(v, u->name, &vacation));
    }
    const struct import_entry e = {.address = u->name,
                                   .vacation = vacation,
                                   .blocked = {lists.blocked.list, lists.blocked.n},
                                   .allowed = {lists.allowed.list, lists.allowed.n},
                                   .login_names = {names.list, names.n},
                                   .password = password_of(u),
                                   .quota_bytes.value = u->quota.bytes,
                                   .quota_messages.value = u->quota.messages,
                                   .disabled.value = u->disabled};
    verb_progress_add(&x->progress, 1);
    return line_put(v, x, e.address, export_user(layout_of(x), &e, &x->line));
}

/* Each user gets an arena, since a page of long lists would fill the walk's. */
static enum err user_put(struct verb *v, const struct verb_user *u, void *user)
{
    VERB_OWN_ARENA(v);
    return user_write(v, u, user);
}

static enum err alias_put(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    struct export_job *x = user;
    const struct import_entry e = {.address = item->name, .targets = item->targets, .n_targets = item->n_targets};
    if (e.n_targets == 1 && slice_ieq_str(slice_str(e.targets[0]), e.address)) { /* it changes nothing */
        return OK;
    }
    if (!export_has_aliases(x->format)) {
        x->n_aliases_left++;
        return OK;
    }
    return line_put(v, x, e.address, export_alias(layout_of(x), &e, &x->line));
}

static enum err export_write(struct verb *v, struct export_job *x)
{
    const char *stored;
    if (x->domain[0] != '\0') {
        TRY(verb_domain_find(v, x->domain, &stored));
    }
    TRY(verb_output_open(v, "file", export_has_users(x->format)));
    TRY(verb_audit_access(v, x->domain[0] != '\0' ? x->domain : "*",
                          arena_printf(&v->arena, "format=%s", import_format_name(x->format))));
    if (export_has_users(x->format)) {
        TRY(settings_look_for(v, PB__SETTING_KIND__SETTING_SENDERS, &x->any_senders));
        TRY(settings_look_for(v, PB__SETTING_KIND__SETTING_LOGIN_NAMES, &x->any_logins));
        TRY(settings_look_for(v, PB__SETTING_KIND__SETTING_VACATION, &x->any_vacation));
    }
    TRY(line_put(v, x, "", export_head(layout_of(x), &x->line)));
    if (export_has_users(x->format)) {
        TRY(verb_users_walk(v, x->domain, user_put, x));
    }
    TRY(verb_list_visit(v, PB__READ_DIRECTORY_LIST__WHAT__ALIASES, x->domain, alias_put, x));
    return verb_output_close(v);
}

/* --- the verb --- */

/* By the option, else by the file's name: users.tsv, /etc/postfix/virtual. Else CSV. */
static enum import_format format_choose(const struct verb *v)
{
    const char *file = verb_text(v, "file");
    const char *name = file + strlen(file);
    enum import_format format;
    if (verb_given(v, "format")) {
        return (enum import_format)verb_number(v, "format");
    }
    while (name > file && name[-1] != '.' && name[-1] != '/') {
        name--;
    }
    if (import_format_find(name, &format) != OK || format == IMPORT_ALIASES) {
        return IMPORT_CSV;
    }
    return format;
}

static enum err account_export_run(struct verb *v)
{
    const char *file = verb_text(v, "file");
    const char *stored;
    SCOPED(export_fini)
    struct export_job x = {.format = format_choose(v), .domain = verb_text_or(v, "domain", "")};
    buf_init(&x.line, LINE_BYTES_MAX);
    if (strchr(file, '.') != NULL && strchr(file, '/') == NULL && verb_domain_find(v, file, &stored) == OK) {
        return verb_refuse(v, "file", "%s is a domain: say --domain %s, or ./%s for a file of that name", file, file,
                           file);
    }
    x.progress = verb_progress_begin(v, "users written", 0);
    enum err e = export_write(v, &x);
    verb_progress_end(&x.progress);
    TRY(e);
    if (x.n_aliases_left > 0) {
        verb_warn(v, "aliases are not in a passwd-file; --format virtual writes these %zu", x.n_aliases_left);
    }
    if (x.any_senders && x.format != IMPORT_JSON) {
        verb_warn(v, "users' lists of senders are written only by --format jsonl");
    }
    if (x.any_vacation && x.format != IMPORT_JSON) {
        verb_warn(v, "users' vacation replies are written only by --format jsonl");
    }
    if (x.n_unfit > 0) {
        return verb_fail_quietly(v, ERR_INVAL);
    }
    return OK;
}

VERB(account_export) = {
    .name = "account export",
    .group = GROUP_MOVING_IN,
    .help = "write users with their password hashes, and aliases, as `account import` reads them",
    .params = params,
    .missing = VERB_NO_SUCH_DOMAIN,
    .run = account_export_run,
};
