#include "proto/settings/provider_rules.h"

#include <string.h>

#include "proto/base/slice.h"
#include "proto/mail/access_rules.h"
#include "proto/mail/rights.h"

bool provider_access_is_evaded(const struct setting_replacement *r)
{
    const Pb__AccessRule *now = access_rule_of(r->now->access, ACCESS_PROVIDER);
    const Pb__AccessRule *after = access_rule_of(r->domain != NULL ? r->domain->access : NULL, ACCESS_PROVIDER);
    const struct access_rules alone = access_rules_combine(&(Pb__Access){.provider = r->now->access->provider}, NULL);
    const bool restricts = alone.denied_protocols != 0 || access_rules_have_networks(&alone);
    return restricts && !access_rule_equal(now, after);
}

static bool journal_binds(const Pb__Setting *setting, uint64_t tenant)
{
    return setting != NULL && setting->journal->by_provider && setting->journal->tenant == tenant;
}

bool provider_journal_is_evaded(const struct setting_replacement *r)
{
    if (!journal_binds(r->now, r->tenant)) {
        return false;
    }
    if (!journal_binds(r->domain, r->tenant)) {
        return true;
    }
    const Pb__Journal *now = r->now->journal;
    const Pb__Journal *after = r->domain->journal;
    const bool same_target = now->account == after->account && (now->account != 0 || strcmp(now->to, after->to) == 0);
    return !same_target || (now->junk && !after->junk);
}

/* Returns NULL if `values` is NULL, or does not have the limit. */
static const Pb__LimitValue *limit_in(const Pb__LimitValues *values, const ProtobufCFieldDescriptor *limit)
{
    const Pb__LimitValue *value = NULL;
    if (values != NULL) {
        memcpy(&value, (const char *)values + limit->offset, sizeof(const Pb__LimitValue *));
    }
    return value;
}

/* Returns true if a limit of `now` is higher or missing in the first of the `n` layers that has it. 0 is no limit. */
static bool limits_rise(const Pb__LimitValues *now, const Pb__LimitValues *const *layers, size_t n)
{
    for (unsigned f = 0; f < pb__limit_values__descriptor.n_fields; f++) {
        const ProtobufCFieldDescriptor *limit = &pb__limit_values__descriptor.fields[f];
        const Pb__LimitValue *before = limit_in(now, limit);
        const Pb__LimitValue *after = NULL;
        for (size_t i = 0; i < n && after == NULL; i++) {
            after = limit_in(layers[i], limit);
        }
        if (before != NULL && before->value != 0 &&
            (after == NULL || after->value == 0 || after->value > before->value)) {
            return true;
        }
    }
    return false;
}

bool provider_limits_are_evaded(const struct setting_replacement *r)
{
    static const Pb__SendLimits none = PB__SEND_LIMITS__INIT;
    const Pb__SendLimits *domain = &none;
    if (r->domain != NULL) {
        domain = r->domain->limits;
    }
    const Pb__SendLimits *cluster = &none;
    if (r->cluster != NULL) {
        cluster = r->cluster->limits;
    }
    const Pb__LimitValues *each[] = {domain->each, cluster->each, r->limits};
    const Pb__LimitValues *total[] = {domain->total};
    return limits_rise(r->now->limits->each, each, 3) || limits_rise(r->now->limits->total, total, 1);
}

bool provider_sharing_is_evaded(const struct setting_replacement *r)
{
    const Pb__Setting *after = r->domain != NULL ? r->domain : r->cluster;
    return r->now->sharing->anyone_max < (after != NULL ? after->sharing->anyone_max : SHARE_ANYONE_DEFAULT);
}

static bool scripts_have(const Pb__Setting *setting, const Pb__GlobalScript *wanted)
{
    for (size_t i = 0; setting != NULL && i < setting->sieve_global->n_scripts; i++) {
        const Pb__GlobalScript *s = setting->sieve_global->scripts[i];
        if (strcmp(s->name, wanted->name) == 0 &&
            slice_eq(slice_make(s->text.data, s->text.len), slice_make(wanted->text.data, wanted->text.len))) {
            return true;
        }
    }
    return false;
}

bool provider_scripts_are_evaded(const struct setting_replacement *r)
{
    for (size_t i = 0; i < r->now->sieve_global->n_scripts; i++) {
        if (!scripts_have(r->domain, r->now->sieve_global->scripts[i])) {
            return true;
        }
    }
    return false;
}
