#include "deploy/admin/verbs/logins/masters.h"

#include "deploy/admin/verbs/logins/options.h"
#include "proto/base/scope.h"

#define DOMAINS_BYTES_MAX ((size_t)256 * 1024 * 1024)

/* --- one domain --- */

struct grant_change {
    uint64_t master;
    bool granted;
    Pb__DomainMasters made;
};

static enum err grant_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    static const Pb__DomainMasters none = PB__DOMAIN_MASTERS__INIT;
    struct grant_change *c = user;
    const Pb__DomainMasters *old = &none;
    if (op->setting->domain_masters != NULL) {
        old = op->setting->domain_masters;
    }
    pb__domain_masters__init(&c->made);
    c->made.masters = arena_calloc(&v->arena, old->n_masters + 1, sizeof(*c->made.masters));
    TRY_ALLOC(c->made.masters);
    for (size_t i = 0; i < old->n_masters; i++) {
        if (old->masters[i] != c->master) {
            c->made.masters[c->made.n_masters++] = old->masters[i];
        }
    }
    if (c->granted) {
        c->made.masters[c->made.n_masters++] = c->master;
    }
    op->setting->domain_masters = &c->made;
    op->remove = c->made.n_masters == 0;
    return OK;
}

enum err verb_master_grant(struct verb *v, uint64_t master, const char *domain)
{
    struct grant_change c = {.master = master, .granted = true};
    return verb_setting_change(v, PB__SETTING_KIND__SETTING_DOMAIN_MASTERS, domain, grant_edit, &c);
}

enum err verb_master_revoke(struct verb *v, uint64_t master, const char *domain)
{
    struct grant_change c = {.master = master};
    enum err e = verb_setting_change(v, PB__SETTING_KIND__SETTING_DOMAIN_MASTERS, domain, grant_edit, &c);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    return e;
}

enum err verb_masters_follow(struct verb *v, const char *from, const char *to)
{
    Pb__Setting *old;
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_DOMAIN_MASTERS, from, &old));
    if (old == NULL) {
        return OK;
    }
    for (size_t i = 0; i < old->domain_masters->n_masters; i++) {
        TRY(verb_master_grant(v, old->domain_masters->masters[i], to));
        TRY(verb_master_revoke(v, old->domain_masters->masters[i], from));
    }
    return OK;
}

/* --- one master --- */

struct domains_found {
    uint64_t master;
    struct buf *names; /* each with its NUL */
    size_t n;
};

static enum err grant_visit(struct verb *v, const Pb__Setting *setting, void *user)
{
    struct domains_found *found = user;
    (void)v;
    for (size_t i = 0; i < setting->domain_masters->n_masters; i++) {
        if (setting->domain_masters->masters[i] == found->master) {
            found->n++;
            return buf_append(found->names, setting->name, strlen(setting->name) + 1);
        }
    }
    return OK;
}

enum err verb_master_domains(struct verb *v, uint64_t master, struct verb_texts *out)
{
    SCOPED_BUF(names, DOMAINS_BYTES_MAX);
    struct domains_found found = {.master = master, .names = &names};
    TRY(verb_setting_list(v, PB__SETTING_KIND__SETTING_DOMAIN_MASTERS, grant_visit, &found));
    char *at = arena_slice_str(&v->arena, buf_slice(&names));
    char **list = arena_calloc(&v->arena, found.n + 1, sizeof(*list));
    if (at == NULL || list == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < found.n; i++) {
        list[i] = at;
        at += strlen(at) + 1;
    }
    *out = (struct verb_texts){list, found.n};
    return OK;
}

const char *verb_master_words(struct verb *v, const Pb__Master *master, struct verb_texts domains)
{
    const char *protocols = verb_protocol_words(v, master->protocols);
    const char *names = "*";
    if (!master->all_domains) {
        names = verb_texts_join(v, domains, ",");
    }
    if (protocols == NULL || names == NULL) {
        return NULL;
    }
    return arena_printf(&v->arena, "protocols=%s networks=%s domains=%s", protocols, master->networks, names);
}
