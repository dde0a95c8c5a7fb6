#include <stdio.h>

#include "deploy/program/verbs/directory/alias.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/cluster/nodes.h"

#define WHAT "domain alias"
#define CHAIN_MAX 10

struct aliasing {
    const char *domain; /* both as they are stored */
    const char *target; /* NULL: the domain is to be an alias no more */
};

static enum err refuse(const struct aliasing *a, const char *why)
{
    fprintf(stderr, "pillarbox ctl: " WHAT " %s: %s\n", a->domain, why);
    return ERR_PERM;
}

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
    return refuse(a, "it would lead back to itself, or through too many alias domains");
}

static enum err alias_edit(struct verb *v, const struct verb_targets *old, struct verb_targets *made, void *user)
{
    const struct aliasing *a = user;
    if (a->target == NULL && verb_targets_domain(old) == NULL) {
        return refuse(a, "it is no alias domain");
    }
    if (a->target == NULL) {
        return OK;
    }
    if (old->n > 0 && verb_targets_domain(old) == NULL) {
        return refuse(a, "it has a catch-all; remove that first (`pillarbox ctl alias remove @DOMAIN`)");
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

static int domain_alias_run(struct verb *v, int argc, char **argv)
{
    const char *found[2] = {NULL, NULL};
    int domains = ctl_flag(&argc, argv, "--off") ? 1 : 2;
    if (argc != domains) {
        return CTL_USAGE;
    }
    if (domains == 2 && !old_new_domain_check(WHAT, argv[0])) {
        return 1;
    }
    for (int i = 0; i < domains; i++) {
        if (!old_domain_check(WHAT, argv[i])) {
            return 1;
        }
        enum err e = verb_domain_find(v, argv[i], &found[i]);
        if (e != OK) {
            return old_missing(WHAT, argv[i], e, "the domain is not ours yet (see `pillarbox ctl domain add`)");
        }
    }
    enum err e = alias_set(v, &(struct aliasing){found[0], found[1]});
    if (e != OK && e != ERR_PERM) {
        return old_level_fail(WHAT, argv[0], e);
    }
    return e != OK;
}

VERB(domain_alias) = {
    .name = WHAT,
    .old_args = "DOMAIN (OTHER-DOMAIN | --off)",
    .help = "let a domain's addresses that nobody has stand for the same names in another domain",
    .old_run = domain_alias_run,
};
