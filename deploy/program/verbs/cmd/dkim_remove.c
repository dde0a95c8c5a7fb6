#include "deploy/program/verbs/domains/dkim.h"

struct removal {
    const char *selector;
    bool force;
};

static enum err remove_key(struct verb *v, struct verb_dkim *d, void *user)
{
    const struct removal *r = user;
    Pb__DkimKey *key;
    (void)v;
    TRY(verb_dkim_find(d, r->selector, &key));
    enum dkim_state state = dkim_state_of(key, d->now_s);
    if (state == DKIM_SIGNING && !r->force) {
        return verb_dkim_refuse(d, "the key signs the domain's mail: `dkim rotate` first, or add --force");
    }
    if (state == DKIM_RETIRED && !r->force) {
        return verb_dkim_refuse(
            d, "mail that the key signed may be on its way: wait until it has expired, or add --force");
    }
    dkim_ring_remove(&d->ring, key);
    return OK;
}

static int dkim_remove_run(struct verb *v, int argc, char **argv)
{
    struct removal r = {.force = ctl_flag(&argc, argv, "--force")};
    struct verb_dkim d;
    if (argc != 2) {
        return CTL_USAGE;
    }
    if (!verb_dkim_open(v, "dkim remove", argv[0], &d)) {
        return 1;
    }
    r.selector = argv[1];
    enum err e = verb_dkim_change(v, &d, remove_key, &r);
    if (e != OK) {
        return verb_dkim_fail(&d, e);
    }
    return 0;
}

VERB(dkim_remove) = {
    .name = "dkim remove",
    .old_args = "DOMAIN SELECTOR [--force]",
    .help = "delete a DKIM key; --force: also one that signs or is retired",
    .old_run = dkim_remove_run,
};
