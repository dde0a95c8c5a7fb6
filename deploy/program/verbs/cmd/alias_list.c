#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/list.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/ctl/ctl_out.h"

static void alias_list_print(struct verb *v, const Pb__DirectoryItem *item)
{
    const char *people = verb_name_for_people(v, item->name);
    CTL_ROW(v, {CTL_TEXT("alias", item->name), .only = CTL_LINES | CTL_JSON},
            {CTL_TEXT("alias", item->name), .shown = people, .only = CTL_TABLE},
            {CTL_TEXTS("targets", item->targets, item->n_targets)},
            {CTL_TEXT("spelling", people), .optional = true, .only = CTL_LINES});
}

static int alias_list_run(struct verb *v, int argc, char **argv)
{
    const char *domain = "";
    if (argc == 1) {
        domain = argv[0];
    }
    if (argc > 1 || (argc == 1 && !old_domain_check("alias list", domain))) {
        return CTL_USAGE;
    }
    return old_list(v, "alias list", PB__READ_DIRECTORY_LIST__WHAT__ALIASES, domain, alias_list_print);
}

VERB(alias_list) = {
    .name = "alias list",
    .old_args = "[DOMAIN] [--json]",
    .help = "list aliases",
    .old_run = alias_list_run,
};
