#include <stdio.h>

#include "deploy/program/ctl/ctl_alias.h"
#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_level.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_nodes.h"
#include "proto/rpc/level.h"

#define VERB "domain alias"
#define CHAIN_MAX 10

struct aliasing {
    const char *domain; /* both as they are stored */
    const char *target; /* NULL: the domain is to be an alias no more */
};

static enum err refuse(const struct aliasing *a, const char *why)
{
    fprintf(stderr, "pillarbox ctl: " VERB " %s: %s\n", a->domain, why);
    return ERR_PERM;
}

static enum err chain_check(struct ctl *c, const struct aliasing *a)
{
    const char *next = a->target;
    for (int i = 0; i < CHAIN_MAX && strcmp(next, a->domain) != 0; i++) {
        struct ctl_targets targets;
        TRY(ctl_alias_get_domain(c, next, &targets));
        if (ctl_targets_domain(&targets) == NULL) {
            return OK;
        }
        enum err e = ctl_domain_find(c, ctl_targets_domain(&targets), &next);
        if (e == ERR_NOTFOUND) {
            return OK;
        }
        TRY(e);
    }
    return refuse(a, "it would lead back to itself, or through too many alias domains");
}

static enum err alias_edit(struct ctl *c, const struct ctl_targets *old, struct ctl_targets *made, void *user)
{
    const struct aliasing *a = user;
    if (a->target == NULL && ctl_targets_domain(old) == NULL) {
        return refuse(a, "it is no alias domain");
    }
    if (a->target == NULL) {
        return OK;
    }
    if (old->n > 0 && ctl_targets_domain(old) == NULL) {
        return refuse(a, "it has a catch-all; remove that first (`pillarbox ctl alias remove @DOMAIN`)");
    }
    TRY(chain_check(c, a));
    const char *target = arena_printf(&c->arena, "@%s", a->target);
    if (target == NULL) {
        return ERR_NOMEM;
    }
    return ctl_targets_add(c, made, target);
}

static enum err alias_set(struct ctl *c, struct aliasing *a)
{
    const char *address = arena_printf(&c->arena, "@%s", a->domain);
    if (address == NULL) {
        return ERR_NOMEM;
    }
    TRY(ctl_level_await(c, LEVEL_RECIPIENTS));
    return ctl_alias_change(c, address, alias_edit, a);
}

static int domain_alias_run(struct ctl *c, int argc, char **argv)
{
    const char *found[2] = {NULL, NULL};
    int domains = ctl_flag(&argc, argv, "--off") ? 1 : 2;
    if (argc != domains) {
        return CTL_USAGE;
    }
    if (domains == 2 && !ctl_new_domain_check(VERB, argv[0])) {
        return 1;
    }
    for (int i = 0; i < domains; i++) {
        if (!ctl_domain_check(VERB, argv[i])) {
            return 1;
        }
        enum err e = ctl_domain_find(c, argv[i], &found[i]);
        if (e != OK) {
            return ctl_missing(VERB, argv[i], e, "the domain is not ours yet (see `pillarbox ctl domain add`)");
        }
    }
    enum err e = alias_set(c, &(struct aliasing){found[0], found[1]});
    if (e != OK && e != ERR_PERM) {
        return ctl_level_fail(VERB, argv[0], e);
    }
    return e != OK;
}

CTL_CMD(domain_alias) = {
    .name = VERB,
    .args = "DOMAIN (OTHER-DOMAIN | --off)",
    .help = "let a domain's addresses that nobody has stand for the same names in another domain",
    .run = domain_alias_run,
};
