#include <stdio.h>

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/domains/dkim.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/directory/names.h"

static enum err domain_add(struct verb *v, const char *domain, bool *out_new)
{
    Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
    const char *name = domain;
    enum err e = verb_domain_find(v, domain, &name);
    *out_new = e == ERR_NOTFOUND; /* in neither spelling */
    if (*out_new) {
        e = verb_domain_new(v, domain, &name);
    }
    TRY(e);
    op.name = (char *)(uintptr_t)name;
    verb_audit(v, name, *out_new ? "" : "hosted=yes", "hosted=yes");
    return verb_call(v, (struct shard_id){0}, (struct account_id){0}, METHOD_DOMAIN_SET, &op.base, NULL);
}

/* They sign at once: until they are published, receivers treat the mail as unsigned (RFC 6376, 6.1). */
static enum err first_keys(struct verb *v, struct verb_dkim *d, void *user)
{
    (void)user;
    if (d->ring.n_keys > 0) { /* somebody else has added the domain at the same time */
        return OK;
    }
    TRY(verb_dkim_generate(v, d));
    for (size_t i = 0; i < d->ring.n_keys; i++) {
        dkim_ring_activate(&d->ring, d->ring.keys[i], d->now_s, 0);
    }
    return OK;
}

static int add_keys(struct verb *v, const char *domain)
{
    struct verb_dkim d;
    enum err e = ERR_UNAVAILABLE;
    if (verb_dkim_open(v, "domain add", domain, &d)) {
        e = verb_dkim_change(v, &d, first_keys, NULL);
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

static int domain_add_run(struct verb *v, int argc, char **argv)
{
    bool no_dkim = ctl_flag(&argc, argv, "--no-dkim");
    bool is_new;
    const char *in_dns;
    if (argc != 1) {
        return CTL_USAGE;
    }
    if (!old_new_domain_check("domain add", argv[0])) {
        return 1;
    }
    enum err e = domain_add(v, argv[0], &is_new);
    if (e != OK) {
        return old_fail("domain add", argv[0], e);
    }
    if (!is_new || no_dkim || verb_dns_name(v, argv[0], &in_dns) == ERR_INVAL) {
        return 0;
    }
    return add_keys(v, argv[0]);
}

VERB(domain_add) = {
    .name = "domain add",
    .old_args = "DOMAIN [--no-dkim]",
    .help = "accept mail for a domain, and make its DKIM keys; `domain dns` then prints what to publish",
    .old_run = domain_add_run,
};
