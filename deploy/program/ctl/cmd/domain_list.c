#include <strings.h>

#include "deploy/program/ctl/ctl_list.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_out.h"

/* As it is stored, then its other spelling, if it has one. */
static void domain_list_print(struct ctl *c, const Pb__DirectoryItem *item)
{
    const char *people = ctl_name_for_people(c, item->name);
    const char *dns = item->name;
    if (people == NULL && ctl_domain_new(c, item->name, &dns) == OK && strcasecmp(dns, item->name) != 0) {
        people = dns;
    }
    const char *note = item->twin[0] != '\0' ? "this spelling is a domain of its own, with other users" : NULL;
    CTL_ROW(c, {CTL_TEXT("domain", item->name)},
            {CTL_TEXT("other_spelling", people), .optional = true, .only = CTL_LINES | CTL_TABLE},
            {CTL_TEXT("note", note), .optional = true, .only = CTL_LINES | CTL_TABLE});
}

static int domain_list_run(struct ctl *c, int argc, char **argv)
{
    (void)argv;
    if (argc > 0) {
        return CTL_USAGE;
    }
    return ctl_list(c, "domain list", PB__READ_DIRECTORY_LIST__WHAT__DOMAINS, "", domain_list_print);
}

CTL_CMD(domain_list) = {
    .name = "domain list",
    .args = "[--json]",
    .help = "list domains",
    .run = domain_list_run,
};
