#include <strings.h>

#include "deploy/program/ctl/ctl_alias.h"
#include "deploy/program/ctl/ctl_list.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/ctl/ctl_relayed.h"

/* As it is stored, then its other spelling, if it has one. */
static enum err domain_print(struct ctl *c, const Pb__DirectoryItem *item, void *user)
{
    const unsigned wide = CTL_TABLE | CTL_JSON; /* scripts count on the columns of lines */
    struct ctl_targets rest = {.n = 0};
    enum ctl_relayed relayed = CTL_RELAYED_NO;
    (void)user;
    if ((ctl_out_form(c) & wide) != 0) {
        TRY(ctl_alias_get_domain(c, item->name, &rest));
        TRY(ctl_relayed_get(c, item->name, &relayed));
    }
    const char *alias_of = ctl_targets_domain(&rest);
    const char *people = ctl_name_for_people(c, item->name);
    const char *dns = item->name;
    if (people == NULL && ctl_domain_new(c, item->name, &dns) == OK && strcasecmp(dns, item->name) != 0) {
        people = dns;
    }
    const char *note = item->twin[0] != '\0' ? "this spelling is a domain of its own, with other users" : NULL;
    CTL_ROW(c, {CTL_TEXT("domain", item->name)},
            {CTL_TEXT("other_spelling", people), .optional = true, .only = CTL_LINES | CTL_TABLE},
            {CTL_TEXT("alias_of", alias_of), .optional = true, .only = wide},
            {CTL_TEXT("relayed", ctl_relayed_name(relayed)), .none = relayed == CTL_RELAYED_NO, .optional = true,
             .only = wide},
            {CTL_TEXTS("catch_all", rest.list, rest.n), .none = rest.n == 0 || alias_of != NULL, .optional = true,
             .only = wide},
            {CTL_TEXT("note", note), .optional = true, .only = CTL_LINES | CTL_TABLE});
    return OK;
}

static int domain_list_run(struct ctl *c, int argc, char **argv)
{
    (void)argv;
    if (argc > 0) {
        return CTL_USAGE;
    }
    ctl_out_list(c, NULL);
    enum err e = ctl_list_visit(c, PB__READ_DIRECTORY_LIST__WHAT__DOMAINS, "", domain_print, NULL);
    if (e != OK) {
        return ctl_fail("domain list", "", e);
    }
    ctl_out_end(c);
    return 0;
}

CTL_CMD(domain_list) = {
    .name = "domain list",
    .args = "[--json]",
    .help = "list domains",
    .run = domain_list_run,
};
