#include "deploy/program/ctl/ctl_dkim.h"

struct removal {
    const char *selector;
    bool force;
};

static enum err remove_key(struct ctl *c, struct ctl_dkim *d, void *user)
{
    const struct removal *r = user;
    Pb__DkimKey *key;
    (void)c;
    TRY(ctl_dkim_find(d, r->selector, &key));
    enum dkim_state state = dkim_state_of(key, d->now_s);
    if (state == DKIM_SIGNING && !r->force) {
        return ctl_dkim_refuse(d, "the key signs the domain's mail: `dkim rotate` first, or add --force");
    }
    if (state == DKIM_RETIRED && !r->force) {
        return ctl_dkim_refuse(d,
                               "mail that the key signed may be on its way: wait until it has expired, or add --force");
    }
    dkim_ring_remove(&d->ring, key);
    return OK;
}

static int dkim_remove_run(struct ctl *c, int argc, char **argv)
{
    struct removal r = {.force = ctl_flag(&argc, argv, "--force")};
    struct ctl_dkim d;
    if (argc != 2) {
        return CTL_USAGE;
    }
    if (!ctl_dkim_open(c, "dkim remove", argv[0], &d)) {
        return 1;
    }
    r.selector = argv[1];
    enum err e = ctl_dkim_change(c, &d, remove_key, &r);
    if (e != OK) {
        return ctl_dkim_fail(&d, e);
    }
    return 0;
}

CTL_CMD(dkim_remove) = {
    .name = "dkim remove",
    .args = "DOMAIN SELECTOR [--force]",
    .help = "delete a DKIM key; --force: also one that signs or is retired",
    .run = dkim_remove_run,
};
