#include "deploy/program/ctl/ctl_alias.h"
#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_names.h"

static enum err alias_remove(struct ctl *c, const char *address)
{
    char *name;
    struct ctl_targets old;
    TRY(ctl_name(c, address, &name));
    TRY(ctl_alias_replace(c, name, &(struct ctl_targets){.n = 0}, &old));
    if (old.n == 0) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static int alias_remove_run(struct ctl *c, int argc, char **argv)
{
    if (argc != 1) {
        return CTL_USAGE;
    }
    enum err e = alias_remove(c, argv[0]);
    if (e != OK) {
        return ctl_missing("alias remove", argv[0], e, CTL_NO_ALIAS);
    }
    return 0;
}

CTL_CMD(alias_remove) = {
    .name = "alias remove",
    .args = "ADDRESS",
    .help = "remove an alias",
    .run = alias_remove_run,
};
