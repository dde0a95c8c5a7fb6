#include "deploy/admin/verbs/domains/alias_domain.h"

#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/directory/names.h"

#define CHAIN_MAX 10

struct aliasing {
    const char *domain;
    const char *target;
};

static enum err chain_check(struct verb *v, const struct aliasing *a)
{
    const char *next = a->target;
    for (int i = 0; i < CHAIN_MAX && strcmp(next, a->domain) != 0; i++) {
        struct verb_targets targets;
        TRY(verb_alias_get_domain(v, next, &targets));
        if (verb_targets_domain(&targets) == NULL) {
            return OK;
        }
        enum err e = verb_domain_find(v, verb_targets_domain(&targets), &next);
        if (e == ERR_NOTFOUND) {
            return OK;
        }
        TRY(e);
    }
    verb_code(v, "alias_loop");
    return verb_fail_on(
        v, ERR_EXISTS, "domain", a->domain,
        CODED("domain.alias_loop", "the alias domain would lead back to itself, or through too many alias domains"));
}

static enum err aliasing_check(struct verb *v, const struct aliasing *a, const struct verb_targets *old)
{
    if (old->n > 0 && verb_targets_domain(old) == NULL) {
        verb_code(v, "has_catch_all");
        return verb_fail_on(
            v, ERR_EXISTS, "domain", a->domain,
            CODED("domain.has_catch_all",
                  "the domain has a catch-all; remove the catch-all first (`pillarbox ctl alias remove @DOMAIN`)"));
    }
    return chain_check(v, a);
}

enum err verb_alias_domain_check(struct verb *v, const char *domain, const char *target)
{
    struct verb_targets old;
    TRY(verb_require(v, FEATURE_RECIPIENTS));
    TRY(verb_alias_get_domain(v, domain, &old));
    return aliasing_check(v, &(struct aliasing){domain, target}, &old);
}

static enum err alias_edit(struct verb *v, const struct verb_targets *old, struct verb_targets *made, void *user)
{
    const struct aliasing *a = user;
    if (a->target == NULL && verb_targets_domain(old) == NULL) {
        return verb_fail_on(v, ERR_INVAL, "domain", a->domain,
                            CODED("domain.no_alias", "the domain is not an alias domain"));
    }
    if (a->target == NULL) {
        return OK;
    }
    TRY(aliasing_check(v, a, old));
    const char *target = arena_printf(&v->arena, "@%s", a->target);
    TRY_ALLOC(target);
    return verb_targets_add(v, made, target);
}

enum err verb_alias_domain_set(struct verb *v, const char *domain, const char *target)
{
    const char *address = arena_printf(&v->arena, "@%s", domain);
    TRY_ALLOC(address);
    TRY(verb_require(v, FEATURE_RECIPIENTS));
    return verb_alias_change(v, address, alias_edit, &(struct aliasing){domain, target});
}
