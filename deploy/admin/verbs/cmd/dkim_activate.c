#include "deploy/admin/verbs/domains/dkim.h"
#include "deploy/admin/verbs/domains/zone.h"
#include "deploy/admin/verbs/verb.h"
#include "frontend/smtp/syntax/smtp_options.h"
#include "proto/base/scope.h"

/* A message is signed when it is submitted, also if it is scheduled. After our queue has let go of it, it may wait in
 * others for so long before it is verified. */
#define TRANSIT_S (2 * 24 * 3600)

static const struct verb_param dkim_activate_params[] = {
    VERB_DKIM_DOMAIN_PARAM,
    {"selector", PARAM_TEXT, PARAM_POSITION | PARAM_UNSCOPED,
     "Selector of the DKIM key to activate. By default, all pending keys are activated."},
    {"force", PARAM_FLAG, PARAM_OPTION, "Activate the keys without checking that they are published in DNS."},
    {NULL},
};

struct activation {
    const char *selector;       /* NULL: all pending keys */
    const struct zone_dns *dns; /* NULL: --force */
    int64_t overlap_s;
};

static enum err check_published(struct verb *v, struct verb_dkim *d, const struct zone_dns *dns, const Pb__DkimKey *key)
{
    struct zone_record r;
    TRY(zone_dkim_record(d->domain, key, &v->arena, &r));
    struct zone_verdict verdict = zone_check(dns, NULL, &r);
    if (verdict.status == ZONE_OK) {
        return OK;
    }
    verb_code(v, "not_in_dns");
    return verb_fail_on(v, ERR_NOPARENT, NULL, d->stored,
                        CODED("domain.key_unpublished name error",
                              "%s: %p. Publish what `domain dns` prints and try again, or add --force"),
                        r.name, NESTED(phrase_in(&verdict.why)));
}

static enum err activate_one(struct verb *v, struct verb_dkim *d, const struct activation *a, Pb__DkimKey *key)
{
    if (dkim_state_of(key, d->now_s) == DKIM_SIGNING) {
        return OK;
    }
    if (a->dns != NULL) {
        TRY(check_published(v, d, a->dns, key));
    }
    dkim_ring_activate(&d->ring, key, d->now_s, a->overlap_s);
    return OK;
}

static enum err activate_keys(struct verb *v, struct verb_dkim *d, void *user)
{
    const struct activation *a = user;
    if (a->selector != NULL) {
        Pb__DkimKey *key;
        TRY(verb_dkim_find(v, d, a->selector, &key));
        return activate_one(v, d, a, key);
    }
    for (size_t i = 0; i < d->ring.n_keys; i++) {
        if (dkim_state_of(d->ring.keys[i], d->now_s) == DKIM_PENDING) {
            TRY(activate_one(v, d, a, d->ring.keys[i]));
        }
    }
    if (dkim_ring_count(&d->ring, DKIM_SIGNING, d->now_s) == 0) {
        return verb_fail_on(v, ERR_NOTFOUND, NULL, d->stored,
                            CODED("dkim.none_pending",
                                  "the domain has no pending DKIM key to activate (see `pillarbox ctl dkim rotate`)"));
    }
    return OK;
}

static enum err dkim_activate_run(struct verb *v)
{
    struct verb_dkim d;
    SCOPED(config_fini) struct config config = {0};
    SCOPED(verb_zone_dns_close) struct zone_dns dns = {0};
    TRY(verb_dkim_open(v, verb_text(v, "domain"), &d));
    TRY(verb_config(v, &config));
    struct activation a = {.selector = verb_text(v, "selector"),
                           .overlap_s =
                               SMTP_RELEASE_DELAY_S_MAX + (int64_t)(config.relay_lifetime_ms / 1000) + TRANSIT_S};
    if (!verb_given(v, "force")) {
        TRY(verb_zone_dns_open(v, &config, &dns));
        a.dns = &dns;
    }
    TRY(verb_report(v, verb_dkim_change(v, &d, activate_keys, &a), d.stored));
    verb_dkim_key_rows(v, d.stored, &d.ring, d.now_s);
    return OK;
}

VERB(dkim_activate) = {
    .name = "dkim activate",
    .group = GROUP_START,
    .help = "start signing with the pending DKIM keys, or with the given key, instead of the current keys; the keys "
            "must be published in DNS unless --force is given",
    .params = dkim_activate_params,
    .rows = verb_dkim_key_cells,
    .forms = FORM_LINES,
    .errors = {VERB_DKIM_ERRORS},
    .run = dkim_activate_run,
    .route = "POST /v1/domains/{domain}/dkim/activate",
    .role = ROLE_TENANT,
};
