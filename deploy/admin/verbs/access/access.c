#include "deploy/admin/verbs/access/access.h"

#include <stdio.h>

#include "deploy/admin/verbs/context/note.h"
#include "deploy/admin/verbs/context/param.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "proto/message/mail_address.h"

/* --- scopes --- */

static enum err tenant_owns(struct verb *v, const char *domain, bool *out)
{
    if (domain[0] == '\0' || strlen(domain) >= sizeof(v->looked_up)) {
        return OK;
    }
    if (strcmp(domain, v->looked_up) != 0) {
        const Pb__HostedDomain *hosted;
        const enum err e = verb_domain_owner(v, domain, &hosted);
        if (e != OK && e != ERR_NOTFOUND && e != ERR_INVAL) {
            return e;
        }
        /* While a domain yields, its owner must not disturb the rename. */
        v->looked_up_in_scope =
            e == OK && hosted->tenant != 0 && hosted->claimant == 0 && hosted->tenant == verb_principal(v)->tenant_id;
        snprintf(v->looked_up, sizeof(v->looked_up), "%s", domain);
    }
    *out = v->looked_up_in_scope;
    return OK;
}

static enum err domain_is_scope(struct verb *v, const char *domain, bool *out)
{
    const char *given = arena_printf(&v->arena, "postmaster@%s", domain);
    const char *own = arena_printf(&v->arena, "postmaster@%s", verb_principal(v)->scope);
    if (given == NULL || own == NULL) {
        return ERR_NOMEM;
    }
    *out = verb_name_same(v, given, own);
    return OK;
}

enum err verb_in_scope(struct verb *v, const char *name, bool *out)
{
    const struct verb_principal *who = verb_principal(v);
    *out = !verb_is_scoped(v);
    if (who->role == ROLE_TENANT) {
        return tenant_owns(v, mail_address_domain(name), out);
    }
    if (who->role == ROLE_DOMAIN) {
        return domain_is_scope(v, mail_address_domain(name), out);
    }
    if (who->role == ROLE_USER) {
        *out = verb_name_same(v, name, who->scope);
    }
    return OK;
}

/* The words are the same whether the name is another's or nobody's. */
static enum err outside_fail(struct verb *v, const char *param, bool owned)
{
    if (owned) {
        return verb_fail(v, ERR_PERM, param, CODED("rights.not_yours", "this address or domain is not one of yours"));
    }
    return verb_fail(v, ERR_NOTFOUND, param, CODED("unknown_name", "not found"));
}

enum err verb_scope_require(struct verb *v, const char *param, const char *name, bool owned)
{
    bool inside;
    TRY(verb_in_scope(v, name, &inside));
    if (inside) {
        return OK;
    }
    return outside_fail(v, param, owned);
}

/* --- a request --- */

static enum err role_require(struct verb *v, const char *param, enum verb_role role)
{
    if (verb_has_role(v, role)) {
        return OK;
    }
    return verb_fail(v, ERR_PERM, param, CODED("rights.role role", "this operation requires the %s role"),
                     verb_role_name(role));
}

enum param_kind { KIND_VALUE, KIND_TEXT, KIND_NAME };

static enum param_kind param_kind(const struct verb_param *p)
{
    if ((p->use & PARAM_UNSCOPED) != 0) {
        return KIND_VALUE;
    }
    switch (p->type) {
    case PARAM_FLAG:
    case PARAM_CHOICE:
    case PARAM_BOOL:
    case PARAM_NUMBER:
    case PARAM_BYTES:
    case PARAM_DURATION:
    case PARAM_TIME:
    case PARAM_SECRET:
    case PARAM_INPUT:
    case PARAM_OUTPUT:
        return KIND_VALUE;
    case PARAM_TEXT:
    case PARAM_WORD:
        return KIND_TEXT;
    case PARAM_USER:
    case PARAM_OUR_DOMAIN:
    case PARAM_ADDRESS:
    case PARAM_DOMAIN:
    case PARAM_NEW_ADDRESS:
    case PARAM_NEW_DOMAIN:
    case PARAM_TENANT:
        break;
    }
    return KIND_NAME;
}

static enum err names_require(struct verb *v, const struct verb_param *p, const struct verb_texts *texts)
{
    const struct verb_principal *who = verb_principal(v);
    const bool owned = (p->use & PARAM_OWNED) != 0;
    for (size_t i = 0; i < texts->n && verb_is_scoped(v); i++) {
        if (p->type != PARAM_TENANT) {
            TRY(verb_scope_require(v, p->name, texts->list[i], owned));
        } else if (who->role != ROLE_TENANT || strcmp(texts->list[i], who->scope) != 0) {
            return outside_fail(v, p->name, owned);
        }
    }
    return OK;
}

static bool is_named_subject(const struct verb_param *p)
{
    return (p->use & PARAM_IS_SUBJECT) != 0 && param_kind(p) == KIND_NAME;
}

static enum err change_require(struct verb *v)
{
    const struct verb_principal *who = verb_principal(v);
    if ((v->def->traits & VERB_HARMLESS) != 0 || (v->def->route != NULL && strncmp(v->def->route, "GET ", 4) == 0)) {
        return OK;
    }
    if (who->read_only) {
        verb_code(v, "read_only");
        return verb_fail(v, ERR_PERM, NULL,
                         CODED("rights.read_only", "you have read-only access, and cannot make changes"));
    }
    if (who->suspended) {
        verb_code(v, "suspended");
        return verb_fail(v, ERR_PERM, NULL,
                         CODED("rights.suspended", "nothing can be changed while the tenant is suspended"));
    }
    return OK;
}

static enum err param_require(struct verb *v, const struct verb_param *p, const struct verb_given *given)
{
    if (p->role != ROLE_UNSET && (given->texts.n > 0 || given->cleared)) {
        TRY(role_require(v, p->name, p->role));
    }
    if (param_kind(p) == KIND_VALUE || is_named_subject(p)) {
        return OK;
    }
    return names_require(v, p, &given->texts);
}

enum err verb_access_check(struct verb *v)
{
    const struct verb_param *params = v->def->params;
    v->looked_up[0] = '\0';
    for (size_t i = 0; params != NULL && params[i].name != NULL; i++) {
        if (is_named_subject(&params[i])) {
            TRY(names_require(v, &params[i], &v->given[i].texts));
        }
    }
    TRY(role_require(v, NULL, v->def->role));
    TRY(change_require(v));
    for (size_t i = 0; params != NULL && params[i].name != NULL; i++) {
        TRY(param_require(v, &params[i], &v->given[i]));
    }
    return OK;
}
