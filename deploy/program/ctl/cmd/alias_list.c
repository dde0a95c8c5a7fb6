#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_list.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_out.h"

static void alias_list_print(struct ctl *c, const Pb__DirectoryItem *item)
{
    const char *people = ctl_name_for_people(c, item->name);
    CTL_ROW(c, {CTL_TEXT("alias", item->name), .only = CTL_LINES | CTL_JSON},
            {CTL_TEXT("alias", item->name), .shown = people, .only = CTL_TABLE},
            {CTL_TEXTS("targets", item->targets, item->n_targets)},
            {CTL_TEXT("spelling", people), .optional = true, .only = CTL_LINES});
}

static int alias_list_run(struct ctl *c, int argc, char **argv)
{
    const char *domain = "";
    if (argc == 1) {
        domain = argv[0];
    }
    if (argc > 1 || (argc == 1 && !ctl_domain_check("alias list", domain))) {
        return CTL_USAGE;
    }
    return ctl_list(c, "alias list", PB__READ_DIRECTORY_LIST__WHAT__ALIASES, domain, alias_list_print);
}

CTL_CMD(alias_list) = {
    .name = "alias list",
    .args = "[DOMAIN] [--json]",
    .help = "list aliases",
    .run = alias_list_run,
};
