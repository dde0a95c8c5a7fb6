#include "deploy/program/verbs/users/usage.h"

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

/* Scripts get the 0. */
static const char *quota_shown(const struct verb *v, uint64_t quota)
{
    return quota == 0 && verb_form(v) == FORM_TABLE ? "none" : NULL;
}

void verb_usage_print(struct verb *v, const char *user, const struct verb_usage *u,
                      void (*print)(struct verb *v, const struct ctl_cell *cells, size_t n))
{
    print(v, CTL_CELLS(
                 {CTL_TEXT("user", user)}, {CTL_BYTES("used_bytes", u->used_bytes), .title = "used"},
                 {CTL_BYTES("quota_bytes", u->quota_bytes), .title = "quota", .shown = quota_shown(v, u->quota_bytes)},
                 {CTL_NUMBER("used_messages", u->used_messages), .title = "messages"},
                 {CTL_NUMBER("quota_messages", u->quota_messages), .title = "message quota",
                  .shown = quota_shown(v, u->quota_messages)},
                 {CTL_NUMBER("percent", verb_usage_percent(u)), .none = !verb_usage_has_quota(u)},
                 {CTL_BYTES("kept_bytes", u->kept_bytes), .title = "kept"},
                 {CTL_NUMBER("kept_messages", u->kept_messages)}));
}

void verb_usage_give(struct verb *v, const char *user, const struct verb_usage *u,
                     void (*give)(struct verb *v, struct verb_value *values, size_t n))
{
    give(v, VERB_VALUES({"user", .text = user}, {"used_bytes", .number = u->used_bytes},
                        {"quota_bytes", .number = u->quota_bytes, .shown = quota_shown(v, u->quota_bytes)},
                        {"used_messages", .number = u->used_messages},
                        {"quota_messages", .number = u->quota_messages, .shown = quota_shown(v, u->quota_messages)},
                        {"percent", .number = verb_usage_percent(u), .none = !verb_usage_has_quota(u)},
                        {"kept_bytes", .number = u->kept_bytes}, {"kept_messages", .number = u->kept_messages}));
}
