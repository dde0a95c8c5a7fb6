#include <strings.h>

#include "deploy/program/verbs/directory/alias.h"
#include "deploy/program/verbs/directory/list.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/directory/relayed.h"

/* As it is stored, then its other spelling, if it has one. */
static enum err domain_print(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    const unsigned wide = CTL_TABLE | CTL_JSON; /* scripts count on the columns of lines */
    struct verb_targets rest = {.n = 0};
    enum verb_relayed relayed = VERB_RELAYED_NO;
    (void)user;
    if ((ctl_out_form(v) & wide) != 0) {
        TRY(verb_alias_get_domain(v, item->name, &rest));
        TRY(verb_relayed_get(v, item->name, &relayed));
    }
    const char *alias_of = verb_targets_domain(&rest);
    const char *people = verb_name_for_people(v, item->name);
    const char *dns = item->name;
    if (people == NULL && verb_domain_new(v, item->name, &dns) == OK && strcasecmp(dns, item->name) != 0) {
        people = dns;
    }
    const char *note =
        item->other_spelling[0] != '\0' ? "this spelling is a domain of its own, with other users" : NULL;
    CTL_ROW(v, {CTL_TEXT("domain", item->name)},
            {CTL_TEXT("other_spelling", people), .optional = true, .only = CTL_LINES | CTL_TABLE},
            {CTL_TEXT("alias_of", alias_of), .optional = true, .only = wide},
            {CTL_TEXT("relayed", verb_relayed_name(relayed)), .none = relayed == VERB_RELAYED_NO, .optional = true,
             .only = wide},
            {CTL_TEXTS("catch_all", rest.list, rest.n), .none = rest.n == 0 || alias_of != NULL, .optional = true,
             .only = wide},
            {CTL_TEXT("note", note), .optional = true, .only = CTL_LINES | CTL_TABLE});
    return OK;
}

static int domain_list_run(struct verb *v, int argc, char **argv)
{
    (void)argv;
    if (argc > 0) {
        return CTL_USAGE;
    }
    ctl_out_list(v, NULL);
    enum err e = verb_list_visit(v, PB__READ_DIRECTORY_LIST__WHAT__DOMAINS, "", domain_print, NULL);
    if (e != OK) {
        return old_fail("domain list", "", e);
    }
    ctl_out_end(v);
    return 0;
}

VERB(domain_list) = {
    .name = "domain list",
    .old_args = "[--json]",
    .help = "list domains",
    .old_run = domain_list_run,
};
