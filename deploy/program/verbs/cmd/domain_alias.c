#include "deploy/program/verbs/directory/alias.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/verb.h"

#define CHAIN_MAX 10

/* A domain that no mail can reach may cease to be an alias domain, but may not become one. */
static enum err alias_domain_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_number)
{
    const struct verb_param as = {p->name, verb_given(v, "off") ? PARAM_DOMAIN : PARAM_NEW_DOMAIN};
    return verb_type_check(v, &as, text, out_number);
}

static const struct verb_param params[] = {
    {"domain", PARAM_DOMAIN, PARAM_SUBJECT, "the alias domain", .check = alias_domain_check},
    {"other_domain", PARAM_DOMAIN, PARAM_ARG, "where its mail goes", .excludes = "off"},
    {"off", PARAM_FLAG, PARAM_OPTION, "it is an alias domain no more"},
    {NULL},
};

struct aliasing {
    const char *domain; /* both as they are stored */
    const char *target; /* NULL: the domain is to be an alias no more */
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
    return verb_fail_on(v, ERR_PERM, "domain", a->domain,
                        "it would lead back to itself, or through too many alias domains");
}

static enum err alias_edit(struct verb *v, const struct verb_targets *old, struct verb_targets *made, void *user)
{
    const struct aliasing *a = user;
    if (a->target == NULL && verb_targets_domain(old) == NULL) {
        return verb_fail_on(v, ERR_PERM, "domain", a->domain, "it is no alias domain");
    }
    if (a->target == NULL) {
        return OK;
    }
    if (old->n > 0 && verb_targets_domain(old) == NULL) {
        return verb_fail_on(v, ERR_PERM, "domain", a->domain,
                            "it has a catch-all; remove that first (`pillarbox ctl alias remove @DOMAIN`)");
    }
    TRY(chain_check(v, a));
    const char *target = arena_printf(&v->arena, "@%s", a->target);
    if (target == NULL) {
        return ERR_NOMEM;
    }
    return verb_targets_add(v, made, target);
}

static enum err alias_set(struct verb *v, struct aliasing *a)
{
    const char *address = arena_printf(&v->arena, "@%s", a->domain);
    if (address == NULL) {
        return ERR_NOMEM;
    }
    TRY(verb_require(v, FEATURE_RECIPIENTS));
    return verb_alias_change(v, address, alias_edit, a);
}

static enum err hosted_find(struct verb *v, const char *param, const char **out)
{
    const char *domain = verb_text(v, param);
    return verb_missing(v, verb_domain_find(v, domain, out), domain,
                        "the domain is not ours yet (see `pillarbox ctl domain add`)");
}

static enum err domain_alias_run(struct verb *v)
{
    struct aliasing a = {.target = NULL};
    TRY(hosted_find(v, "domain", &a.domain));
    if (verb_given(v, "other_domain")) {
        TRY(hosted_find(v, "other_domain", &a.target));
    }
    return alias_set(v, &a);
}

VERB(domain_alias) = {
    .name = "domain alias",
    .help = "let a domain's addresses that nobody has stand for the same names in another domain",
    .params = params,
    .run = domain_alias_run,
};
