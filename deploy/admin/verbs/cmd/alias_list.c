#include "deploy/admin/verbs/access/scope.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param alias_list_params[] = {
    VERB_LIST_PARAMS,
    {NULL},
};

static const struct verb_cell alias_list_rows[] = {
    {"alias", CELL_TEXT, "Address of the alias in its stored form, or @DOMAIN for a catch-all."},
    {"targets", CELL_TEXTS, "Addresses to which the alias's mail is delivered."},
    {"forward", CELL_BOOL,
     "Whether the address belongs to a user. If true, this entry is that user's forward rather than an ordinary alias.",
     .only = FORM_DATA},
    {"spelling", CELL_TEXT,
     "Human-readable form of the alias's address, such as with a Unicode domain, if that differs from the stored form.",
     .optional = true, .only = FORM_LINES},
    {NULL},
};

static enum err alias_rows(struct verb *v, Pb__DirectoryItem *const *items, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const Pb__DirectoryItem *item = items[i];
        const char *people = verb_name_for_people(v, item->name);
        VERB_ROW(v, {"alias", .text = item->name, .shown = verb_form(v) == FORM_TABLE ? people : NULL},
                 {"targets", .texts = item->targets, .n = item->n_targets}, {"forward", .flag = item->account != 0},
                 {"spelling", .text = people});
    }
    return OK;
}

static enum err alias_list_run(struct verb *v)
{
    return verb_list_page(v, PB__READ_DIRECTORY_LIST__WHAT__ALIASES, alias_rows);
}

VERB(alias_list) = {
    .name = "alias list",
    .group = GROUP_USERS,
    .help = "list aliases",
    .params = alias_list_params,
    .rows = alias_list_rows,
    .forms = FORMS_ALL,
    .missing = VERB_NO_SUCH_DOMAIN,
    .run = alias_list_run,
    .route = "GET /v1/aliases",
    .role = ROLE_DOMAIN,
};
