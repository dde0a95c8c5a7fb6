#include "deploy/program/verbs/directory/alias.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/verb.h"

static const struct verb_param params[] = {
    {"address", PARAM_TEXT, PARAM_SUBJECT, "the alias, or @DOMAIN for a catch-all"},
    {NULL},
};

static enum err alias_remove_run(struct verb *v)
{
    char *name;
    struct verb_targets old;
    TRY(verb_name(v, verb_text(v, "address"), &name));
    TRY(verb_alias_replace(v, name, &(struct verb_targets){.n = 0}, &old));
    if (old.n == 0) {
        return ERR_NOTFOUND;
    }
    return OK;
}

VERB(alias_remove) = {
    .name = "alias remove",
    .help = "remove an alias",
    .params = params,
    .missing = VERB_NO_ALIAS,
    .run = alias_remove_run,
};
