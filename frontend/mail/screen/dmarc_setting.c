#include "frontend/mail/screen/dmarc_setting.h"

#include "frontend/backend/settings.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define LOOKUP_BYTES_MAX (1024 * 1024)

static enum dmarc_policy policy_of_setting(const Pb__Setting *setting)
{
    if (setting == NULL || setting->incoming == NULL) {
        return DMARC_POLICY_NONE;
    }
    if (setting->incoming->dmarc == PB__INCOMING__POLICY__REJECT) {
        return DMARC_POLICY_REJECT;
    }
    if (setting->incoming->dmarc == PB__INCOMING__POLICY__QUARANTINE) {
        return DMARC_POLICY_QUARANTINE;
    }
    return DMARC_POLICY_NONE;
}

/* The directory says how the domain is spelled there. */
enum err dmarc_setting_get(struct backend *b, const char *address, enum dmarc_policy *out)
{
    const Pb__ReadResolveResult *r = NULL;
    const Pb__Setting *setting = NULL;
    SCOPED_ARENA(arena, LOOKUP_BYTES_MAX);
    char *postmaster = arena_printf(&arena, "postmaster@%s", mail_address_domain(address));
    TRY_ALLOC(postmaster);
    if (backend_has(b, FEATURE_INCOMING)) {
        TRY(backend_resolve(b, slice_str(postmaster), &arena, &r));
        TRY(settings_get(b, PB__SETTING_KIND__SETTING_INCOMING, r->domain, &arena, &setting));
    }
    *out = policy_of_setting(setting);
    return OK;
}
