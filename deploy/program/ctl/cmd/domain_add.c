#include <stdio.h>

#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_dkim.h"
#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_names.h"

static enum err domain_add(struct ctl *c, const char *domain, bool *out_new)
{
    Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
    const char *name = domain;
    enum err e = ctl_domain_find(c, domain, &name);
    *out_new = e == ERR_NOTFOUND; /* in neither spelling */
    if (*out_new) {
        e = ctl_domain_new(c, domain, &name);
    }
    TRY(e);
    op.name = (char *)(uintptr_t)name;
    ctl_audit(c, name, *out_new ? "" : "hosted=yes", "hosted=yes");
    return ctl_call(c, (struct shard_id){0}, (struct account_id){0}, METHOD_DOMAIN_SET, &op.base, NULL);
}

/* They sign at once: until they are published, receivers treat the mail as unsigned (RFC 6376, 6.1). */
static enum err first_keys(struct ctl *c, struct ctl_dkim *d, void *user)
{
    (void)user;
    if (d->ring.n_keys > 0) { /* somebody else has added the domain at the same time */
        return OK;
    }
    TRY(ctl_dkim_generate(c, d));
    for (size_t i = 0; i < d->ring.n_keys; i++) {
        dkim_ring_activate(&d->ring, d->ring.keys[i], d->now_s, 0);
    }
    return OK;
}

static int add_keys(struct ctl *c, const char *domain)
{
    struct ctl_dkim d;
    enum err e = ERR_UNAVAILABLE;
    if (ctl_dkim_open(c, "domain add", domain, &d)) {
        e = ctl_dkim_change(c, &d, first_keys, NULL);
    }
    if (e == OK) {
        return 0;
    }
    bool upgrading = e == ERR_UNSUPPORTED;
    fprintf(stderr,
            "pillarbox ctl: %s was added without DKIM keys (%s); `pillarbox ctl dkim rotate` makes them later\n",
            domain, upgrading ? "some node runs an older version" : err_text(e));
    return !upgrading;
}

static int domain_add_run(struct ctl *c, int argc, char **argv)
{
    bool no_dkim = ctl_flag(&argc, argv, "--no-dkim");
    bool is_new;
    const char *in_dns;
    if (argc != 1) {
        return CTL_USAGE;
    }
    if (!ctl_new_domain_check("domain add", argv[0])) {
        return 1;
    }
    enum err e = domain_add(c, argv[0], &is_new);
    if (e != OK) {
        return ctl_fail("domain add", argv[0], e);
    }
    if (!is_new || no_dkim || ctl_dns_name(c, argv[0], &in_dns) == ERR_INVAL) {
        return 0;
    }
    return add_keys(c, argv[0]);
}

CTL_CMD(domain_add) = {
    .name = "domain add",
    .args = "DOMAIN [--no-dkim]",
    .help = "accept mail for a domain, and make its DKIM keys; `domain dns` then prints what to publish",
    .run = domain_add_run,
};
