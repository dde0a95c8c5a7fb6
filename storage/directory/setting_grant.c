#include "storage/directory/setting_grant.h"

#include "proto/base/piece.h"
#include "proto/message/idn.h"
#include "proto/schema/setting.pb-c.h"

static const struct {
    bool mx;
    bool relay;
} readable[] = {
    [PB__SETTING_KIND__SETTING_IDENTITIES] = {.mx = true, .relay = true},
    [PB__SETTING_KIND__SETTING_SRS] = {.mx = true, .relay = true},
    [PB__SETTING_KIND__SETTING_SRS_SENDER] = {.mx = true, .relay = true},
    [PB__SETTING_KIND__SETTING_INCOMING] = {.mx = true, .relay = true},
    [PB__SETTING_KIND__SETTING_SIEVE_GLOBAL] = {.mx = true, .relay = true},
    [PB__SETTING_KIND__SETTING_VACATION] = {.mx = true, .relay = true},
    [PB__SETTING_KIND__SETTING_SHARING] = {.mx = true, .relay = true},
    [PB__SETTING_KIND__SETTING_ANYONE_OWNERS] = {.mx = true, .relay = true},
    [PB__SETTING_KIND__SETTING_DOMAIN_RENAME] = {.mx = true, .relay = true},
    [PB__SETTING_KIND__SETTING_DELIMITERS] = {.mx = true, .relay = true},
    [PB__SETTING_KIND__SETTING_BRAND] = {.mx = true, .relay = true},
    [PB__SETTING_KIND__SETTING_SENDERS] = {.mx = true, .relay = true},
    [PB__SETTING_KIND__SETTING_TENANT_HOLD] = {.mx = true, .relay = true},
    [PB__SETTING_KIND__SETTING_JOURNAL] = {.mx = true, .relay = true},
    [PB__SETTING_KIND__SETTING_ACME_HOST] = {.mx = true},
    [PB__SETTING_KIND__SETTING_ACME_CHALLENGES] = {.mx = true},
    [PB__SETTING_KIND__SETTING_DKIM] = {.relay = true},
    [PB__SETTING_KIND__SETTING_LIMITS] = {.relay = true},
    [PB__SETTING_KIND__SETTING_ROUTE] = {.relay = true},
    [PB__SETTING_KIND__SETTING_STS] = {.relay = true},
    [PB__SETTING_KIND__SETTING_RECIPIENTS] = {.relay = true},
    [PB__SETTING_KIND__SETTING_SOURCE] = {.relay = true},
    [PB__SETTING_KIND__SETTING_LOGIN_NAMES] = {.relay = true},
    [PB__SETTING_KIND__SETTING_REPORT_LEASE] = {.relay = true},
};

static bool is_readable(const struct grant_context *g, Pb__SettingKind kind)
{
    if ((size_t)kind >= sizeof(readable) / sizeof(readable[0])) {
        return false;
    }
    return (g->caller == RESTRICTED_MX && readable[kind].mx) || (g->caller == RESTRICTED_RELAY && readable[kind].relay);
}

static bool is_mx_host(const struct grant_context *g, const char *name)
{
    for (struct slice rest = slice_str(g->mx_hosts); rest.n > 0;) {
        struct slice host;
        if (idn_to_ascii(g->arena, piece_take(&rest, ','), &host) == OK && slice_ieq_str(host, name)) {
            return true;
        }
    }
    return false;
}

/* Only routes are listed. */
enum err setting_grant_read(struct grant_context *g, const void *request)
{
    const Pb__ReadSettings *req = request;
    TRY(grant_if(is_readable(g, req->kind) && !req->unproven));
    TRY(grant_if(req->name[0] != '\0' || req->kind == PB__SETTING_KIND__SETTING_ROUTE));
    TRY(grant_if(req->kind != PB__SETTING_KIND__SETTING_BRAND || req->name[0] == '@'));
    TRY(grant_if(req->kind != PB__SETTING_KIND__SETTING_TENANT_HOLD || req->name[0] == '@'));
    return grant_if(req->kind != PB__SETTING_KIND__SETTING_ACME_HOST || is_mx_host(g, req->name));
}

/* The first SRS key and the senders of SRS. A relay also keeps MTA-STS policies and the lease for reports. */
enum err setting_grant_write(struct grant_context *g, const void *request)
{
    const Pb__OpSettingSet *op = request;
    TRY(grant_if(op->setting != NULL));
    const Pb__SettingKind kind = op->setting->kind;
    if (kind == PB__SETTING_KIND__SETTING_SRS) {
        return grant_if(op->compare && op->setting->version == 0);
    }
    if (kind == PB__SETTING_KIND__SETTING_SRS_SENDER) {
        return grant_if(!op->remove);
    }
    return grant_if(g->caller == RESTRICTED_RELAY &&
                    (kind == PB__SETTING_KIND__SETTING_STS || kind == PB__SETTING_KIND__SETTING_REPORT_LEASE));
}
