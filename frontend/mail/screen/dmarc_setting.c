#include "frontend/mail/screen/dmarc_setting.h"

#include "frontend/backend/settings.h"
#include "frontend/verify/resolver.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define LOOKUP_BYTES_MAX (1024 * 1024)
#define AUTHORLESS_BYTES_MAX (16 * 1024)

static bool begins_field(struct slice text, const char *name)
{
    if (!slice_istarts_with(text, name)) {
        return false;
    }
    size_t at = strlen(name);
    while (at < text.n && text.p[at] <= ' ') {
        at++;
    }
    return at < text.n && text.p[at] == ':';
}

/* Mail programs differ on where a field begins, and some show Sender in place of a missing From. None finds a field
 * behind a visible character, as in a signature's "h=subject:from:to". A long header may be incomplete. */
bool dmarc_may_name_author(struct slice header)
{
    bool found = header.n > AUTHORLESS_BYTES_MAX;
    for (size_t i = 0; i < header.n && !found; i++) {
        const struct slice rest = slice_sub(header, i, header.n);
        const bool may_begin = i == 0 || header.p[i - 1] <= ' ' || header.p[i - 1] > '~';
        found = may_begin && (begins_field(rest, "From") || begins_field(rest, "Sender"));
    }
    return found;
}

enum dmarc_policy dmarc_setting_default(struct slice header)
{
    return dmarc_may_name_author(header) ? DMARC_POLICY_QUARANTINE : DMARC_POLICY_NONE;
}

bool dmarc_default_accepts_undecided(const struct dns *dns, struct dmarc_disposition asked)
{
    return asked.undecided && asked.policy == DMARC_POLICY_NONE && dns_has_only_failed(dns);
}

static enum dmarc_policy policy_of_setting(const Pb__Setting *setting, enum dmarc_policy unset)
{
    if (setting == NULL || setting->incoming == NULL) {
        return unset;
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
enum err dmarc_setting_get(struct backend *b, const char *address, enum dmarc_policy unset, enum dmarc_policy *out)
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
    *out = policy_of_setting(setting, unset);
    return OK;
}
