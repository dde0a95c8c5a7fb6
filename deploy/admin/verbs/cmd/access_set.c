#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/users/restrictions.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param access_set_params[] = {
    VERB_ACCESS_SUBJECT_PARAM,
    {"protocols", PARAM_TEXT, PARAM_OPTION | PARAM_NULLABLE | PARAM_UNSCOPED,
     "Protocols that logins may use: `all`, `none`, or a comma-separated list of imap, pop3, managesieve, submission "
     "and console. An empty value restores the domain's default.",
     .label = "LIST", .check = verb_access_protocols_check},
    {"networks", PARAM_TEXT, PARAM_OPTION | PARAM_NULLABLE | PARAM_UNSCOPED,
     "Networks from which logins are allowed: `any`, or a comma-separated list such as 192.0.2.0/24. An empty value "
     "restores the domain's default.",
     .label = "LIST", .check = verb_access_networks_check},
    {"allow", PARAM_TEXT, PARAM_OPTION | PARAM_NULLABLE | PARAM_UNSCOPED,
     "Comma-separated list of protocols to allow. The other protocols stay as they are, and may go on following the "
     "domain's default.",
     .label = "LIST", .check = verb_access_protocols_check},
    {"deny", PARAM_TEXT, PARAM_OPTION | PARAM_NULLABLE | PARAM_UNSCOPED,
     "Comma-separated list of protocols to forbid. The other protocols stay as they are, and may go on following the "
     "domain's default.",
     .label = "LIST", .check = verb_access_protocols_check},
    VERB_ACCESS_CUSTOMER_PARAM,
    VERB_ACCESS_FORCE_PARAM,
    {NULL},
};

static enum err access_set_run(struct verb *v)
{
    struct verb_setting_owner owner;
    struct verb_access_edit edit = {.sets_protocols = verb_sets(v, "protocols"),
                                    .sets_networks = verb_sets(v, "networks"),
                                    .values = PB__ACCESS_RULE__INIT,
                                    .allow = (uint32_t)verb_number(v, "allow"),
                                    .deny = (uint32_t)verb_number(v, "deny"),
                                    .force = verb_given(v, "force")};
    if (!edit.sets_protocols && !edit.sets_networks && (edit.allow | edit.deny) == 0 && verb_form(v) != FORM_DATA) {
        return verb_misuse(v, NULL,
                           CODED("access.nothing_given", "--protocols, --networks, --allow or --deny must be given"));
    }
    if ((edit.allow & edit.deny) != 0) {
        return verb_refuse(v, "deny",
                           CODED("access.allowed_and_denied", "a protocol cannot be both allowed and denied"));
    }
    edit.values.has_protocols = verb_given(v, "protocols");
    edit.values.protocols = (uint32_t)verb_number(v, "protocols");
    edit.values.networks = (char *)(uintptr_t)verb_text_or(v, "networks", "");
    TRY(verb_setting_owner(v, &owner));
    TRY(verb_access_change(v, &owner, &edit));
    return verb_access_give(v, &owner);
}

VERB(access_set) = {
    .name = "access set",
    .group = GROUP_USERS,
    .help = "restrict the protocols and networks that a user, or by default the users of a domain, may log in with; "
            "open sessions that the restrictions forbid are ended",
    .params = access_set_params,
    .fields = verb_access_fields,
    .forms = FORMS_ALL,
    .run = access_set_run,
    .route = "PUT|PATCH /v1/users/{address}/access, PUT|PATCH /v1/domains/{domain}/access",
    .role = ROLE_DOMAIN,
};
