#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/list.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/ctl/ctl_out.h"

static void user_list_print(struct verb *v, const Pb__DirectoryItem *item)
{
    const char *people = verb_name_for_people(v, item->name);
    CTL_ROW(v, {CTL_TEXT("user", item->name), .only = CTL_LINES | CTL_JSON},
            {CTL_TEXT("user", item->name), .shown = people, .only = CTL_TABLE},
            {CTL_NUMBER("account", item->account), .before = "\taccount="},
            {CTL_NUMBER("shard", item->shard), .before = "\tshard="},
            {CTL_TEXT("spelling", people), .optional = true, .only = CTL_LINES});
}

static int user_list_run(struct verb *v, int argc, char **argv)
{
    const char *domain = "";
    if (argc == 1) {
        domain = argv[0];
    }
    if (argc > 1 || (argc == 1 && !old_domain_check("user list", domain))) {
        return CTL_USAGE;
    }
    return old_list(v, "user list", PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, domain, user_list_print);
}

VERB(user_list) = {
    .name = "user list",
    .old_args = "[DOMAIN] [--json]",
    .help = "list users",
    .old_run = user_list_run,
};
