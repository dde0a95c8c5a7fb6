#include "deploy/admin/verbs/recovery/published_key.h"

#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/zone/zone_check.h"
#include "deploy/config/connections/routing.h"
#include "frontend/sign/dkim_ring.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define KEY_LOOKUP_MS 2000
#define DNS_REASON_BYTES_MAX 4096

/* Many receivers do not verify Ed25519 signatures, so the RSA key decides if there is one. ERR_NOTFOUND. */
static enum err signing_record_find(struct verb *v, const char *domain, struct zone_record *out)
{
    const Pb__DkimKey *chosen = NULL;
    Pb__Setting *setting;
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_DKIM, domain, &setting));
    for (size_t i = 0; setting != NULL && i < setting->dkim->n_keys; i++) {
        const Pb__DkimKey *key = setting->dkim->keys[i];
        if (dkim_state_of(key, clock_wall_s(clock_system())) == DKIM_SIGNING &&
            (chosen == NULL || key->algorithm == PB__DKIM_KEY__ALGORITHM__RSA)) {
            chosen = key;
        }
    }
    if (chosen == NULL) {
        return ERR_NOTFOUND;
    }
    TRY(verb_domain_new(v, domain, &domain));
    return zone_dkim_record(domain, chosen, &v->arena, out);
}

static enum err key_record_lookup(void *client, const char *name, enum dns_type type, struct arena *arena,
                                  struct dns_answer *out)
{
    return dns_lookup(client, name, type, arena, out);
}

bool verb_signing_key_is_published(struct verb *v, const struct config *config, const char *domain)
{
    struct dns_config cfg = routing_dns_config(config);
    struct zone_record record;
    struct dns *client;
    SCOPED_BUF(why, DNS_REASON_BYTES_MAX);
    cfg.timeout_ms = u64_min(cfg.timeout_ms, KEY_LOOKUP_MS);
    cfg.probes = false;
    if (signing_record_find(v, domain, &record) != OK || dns_open(&cfg, &client, &why) != OK) {
        return false;
    }
    const struct zone_dns dns = {.lookup = key_record_lookup, .user = client, .arena = &v->arena};
    const bool published = zone_check(&dns, NULL, &record).status == ZONE_OK;
    dns_close(client);
    return published;
}
