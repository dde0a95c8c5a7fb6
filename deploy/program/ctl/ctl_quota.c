#include "deploy/program/ctl/ctl_quota.h"

#include <inttypes.h>

#include "deploy/program/ctl/ctl_setting.h"

enum err ctl_quota_default(struct ctl *c, const char *domain, struct ctl_quota *out)
{
    Pb__Setting *setting = NULL;
    enum err e = ctl_setting_get(c, PB__SETTING_KIND__SETTING_QUOTA, domain, &setting);
    if (e != ERR_UNSUPPORTED) { /* an older node has no settings */
        TRY(e);
    }
    *out = (struct ctl_quota){.bytes = 0};
    if (setting != NULL) {
        *out = (struct ctl_quota){.bytes = setting->quota->bytes, .messages = setting->quota->messages};
    }
    return OK;
}

const char *ctl_quota_words(struct ctl *c, uint64_t bytes, uint64_t messages)
{
    return arena_printf(&c->arena, "quota_bytes=%" PRIu64 " quota_messages=%" PRIu64, bytes, messages);
}
