#include <stdio.h>

#include "deploy/program/verbs/directory/alias_targets.h"
#include "deploy/program/ctl/ctl_text.h"

static enum err alias_add_edit(struct verb *v, const struct verb_targets *old, const struct verb_targets *given,
                               struct verb_targets *made)
{
    (void)v;
    (void)old;
    *made = *given;
    return OK;
}

static void print_replaced(const char *address, const struct verb_targets *old)
{
    printf("%s: these targets were replaced:", address);
    for (size_t i = 0; i < old->n; i++) {
        putchar(' ');
        ctl_text(old->list[i]);
    }
    putchar('\n');
}

static int alias_add_run(struct verb *v, int argc, char **argv)
{
    static const struct verb_alias_change_kind command = {"alias add", alias_add_edit, print_replaced};
    return verb_alias_targets_run(v, &command, argc, argv);
}

VERB(alias_add) = {
    .name = "alias add",
    .old_args = "ADDRESS TARGET... [--forward]",
    .help = "pass mail for an address on to others (replaces its targets); --forward: also if it is a user's",
    .old_run = alias_add_run,
};
