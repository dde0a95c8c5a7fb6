#include "deploy/admin/verbs/domains/own_mx.h"

#include "deploy/admin/verbs/domains/public.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define WHY_BYTES_MAX 4096
#define HOSTS_RESOLVED_MAX 10 /* The domain's owner chooses the number of its records. */

static enum err own_mx_add(struct verb_own_mx *own, const char *name, struct arena *texts)
{
    enum err e = zone_host_parse(name, texts, &own->hosts[own->n]);
    if (e == ERR_INVAL) {
        return OK;
    }
    TRY(e);
    own->n++;
    return OK;
}

enum err verb_own_mx_read(struct verb *v, const struct config *config, struct arena *texts, struct verb_own_mx *out)
{
    struct public_values profile;
    struct zone_hosts mx;
    struct verb_own_mx own = {.n = 0};
    SCOPED_BUF(why, WHY_BYTES_MAX);
    TRY(verb_fail_coded(v, verb_public_get(v, config, &profile, &why), "public.unreadable", &why));
    TRY(verb_fail_coded(v, zone_mx_parse(profile.mx.text, &v->arena, &mx, &why), "public.bad_mx", &why));
    for (size_t i = 0; i < mx.n; i++) {
        TRY(own_mx_add(&own, mx.list[i], texts));
    }
    TRY(own_mx_add(&own, profile.hostname.text, texts));
    TRY(own_mx_add(&own, config->hostname, texts));
    *out = own;
    return OK;
}

static bool own_mx_has_name(const struct verb_own_mx *own, struct slice host)
{
    for (size_t i = 0; i < own->n; i++) {
        if (slice_ieq_str(host, own->hosts[i])) {
            return true;
        }
    }
    return false;
}

bool verb_own_mx_is_named(const struct verb_own_mx *own, const struct dns_answer *mx)
{
    for (size_t i = 0; i < mx->n_records; i++) {
        if (own_mx_has_name(own, mx->records[i].data)) {
            return true;
        }
    }
    return false;
}

static enum err own_mx_match(const struct verb_own_mx *own, const struct zone_dns *dns, struct slice host,
                             bool *io_ours)
{
    *io_ours = *io_ours || own_mx_has_name(own, host);
    for (size_t i = 0; i < own->n; i++) {
        TRY(zone_dns_same_host(dns, host, own->hosts[i], io_ours));
    }
    return OK;
}

/* A customer who leaves often keeps our host as a backup MX, which then gets no mail. */
enum err verb_own_mx_is_first(const struct verb_own_mx *own, const struct zone_dns *dns, const char *domain,
                              const struct dns_answer *mx, bool *out)
{
    uint32_t first = UINT16_MAX;
    bool ours = false;
    if (mx->n_records == 0) { /* RFC 5321, 5.1: the domain itself is the implicit MX host. */
        TRY(own_mx_match(own, dns, slice_str(domain), &ours));
    }
    for (size_t i = 0; i < mx->n_records; i++) {
        first = u32_min(first, mx->records[i].preference);
    }
    for (size_t i = 0, resolved = 0; i < mx->n_records && resolved < HOSTS_RESOLVED_MAX; i++) {
        if (mx->records[i].preference == first) {
            resolved++;
            TRY(own_mx_match(own, dns, mx->records[i].data, &ours));
        }
    }
    *out = ours;
    return OK;
}
