#include "deploy/admin/verbs/context/role.h"

const struct verb_principal *verb_principal(const struct verb *v)
{
    static const struct verb_principal at_ctl = {.role = ROLE_OPERATOR};
    if (v->caller->principal == NULL) {
        return &at_ctl;
    }
    return v->caller->principal;
}

bool verb_has_role(const struct verb *v, enum verb_role role)
{
    const enum verb_role own = verb_principal(v)->role;
    return own == ROLE_OPERATOR || (own != ROLE_UNSET && own <= role);
}

bool verb_is_scoped(const struct verb *v)
{
    return !verb_has_role(v, ROLE_PROVIDER);
}

const char *verb_role_name(enum verb_role role)
{
    static const char *const names[] = {"operator", "operator", "provider", "tenant", "domain", "user", "anyone"};
    return names[role];
}
