#include "deploy/admin/account_files/export.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/list.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/accounts/walk.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/import/rules.h"
#include "deploy/admin/verbs/users/properties.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define LINE_BYTES_MAX (8 * 1024 * 1024) /* enough for the largest list */

static enum err format_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    enum import_format format;
    if (import_format_find(text, &format) != OK || format == IMPORT_ALIASES) {
        return verb_misuse(v, p->name, "the format must be one of %s", p->choices);
    }
    *out = format;
    return OK;
}

static const struct verb_param account_export_params[] = {
    {"file", PARAM_OUTPUT, PARAM_POSITION, "File to write, or - for standard output.", .otherwise = "-"},
    {"format", PARAM_CHOICE, PARAM_OPTION,
     "Format of the exported file. By default, the format is chosen from the file's name or extension, with `csv` as "
     "the fallback.",
     .choices = "csv|tsv|jsonl|passwd|virtual", .check = format_check},
    {"domain", PARAM_DOMAIN, PARAM_OPTION | PARAM_IS_SUBJECT | PARAM_STRICT,
     "Export only the users and aliases of this domain."},
    {NULL},
};

struct export_job {
    enum import_format format;
    const char *domain; /* "": all */
    struct buf line;
    size_t n_unfit, n_aliases_left;
    unsigned settings; /* the properties that some user of the cluster has in a setting */
    json_t *rules;     /* The result of verb_import_rules_read. A domain is removed from it when its line is written. */
    bool has_rules;
    struct verb_progress progress;
};

static void export_fini(struct export_job *x)
{
    buf_fini(&x->line);
    json_decref(x->rules);
}

/* --- lines --- */

static struct export_layout layout_of(const struct export_job *x)
{
    return (struct export_layout){x->format, x->settings, x->has_rules};
}

/* `made` is the result of formatting the entry's line. */
static enum err line_put(struct verb *v, struct export_job *x, const struct import_entry *e, enum err made)
{
    if (made == ERR_UNSUPPORTED && e->rules != NULL && mail_address_is_whole_domain(e->address)) {
        x->n_unfit++;
        verb_warn(v,
                  "the users of %s are exported without the rules of their domain, because the chosen file format "
                  "cannot represent these rules; use --format jsonl",
                  verb_safe(&v->arena, e->address + 1));
    } else if (made == ERR_UNSUPPORTED && e->rules != NULL) {
        x->n_unfit++;
        verb_warn(v,
                  "%s is left out of the export, because the chosen file format cannot represent this user with the "
                  "user's rules, such as access restrictions; use --format jsonl",
                  verb_safe(&v->arena, e->address));
    } else if (made == ERR_UNSUPPORTED) {
        x->n_unfit++;
        verb_warn(v,
                  "%s is left out of the export, because the chosen file format cannot represent the address or one of "
                  "its targets",
                  verb_safe(&v->arena, e->address));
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

static enum err settings_look_for(struct verb *v, struct export_job *x)
{
    PROPERTY_FOREACH (p, PROPERTIES_ALL & ~PROPERTIES_IN_ACCOUNT) {
        enum err e = verb_setting_list(v, p->setting, any_visit, NULL);
        if (e == ERR_EXISTS) {
            x->settings |= PROPERTY_BIT(p->id);
        } else if (e != ERR_UNSUPPORTED) { /* an older node has no settings */
            TRY(e);
        }
    }
    return OK;
}

static const char *password_of(const struct verb_user *u)
{
    if (u->password_off) {
        return IMPORT_PASSWORD_OFF;
    }
    return u->hash[0] != '\0' ? u->hash : IMPORT_NO_PASSWORD;
}

/* Sets the rules of a user's entry. Before the first user of a domain, it writes the line with the domain's rules. */
static enum err rules_put(struct verb *v, struct export_job *x, struct import_entry *io)
{
    const char *address;
    TRY(import_address_fold(&v->arena, slice_str(io->address), &address));
    const char *whole = mail_address_domain(address) - 1;
    if (json_object_get(x->rules, whole) != NULL) {
        const struct import_entry domain = {.address = mail_address_domain(io->address) - 1,
                                            .rules = import_rules_text(&v->arena, json_object_get(x->rules, whole))};
        TRY_ALLOC(domain.rules);
        json_object_del(x->rules, whole);
        TRY(line_put(v, x, &domain, export_domain(layout_of(x), &domain, &x->line)));
    }
    if (json_object_get(x->rules, address) != NULL) {
        io->rules = import_rules_text(&v->arena, json_object_get(x->rules, address));
        TRY_ALLOC(io->rules);
    }
    return OK;
}

/* A second factor is not exported, because its secret is not a hash: whoever reads the file could compute the codes. */
static enum err second_factor_warn(struct verb *v, const Pb__Setting *setting, void *user)
{
    const char *domain = user;
    if (setting->totp->secret.len > 0 &&
        (domain[0] == '\0' || strcmp(mail_address_domain(setting->name), domain) == 0)) {
        verb_warn(v, "the second factor of %s is not exported, so this user must set it up again after an import",
                  verb_safe(&v->arena, setting->name));
    }
    return OK;
}

/* `domain` is spelled as it is stored, or is "" for all domains. */
static enum err restrictions_read(struct verb *v, struct export_job *x, const char *domain)
{
    VERB_OWN_ARENA(v);
    x->rules = json_object();
    TRY_ALLOC(x->rules);
    TRY(verb_import_rules_read(v, domain, x->rules));
    x->has_rules = json_object_size(x->rules) > 0;
    const enum err e =
        verb_setting_list(v, PB__SETTING_KIND__SETTING_TOTP, second_factor_warn, (void *)(uintptr_t)domain);
    if (e != ERR_UNSUPPORTED) { /* An older node has no settings. */
        TRY(e);
    }
    return OK;
}

/* Each user gets an arena, since a page of long lists would fill the walk's. */
static enum err user_put(struct verb *v, const struct verb_user *u, void *user)
{
    struct export_job *x = user;
    struct import_entry e = {.address = u->name, .password = password_of(u)};
    VERB_OWN_ARENA(v);
    memcpy(e.values, u->values, sizeof(e.values));
    TRY(verb_properties_read(v, u->name, x->settings & export_properties(x->format), e.values));
    if (x->has_rules) {
        TRY(rules_put(v, x, &e));
    }
    verb_progress_add(&x->progress, 1);
    return line_put(v, x, &e, export_user(layout_of(x), &e, &x->line));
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
    return line_put(v, x, &e, export_alias(layout_of(x), &e, &x->line));
}

static enum err export_write(struct verb *v, struct export_job *x)
{
    const char *stored = "";
    if (x->domain[0] != '\0') {
        TRY(verb_domain_find(v, x->domain, &stored));
    }
    TRY(verb_output_open(v, "file", export_has_users(x->format)));
    TRY(verb_audit_access(v, x->domain[0] != '\0' ? x->domain : "*",
                          arena_printf(&v->arena, "format=%s", import_format_name(x->format))));
    if (export_has_users(x->format)) {
        TRY(restrictions_read(v, x, stored));
        TRY(settings_look_for(v, x));
    }
    TRY(line_put(v, x, &(struct import_entry){.address = ""}, export_head(layout_of(x), &x->line)));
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

static void left_out_warn(struct verb *v, unsigned left_out)
{
    if ((left_out & PROPERTIES_SENDERS) != 0) {
        verb_warn(v,
                  "users' lists of senders (blocked and allowed) were not exported; only --format jsonl includes them");
    }
    if ((left_out & PROPERTY_BIT(PROPERTY_VACATION)) != 0) {
        verb_warn(v, "users' vacation replies were not exported; only --format jsonl includes them");
    }
    PROPERTY_FOREACH (p, left_out & ~PROPERTIES_MERGED) {
        verb_warn(v,
                  "the passwd-file format cannot hold the user property %s, so it was not exported; use --format csv, "
                  "tsv or jsonl to export it",
                  p->name);
    }
}

static enum err account_export_run(struct verb *v)
{
    const char *file = verb_text(v, "file");
    const char *stored;
    SCOPED(export_fini)
    struct export_job x = {.format = format_choose(v), .domain = verb_text_or(v, "domain", "")};
    buf_init(&x.line, LINE_BYTES_MAX);
    if (strchr(file, '.') != NULL && strchr(file, '/') == NULL && verb_domain_find(v, file, &stored) == OK) {
        return verb_refuse(v, "file",
                           "%s is a domain; use --domain %s to export it, or ./%s to write a file of that name", file,
                           file, file);
    }
    x.progress = verb_progress_begin(v, "users written", 0);
    enum err e = export_write(v, &x);
    verb_progress_end(&x.progress);
    TRY(e);
    if (x.n_aliases_left > 0) {
        verb_warn(v,
                  "the passwd-file format cannot hold aliases, so %zu aliases were not exported; use --format virtual "
                  "to export them",
                  x.n_aliases_left);
    }
    left_out_warn(v, x.settings & ~export_properties(x.format));
    if (x.n_unfit > 0) {
        return verb_fail_quietly(v, ERR_INVAL);
    }
    return OK;
}

VERB(account_export) = {
    .name = "account export",
    .group = GROUP_MOVING_IN,
    .help = "export users, with their password hashes, and aliases in a format that `account import` can read",
    .params = account_export_params,
    .missing = VERB_NO_SUCH_DOMAIN,
    .run = account_export_run,
};
