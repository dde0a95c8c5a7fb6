#include <stdio.h>

#include "deploy/program/ctl/ctl_alias_verb.h"
#include "deploy/program/ctl/ctl_text.h"

static enum err alias_add_edit(struct ctl *c, const struct ctl_targets *old, const struct ctl_targets *given,
                               struct ctl_targets *made)
{
    (void)c;
    (void)old;
    *made = *given;
    return OK;
}

static void print_replaced(const char *address, const struct ctl_targets *old)
{
    printf("%s: these targets were replaced:", address);
    for (size_t i = 0; i < old->n; i++) {
        putchar(' ');
        ctl_text(old->list[i]);
    }
    putchar('\n');
}

static int alias_add_run(struct ctl *c, int argc, char **argv)
{
    static const struct ctl_alias_verb verb = {"alias add", alias_add_edit, print_replaced};
    return ctl_alias_verb_run(c, &verb, argc, argv);
}

CTL_CMD(alias_add) = {
    .name = "alias add",
    .args = "ADDRESS TARGET... [--forward]",
    .help = "pass mail for an address on to others (replaces its targets); --forward: also if it is a user's",
    .run = alias_add_run,
};
