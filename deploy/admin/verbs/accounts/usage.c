#include "deploy/admin/verbs/accounts/usage.h"

#include "proto/base/minmax.h"

struct verb_usage verb_usage_of(const Pb__ReadAccountResult *account)
{
    return (struct verb_usage){.used_bytes = account->used_bytes,
                               .used_messages = account->used_messages,
                               .quota_bytes = account->quota_bytes,
                               .quota_messages = account->quota_messages,
                               .kept_bytes = account->kept_bytes,
                               .kept_messages = account->kept_messages};
}

bool verb_usage_has_quota(const struct verb_usage *u)
{
    return u->quota_bytes != 0 || u->quota_messages != 0;
}

static uint64_t percent_of(uint64_t used, uint64_t quota)
{
    if (quota == 0) {
        return 0;
    }
    return used * 100 / quota;
}

uint64_t verb_usage_percent(const struct verb_usage *u)
{
    return u64_max(percent_of(u->used_bytes, u->quota_bytes), percent_of(u->used_messages, u->quota_messages));
}

const char *verb_quota_shown(const struct verb *v, uint64_t quota)
{
    return quota == 0 && verb_form(v) == FORM_TABLE ? "none" : NULL;
}

void verb_usage_give(struct verb *v, const char *user, const struct verb_usage *u,
                     void (*give)(struct verb *v, struct verb_value *values, size_t n))
{
    give(v,
         VERB_VALUES({"user", .text = user}, {"used_bytes", .number = u->used_bytes},
                     {"quota_bytes", .number = u->quota_bytes, .shown = verb_quota_shown(v, u->quota_bytes)},
                     {"used_messages", .number = u->used_messages},
                     {"quota_messages", .number = u->quota_messages, .shown = verb_quota_shown(v, u->quota_messages)},
                     {"percent", .number = verb_usage_percent(u), .none = !verb_usage_has_quota(u)},
                     {"kept_bytes", .number = u->kept_bytes}, {"kept_messages", .number = u->kept_messages}));
}
