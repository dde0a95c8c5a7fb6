#include "deploy/program/ctl/ctl_alias_verb.h"

static enum err add_target_edit(struct ctl *c, const struct ctl_targets *old, const struct ctl_targets *given,
                                struct ctl_targets *made)
{
    for (size_t i = 0; i < old->n; i++) {
        TRY(ctl_targets_add(c, made, old->list[i]));
    }
    for (size_t i = 0; i < given->n; i++) {
        TRY(ctl_targets_add(c, made, given->list[i]));
    }
    return OK;
}

static int alias_add_target_run(struct ctl *c, int argc, char **argv)
{
    static const struct ctl_alias_verb verb = {"alias add-target", add_target_edit, NULL};
    return ctl_alias_verb_run(c, &verb, argc, argv);
}

CTL_CMD(alias_add_target) = {
    .name = "alias add-target",
    .args = "ADDRESS TARGET... [--forward]",
    .help = "give an alias more targets, and make it if there is none; --forward: also if the address is a user's",
    .run = alias_add_target_run,
};
