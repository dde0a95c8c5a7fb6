#include "deploy/program/verbs/domains/dkim.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/domains/zone.h"
#include "proto/base/scope.h"

/* After our queue has let go of a message, it may wait in others before it is verified. */
#define TRANSIT_S (2 * 24 * 3600)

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
    return verb_dkim_refuse(d, arena_printf(&v->arena,
                                            "%s: %s. Publish what `domain dns` prints and try again, or add --force",
                                            r.name, verdict.why));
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
        TRY(verb_dkim_find(d, a->selector, &key));
        return activate_one(v, d, a, key);
    }
    for (size_t i = 0; i < d->ring.n_keys; i++) {
        if (dkim_state_of(d->ring.keys[i], d->now_s) == DKIM_PENDING) {
            TRY(activate_one(v, d, a, d->ring.keys[i]));
        }
    }
    if (dkim_ring_count(&d->ring, DKIM_SIGNING, d->now_s) == 0) {
        return verb_dkim_refuse(d, "no key is pending (see `pillarbox ctl dkim rotate`)");
    }
    return OK;
}

static int dkim_activate_run(struct verb *v, int argc, char **argv)
{
    bool force = ctl_flag(&argc, argv, "--force");
    struct verb_dkim d;
    SCOPED(config_fini) struct config config = {0};
    SCOPED(verb_zone_dns_close) struct zone_dns dns = {0};
    if (argc < 1 || argc > 2) {
        return CTL_USAGE;
    }
    if (!verb_dkim_open(v, "dkim activate", argv[0], &d) || !old_server_config(v, &config)) {
        return 1;
    }
    struct activation a = {.overlap_s = (int64_t)(config.relay_lifetime_ms / 1000) + TRANSIT_S};
    if (argc == 2) {
        a.selector = argv[1];
    }
    if (!force) {
        if (!verb_zone_dns_open(v, &config, &dns)) {
            return 1;
        }
        a.dns = &dns;
    }
    enum err e = verb_dkim_change(v, &d, activate_keys, &a);
    if (e != OK) {
        return verb_dkim_fail(&d, e);
    }
    ctl_out_list(v, NULL);
    verb_dkim_print_keys(v, d.stored, &d.ring, d.now_s);
    ctl_out_end(v);
    return 0;
}

VERB(dkim_activate) = {
    .name = "dkim activate",
    .old_args = "DOMAIN [SELECTOR] [--force]",
    .help = "let the pending keys, or this one, sign in place of the present ones, if DNS has them (or with --force)",
    .old_run = dkim_activate_run,
};
