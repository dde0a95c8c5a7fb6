#include "deploy/admin/verbs/domains/add.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/domains/dkim.h"

#define WITHOUT_KEYS                                                                                                   \
    CODED("domain.without_keys domain reason",                                                                         \
          "%s was added without DKIM keys (%p); create them later with `pillarbox ctl dkim rotate`")

static enum err domain_store(struct verb *v, const char *domain, bool *out_new)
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
    return verb_directory_call(v, rpc_domain_set(&op));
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

enum err verb_domain_first_keys(struct verb *v, const char *domain)
{
    struct verb_dkim d;
    const char *in_dns;
    if (verb_dns_name(v, domain, &in_dns) == ERR_INVAL) {
        return OK;
    }
    enum err e = verb_dkim_open(v, domain, &d);
    if (e == OK) {
        e = verb_dkim_change(v, &d, first_keys, NULL);
    }
    if (e == ERR_UNSUPPORTED) {
        verb_warn_plain(v, WITHOUT_KEYS, domain, NESTED(PHRASE("older_version", "some node runs an older version")));
    } else if (e != OK) {
        return verb_fail_plain(v, e, NULL, WITHOUT_KEYS, domain, NESTED_ERR(e));
    }
    return OK;
}

enum err verb_domain_add(struct verb *v, const char *domain, bool with_dkim)
{
    bool is_new;
    TRY(verb_report(v, domain_store(v, domain, &is_new), domain));
    if (!is_new || !with_dkim) {
        return OK;
    }
    return verb_domain_first_keys(v, domain);
}
