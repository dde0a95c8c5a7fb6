/* Which domains of a file are ours, which may be made, and which have remote users. */
#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/import/import.h"

#include "deploy/admin/verbs/directory/list.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/directory/source.h"
#include "deploy/admin/verbs/accounts/walk.h"
#include "deploy/admin/account_files/typo.h"

#define MODELS_MAX 2000
#define FEW_ENTRIES 2
#define CUSTOMER_DOMAINS_MAX 10000

/* The domains of which another one may be a misspelling: ours, and those that the file has often. */
struct models {
    struct arena *arena;
    const char *names[MODELS_MAX];
    size_t n;
};

static enum err model_add(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    struct models *m = user;
    (void)v;
    if (m->n == MODELS_MAX) {
        return OK;
    }
    m->names[m->n] = arena_strdup(m->arena, item->name);
    if (m->names[m->n++] == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err models_find(struct verb *v, struct verb_import *job, struct models *m)
{
    for (size_t i = 0; i < job->set.n_domains && m->n < MODELS_MAX; i++) {
        if (job->domains[i].n_wanted > FEW_ENTRIES) {
            m->names[m->n++] = import_domain_at(&job->set, i)->name;
        }
    }
    return verb_list_visit(v, PB__READ_DIRECTORY_LIST__WHAT__DOMAINS, "", model_add, m);
}

/* NULL: it is like none of them. */
static const char *model_for(const struct models *m, const char *domain)
{
    for (size_t i = 0; i < m->n; i++) {
        if (import_is_typo(domain, m->names[i])) {
            return m->names[i];
        }
    }
    return NULL;
}

static enum err missing_decide(struct verb_import *job, const struct models *m, const struct import_domain *d)
{
    struct verb_import_domain *ours = &job->domains[d->index];
    const char *model = NULL;
    if (ours->n_wanted <= FEW_ENTRIES) {
        model = model_for(m, d->name);
    }
    if (model != NULL) {
        return import_bad(
            &job->set, d->line,
            CODED("import.misspelt_domain domain model",
                  "the domain '%s' is not hosted here, and looks like a misspelling of '%s'; if it is correct, "
                  "add it with `pillarbox ctl domain add`"),
            d->name, model);
    }
    if (!job->create_domains) {
        return import_bad(
            &job->set, d->line,
            CODED("import.unknown_domain domain addresses",
                  "the domain '%s' is not hosted here (addresses in the file: %zu); use --create-domains to add it"),
            d->name, ours->n_wanted);
    }
    ours->create = true;
    return import_note(
        &job->set, d->line,
        CODED("import.new_domain domain addresses", "the domain '%s' is new (addresses in the file: %zu)"), d->name,
        ours->n_wanted);
}

/* A run that was ended between a domain and its keys leaves what `domain add --no-dkim` makes on purpose. */
static enum err keys_check(struct verb *v, struct verb_import *job, const struct import_domain *d)
{
    Pb__Setting *keys = NULL;
    enum err e = verb_setting_get(v, PB__SETTING_KIND__SETTING_DKIM, job->domains[d->index].stored, &keys);
    if (e == ERR_UNSUPPORTED || keys != NULL) {
        return OK;
    }
    TRY(e);
    return import_note(&job->set, d->line,
                       CODED("import.no_dkim domain",
                             "the domain '%s' has no DKIM keys; create them with `pillarbox ctl dkim rotate`"),
                       d->name);
}

/* An export has aliases and former staff in domains that the office has not brought along. They are left out. */
static bool is_optional_domain(const struct verb_import *job, const struct import_domain *d)
{
    return job->set.options.staff && !job->create_domains && job->domains[d->index].n_optional == d->n_entries;
}

static enum err optional_entries_leave_out(struct verb_import *job)
{
    for (size_t i = 0; i < job->set.n_entries; i++) {
        struct import_entry *e = import_entry_at(&job->set, i);
        if (job->domains[e->domain->index].stored == NULL && is_optional_domain(job, e->domain)) {
            e->bad = true;
            TRY(import_note(
                &job->set, e->line,
                CODED("import.foreign_left_out address", "%s is left out, because its domain is not one of yours"),
                e->address));
        }
    }
    return OK;
}

static enum err domain_look_up(struct verb *v, struct verb_import *job, const struct import_domain *d)
{
    struct verb_import_domain *ours = &job->domains[d->index];
    const char *stored;
    bool own;
    arena_reset(&v->arena);
    TRY(verb_in_scope(v, d->name, &own));
    if (!own) {
        ours->foreign = true;
        if (is_optional_domain(job, d)) {
            return OK;
        }
        return import_go_on(import_bad(
            &job->set, d->line, CODED("import.foreign_domain domain", "the domain '%s' is not one of yours"), d->name));
    }
    enum err e = verb_domain_find(v, d->name, &stored);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    ours->stored = arena_strdup(&job->set.arena, stored);
    TRY_ALLOC(ours->stored);
    if (job->create_domains) {
        TRY(keys_check(v, job, d));
    }
    return verb_quota_default(v, ours->stored, &ours->quota);
}

enum err verb_import_plan_domains(struct verb *v, struct verb_import *job)
{
    struct models models = {.arena = &job->set.arena};
    for (size_t i = 0; i < job->set.n_entries; i++) {
        const struct import_entry *e = import_entry_at(&job->set, i);
        job->domains[e->domain->index].n_wanted +=
            !e->bad && !verb_import_is_only_inactive(e) && (e->named || e->password != NULL || e->n_targets > 0);
        job->domains[e->domain->index].n_optional +=
            (e->only_alias && !e->named && e->password == NULL) || verb_import_is_only_inactive(e);
    }
    if (!verb_is_scoped(v)) {
        TRY(models_find(v, job, &models));
    } else if (job->set.n_domains > CUSTOMER_DOMAINS_MAX) {
        return ERR_LIMIT;
    }
    for (size_t i = 0; i < job->set.n_domains; i++) {
        const struct import_domain *d = import_domain_at(&job->set, i);
        TRY(domain_look_up(v, job, d));
        if (job->domains[i].stored == NULL && !job->domains[i].foreign && job->domains[i].n_wanted > 0 &&
            !is_optional_domain(job, d)) {
            TRY(import_go_on(missing_decide(job, &models, d)));
        }
    }
    return optional_entries_leave_out(job);
}

/* --- domains that are moving in --- */

static enum err remote_user_visit(struct verb *v, const struct verb_user *u, void *user)
{
    struct verb_import_domain *d = user;
    (void)v;
    d->has_remote = d->has_remote || u->needed_source[0] != '\0';
    return OK;
}

static enum err local_user_note(struct verb *v, struct verb_import *job, const struct import_entry *e)
{
    struct verb_import_domain *d = &job->domains[e->domain->index];
    if ((verb_import_changes(job, e->index) & CHANGE_USER_NEW) == 0 || !verb_import_may_get_source(job, e) ||
        d->stored == NULL) {
        return OK;
    }
    if (!d->walked) {
        d->walked = true;
        TRY(verb_users_walk(v, d->stored, remote_user_visit, d));
    }
    if (!d->has_remote) {
        return OK;
    }
    return import_note(
        &job->set, e->line,
        CODED("import.local address",
              "%s is added as a local user, although other users of its domain are still on the old server; "
              "without --source, this user's mail is not moved from the old server"),
        e->address);
}

enum err verb_import_local_note(struct verb *v, struct verb_import *job)
{
    bool any_source = false;
    if (job->source != NULL || verb_is_scoped(v)) { /* a customer cannot give a source */
        return OK;
    }
    TRY(verb_sources_exist(v, &any_source));
    for (size_t i = 0; i < job->set.n_entries && any_source; i++) {
        TRY(local_user_note(v, job, import_entry_at(&job->set, i)));
    }
    return OK;
}
