#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/directory/names.h"
#include "storage/mailbox/key.h"

static const struct verb_param alias_show_params[] = {
    {"address", PARAM_ADDRESS, PARAM_SUBJECT | PARAM_CATCH_ALL, "Address of the alias, or @DOMAIN for a catch-all."},
    {NULL},
};

static const struct verb_cell alias_show_fields[] = {
    {"alias", CELL_TEXT, "Address of the alias."},
    {"targets", CELL_TEXTS, "Addresses to which the alias's mail is delivered."},
    {"forward", CELL_BOOL,
     "True if the address belongs to a user, in which case this entry is that user's forward rather than an ordinary "
     "alias. Otherwise absent.",
     .only = FORM_JSON, .optional = true},
    {NULL},
};

static enum err alias_show_run(struct verb *v)
{
    char *name;
    struct verb_targets targets;
    const Pb__ResolvedTarget *user = NULL;
    TRY(verb_name(v, verb_text(v, "address"), &name));
    TRY(verb_alias_get(v, name, &targets));
    if (targets.n == 0) {
        return ERR_NOTFOUND;
    }
    TRY(store_optional(verb_account_find(v, name, &user)));
    verb_version(v, verb_version_of_texts(0, targets.list, targets.n));
    VERB_FIELDS(v, {"alias", .text = name}, {"targets", .texts = targets.list, .n = targets.n},
                {"forward", .flag = true, .none = user == NULL});
    return OK;
}

VERB(alias_show) = {
    .name = "alias show",
    .group = GROUP_USERS,
    .help = "show the targets of an alias or a forward",
    .params = alias_show_params,
    .fields = alias_show_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_ALIAS,
    .run = alias_show_run,
    .route = "GET /v1/aliases/{address}",
    .role = ROLE_DOMAIN,
};
