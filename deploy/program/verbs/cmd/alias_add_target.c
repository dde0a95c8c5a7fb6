#include "deploy/program/verbs/directory/alias_targets.h"

static enum err add_target_edit(struct verb *v, const struct verb_targets *old, const struct verb_targets *given,
                                struct verb_targets *made)
{
    for (size_t i = 0; i < old->n; i++) {
        TRY(verb_targets_add(v, made, old->list[i]));
    }
    for (size_t i = 0; i < given->n; i++) {
        TRY(verb_targets_add(v, made, given->list[i]));
    }
    return OK;
}

static int alias_add_target_run(struct verb *v, int argc, char **argv)
{
    static const struct verb_alias_change_kind command = {"alias add-target", add_target_edit, NULL};
    return verb_alias_targets_run(v, &command, argc, argv);
}

VERB(alias_add_target) = {
    .name = "alias add-target",
    .old_args = "ADDRESS TARGET... [--forward]",
    .help = "give an alias more targets, and make it if there is none; --forward: also if the address is a user's",
    .old_run = alias_add_target_run,
};
