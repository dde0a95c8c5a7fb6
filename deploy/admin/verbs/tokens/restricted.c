#include "deploy/admin/verbs/tokens/restricted.h"

#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/tokens/bearer.h"

struct network_address verb_access_client(const char *client)
{
    struct network_address address = {{0}};
    (void)!network_address_parse(slice_str(client), &address);
    return address;
}

/* Leaves *out unchanged if the user or domain has no restrictions. */
static enum err restricted_setting_get(struct verb *v, const char *name, const Pb__Access **out)
{
    Pb__Setting *setting;
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_ACCESS, name, &setting));
    if (setting != NULL) {
        *out = setting->access;
    }
    return OK;
}

enum err verb_access_rules_read(struct verb *v, const char *user, const char *domain, struct access_rules *out)
{
    const Pb__Access *own = NULL;
    const Pb__Access *inherited = NULL;
    TRY(restricted_setting_get(v, user, &own));
    TRY(restricted_setting_get(v, domain, &inherited));
    *out = access_rules_combine(own, inherited);
    return OK;
}

enum err verb_access_lockout_guard(struct verb *v, const struct access_rules *after)
{
    const struct verb_bearer *bearer = verb_principal(v)->token;
    const struct network_address client = verb_access_client(bearer->client);
    if (access_rules_allow(after, LOGIN_CONSOLE, &client)) {
        return OK;
    }
    verb_code(v, "locks_out");
    return verb_fail(
        v, ERR_LOCKED, NULL,
        CODED("access.locks_out address client",
              "this change would lock you out, because access restrictions would stop %s from signing in here "
              "from %s"),
        verb_safe(&v->arena, bearer->person), bearer->client);
}
