#include <strings.h>

#include "deploy/program/verbs/directory/alias.h"
#include "deploy/program/verbs/directory/list.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/directory/relayed.h"
#include "deploy/program/verbs/verb.h"

#define WIDE (FORM_TABLE | FORM_JSON) /* scripts count on the columns of lines */

static const struct verb_cell rows[] = {
    {"domain", CELL_TEXT, "its name, as it is stored"},
    {"other_spelling", CELL_TEXT, "of an internationalised name", .optional = true, .only = FORMS_TEXT},
    {"alias_of", CELL_TEXT, "the domain whose alias it is", .optional = true, .only = WIDE},
    {"relayed", CELL_TEXT, "all or listed", .optional = true, .only = WIDE},
    {"catch_all", CELL_TEXTS, "who gets mail for unknown addresses", .optional = true, .only = WIDE},
    {"note", CELL_TEXT, "a remark on a name that is stored in both spellings", .optional = true, .only = FORMS_TEXT},
    {NULL},
};

/* As it is stored, then its other spelling, if it has one. */
static enum err domain_row(struct verb *v, const Pb__DirectoryItem *item, void *user)
{
    struct verb_targets rest = {.n = 0};
    enum verb_relayed relayed = VERB_RELAYED_NO;
    (void)user;
    if (verb_form(v) != FORM_LINES) {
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
    VERB_ROW(v, {"domain", .text = item->name}, {"other_spelling", .text = people}, {"alias_of", .text = alias_of},
             {"relayed", .text = verb_relayed_name(relayed), .none = relayed == VERB_RELAYED_NO},
             {"catch_all", .texts = rest.list, .n = rest.n, .none = rest.n == 0 || alias_of != NULL},
             {"note", .text = note});
    return OK;
}

static enum err domain_list_run(struct verb *v)
{
    return verb_list_visit(v, PB__READ_DIRECTORY_LIST__WHAT__DOMAINS, "", domain_row, NULL);
}

VERB(domain_list) = {
    .name = "domain list",
    .help = "list domains",
    .rows = rows,
    .forms = FORMS_ALL,
    .run = domain_list_run,
};
