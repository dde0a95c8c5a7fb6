#include "storage/directory/access_settings.h"

#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/directory/settings.h"

#define ACCESS_EMPTIED_MAX 1000

static enum err access_setting_get(const struct store *s, const char *name, struct arena *a, const Pb__Access **out)
{
    Pb__Setting *setting = NULL;
    TRY(store_optional(dir_setting_get(s, PB__SETTING_KIND__SETTING_ACCESS, name, a, &setting)));
    if (setting != NULL) {
        *out = setting->access;
    }
    return OK;
}

enum err dir_access_rules(const struct store *s, const char *user, struct arena *a, struct access_rules *out)
{
    const Pb__Access *own = NULL;
    const Pb__Access *inherited = NULL;
    uint32_t count;
    TRY(dir_setting_count(s, PB__SETTING_KIND__SETTING_ACCESS, &count));
    if (count > 0) {
        TRY(access_setting_get(s, user, a, &own));
        TRY(access_setting_get(s, mail_address_domain(user), a, &inherited));
    }
    *out = access_rules_combine(own, inherited);
    return OK;
}

enum err dir_access_answer(const struct store *s, const Pb__AccessQuestion *q, protobuf_c_boolean *out)
{
    struct network_address client;
    struct access_rules rules;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    if (strlen(q->user) > DIR_ADDRESS_BYTES_MAX || (q->client.len != 0 && q->client.len != sizeof(client.b))) {
        return ERR_INVAL;
    }
    if (q->client.len != 0) {
        memcpy(client.b, q->client.data, sizeof(client.b));
    }
    TRY(dir_access_rules(s, q->user, &arena, &rules));
    *out = access_rules_allow(&rules, q->protocol, q->client.len != 0 ? &client : NULL);
    return OK;
}

enum err dir_access_summary(const struct store *s, const char *user, uint32_t *out_denied_protocols,
                            bool *out_has_networks)
{
    struct access_rules rules;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(dir_access_rules(s, user, &arena, &rules));
    *out_denied_protocols = rules.denied_protocols;
    *out_has_networks = access_rules_have_networks(&rules);
    return OK;
}

enum err dir_access_is_restricted(const struct store *s, bool *out)
{
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    const char *after = "";
    *out = true;
    for (unsigned i = 0; i < ACCESS_EMPTIED_MAX; i++) {
        Pb__Setting *setting;
        const enum err e = dir_setting_next(s, PB__SETTING_KIND__SETTING_ACCESS, after, &arena, &setting);
        if (e != OK) {
            *out = false;
            return store_optional(e);
        }
        if (!access_rule_is_empty(access_rule_of(setting->access, ACCESS_PROVIDER)) ||
            !access_rule_is_empty(access_rule_of(setting->access, ACCESS_CUSTOMER))) {
            break;
        }
        after = setting->name;
    }
    return OK;
}
