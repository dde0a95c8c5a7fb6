#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/default_namespace.h"
#include "deploy/admin/verbs/accounts/namespace.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"

static const struct verb_param domain_default_namespace_params[] = {
    {"domain", PARAM_OUR_DOMAIN, PARAM_SUBJECT, "Name of the domain."},
    VERB_NAMESPACE_PARAMS,
    {NULL},
};

static const struct verb_cell domain_default_namespace_fields[] = {
    VERB_NAMESPACE_CELLS,
    {NULL},
};

static enum err default_namespace_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    const struct folder_namespace *names = user;
    verb_audit(v, op->setting->name, verb_namespace_words(v, namespace_of(op->setting->new_namespace)),
               verb_namespace_words(v, *names));
    op->setting->new_namespace = namespace_message(*names);
    op->remove = op->setting->new_namespace == NULL;
    return OK;
}

static enum err domain_default_namespace_run(struct verb *v)
{
    const char *domain;
    struct folder_namespace old;
    TRY(verb_domain_find(v, verb_text(v, "domain"), &domain));
    TRY(verb_namespace_default(v, domain, &old));
    struct folder_namespace names = old;
    TRY(verb_namespace_options(v, &names));
    if (!namespace_equal(old, names)) {
        TRY(verb_require(v, FEATURE_NAMESPACES));
        TRY(verb_setting_change(v, PB__SETTING_KIND__SETTING_NAMESPACE, domain, default_namespace_edit, &names));
    }
    verb_namespace_give(v, names, 0);
    return OK;
}

VERB(domain_default_namespace) = {
    .name = "domain default-namespace",
    .group = GROUP_MOVING_IN,
    .help = "show or set the default folder name prefix and hierarchy separator for new users of a domain",
    .params = domain_default_namespace_params,
    .fields = domain_default_namespace_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_SUCH_DOMAIN,
    .run = domain_default_namespace_run,
    .route = "PATCH /v1/domains/{domain}/default-namespace",
    .role = ROLE_TENANT,
};
