#include "deploy/program/verbs/directory/alias.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"

static enum err alias_remove(struct verb *v, const char *address)
{
    char *name;
    struct verb_targets old;
    TRY(verb_name(v, address, &name));
    TRY(verb_alias_replace(v, name, &(struct verb_targets){.n = 0}, &old));
    if (old.n == 0) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static int alias_remove_run(struct verb *v, int argc, char **argv)
{
    if (argc != 1) {
        return CTL_USAGE;
    }
    enum err e = alias_remove(v, argv[0]);
    if (e != OK) {
        return old_missing("alias remove", argv[0], e, VERB_NO_ALIAS);
    }
    return 0;
}

VERB(alias_remove) = {
    .name = "alias remove",
    .args = "ADDRESS",
    .help = "remove an alias",
    .run = alias_remove_run,
};
