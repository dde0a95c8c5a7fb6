#include "deploy/program/verbs/directory/list.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/verb.h"

static const struct verb_param params[] = {
    {"domain", PARAM_DOMAIN, PARAM_OPTIONAL_SUBJECT | PARAM_STRICT, "only those of this domain"},
    {NULL},
};

static const struct verb_cell rows[] = {
    {"user", CELL_TEXT, "the address, as it is stored"},
    {"account", CELL_NUMBER, "the account's id", .before = "\taccount="},
    {"shard", CELL_NUMBER, "where it lives", .before = "\tshard="},
    {"spelling", CELL_TEXT, "the address as people write it, if it is stored otherwise", .optional = true,
     .only = FORM_LINES},
    {NULL},
};

static void user_row(struct verb *v, const Pb__DirectoryItem *item)
{
    const char *people = verb_name_for_people(v, item->name);
    VERB_ROW(v, {"user", .text = item->name, .shown = verb_form(v) == FORM_TABLE ? people : NULL},
             {"account", .number = item->account}, {"shard", .number = item->shard}, {"spelling", .text = people});
}

static enum err user_list_run(struct verb *v)
{
    return verb_list_rows(v, PB__READ_DIRECTORY_LIST__WHAT__ACCOUNTS, verb_text(v, "domain"), user_row);
}

VERB(user_list) = {
    .name = "user list",
    .help = "list users",
    .params = params,
    .rows = rows,
    .forms = FORMS_ALL,
    .missing = VERB_NO_SUCH_DOMAIN,
    .run = user_list_run,
};
