#include <stdio.h>

#include "deploy/program/verbs/directory/alias.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"

struct removal {
    struct verb_targets given;
    const char *missing; /* the one that the alias does not have */
    size_t left;
};

static enum err remove_target_edit(struct verb *v, const struct verb_targets *old, struct verb_targets *made,
                                   void *user)
{
    struct removal *r = user;
    if (old->n == 0) {
        return ERR_NOTFOUND;
    }
    for (size_t i = 0; i < r->given.n; i++) {
        if (verb_targets_find(v, old, r->given.list[i]) == old->n) {
            r->missing = r->given.list[i];
            return ERR_NOTFOUND;
        }
    }
    for (size_t i = 0; i < old->n; i++) {
        if (verb_targets_find(v, &r->given, old->list[i]) == r->given.n) {
            TRY(verb_targets_add(v, made, old->list[i]));
        }
    }
    r->left = made->n;
    return OK;
}

static enum err remove_targets(struct verb *v, const char *address, struct removal *r)
{
    char *name;
    TRY(verb_name(v, address, &name));
    return verb_alias_change(v, name, remove_target_edit, r);
}

static int alias_remove_target_run(struct verb *v, int argc, char **argv)
{
    if (argc < 2) {
        return CTL_USAGE;
    }
    struct removal r = {.given = {argv + 1, (size_t)argc - 1}};
    enum err e = remove_targets(v, argv[0], &r);
    if (r.missing != NULL) {
        fprintf(stderr, "pillarbox ctl: alias remove-target %s: %s is none of its targets\n", argv[0], r.missing);
        return 1;
    }
    if (e != OK) {
        return old_missing("alias remove-target", argv[0], e, VERB_NO_ALIAS);
    }
    if (r.left == 0) {
        printf("%s: no target is left, so the alias was removed\n", argv[0]);
    }
    return 0;
}

VERB(alias_remove_target) = {
    .name = "alias remove-target",
    .old_args = "ADDRESS TARGET...",
    .help = "take targets from an alias or a forward; with the last one it is removed",
    .old_run = alias_remove_target_run,
};
