#include "deploy/program/verbs/directory/list.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/verb.h"

static const struct verb_param params[] = {
    {"domain", PARAM_DOMAIN, PARAM_OPTIONAL_SUBJECT | PARAM_STRICT, "only those of this domain"},
    {NULL},
};

static const struct verb_cell rows[] = {
    {"alias", CELL_TEXT, "the address or @DOMAIN, as it is stored"},
    {"targets", CELL_TEXTS, "where its mail goes"},
    {"spelling", CELL_TEXT, "the address as people write it, if it is stored otherwise", .optional = true,
     .only = FORM_LINES},
    {NULL},
};

static void alias_row(struct verb *v, const Pb__DirectoryItem *item)
{
    const char *people = verb_name_for_people(v, item->name);
    VERB_ROW(v, {"alias", .text = item->name, .shown = verb_form(v) == FORM_TABLE ? people : NULL},
             {"targets", .texts = item->targets, .n = item->n_targets}, {"spelling", .text = people});
}

static enum err alias_list_run(struct verb *v)
{
    return verb_list_rows(v, PB__READ_DIRECTORY_LIST__WHAT__ALIASES, verb_text(v, "domain"), alias_row);
}

VERB(alias_list) = {
    .name = "alias list",
    .help = "list aliases",
    .params = params,
    .rows = rows,
    .forms = FORMS_ALL,
    .missing = VERB_NO_SUCH_DOMAIN,
    .run = alias_list_run,
};
