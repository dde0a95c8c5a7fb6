#include "deploy/admin/verbs/accounts/quota.h"

#include <inttypes.h>

#include "deploy/admin/verbs/directory/setting.h"

enum err verb_quota_default(struct verb *v, const char *domain, struct verb_quota *out)
{
    Pb__Setting *setting = NULL;
    enum err e = verb_setting_get(v, PB__SETTING_KIND__SETTING_QUOTA, domain, &setting);
    if (e != ERR_UNSUPPORTED) { /* an older node has no settings */
        TRY(e);
    }
    *out = (struct verb_quota){.bytes = 0};
    if (setting != NULL) {
        *out = (struct verb_quota){.bytes = setting->quota->bytes, .messages = setting->quota->messages};
    }
    return OK;
}

const char *verb_quota_words(struct verb *v, uint64_t bytes, uint64_t messages)
{
    return arena_printf(&v->arena, "quota_bytes=%" PRIu64 " quota_messages=%" PRIu64, bytes, messages);
}

void verb_quota_removal_warn(struct verb *v, uint64_t had)
{
    if (had != 0 && !verb_given(v, "messages")) {
        verb_warn(v,
                  CODED("quota.messages_removed limit",
                        "the limit of %" PRIu64 " messages is removed, because the new quota specifies only a size"),
                  had);
    }
}
