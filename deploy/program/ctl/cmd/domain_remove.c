#include <stdio.h>

#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_names.h"

static enum err domain_remove(struct ctl *c, const char *domain)
{
    Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
    const char *name = domain;
    TRY(ctl_domain_find(c, domain, &name));
    op.name = (char *)(uintptr_t)name;
    op.remove = 1;
    ctl_audit(c, name, "hosted=yes", "");
    return ctl_call(c, (struct shard_id){0}, (struct account_id){0}, METHOD_DOMAIN_SET, &op.base, NULL);
}

static int domain_remove_run(struct ctl *c, int argc, char **argv)
{
    if (argc != 1) {
        return CTL_USAGE;
    }
    enum err e = domain_remove(c, argv[0]);
    if (e == ERR_NONEMPTY) {
        fprintf(stderr, "pillarbox ctl: domain remove %s: it still has users or aliases\n", argv[0]);
        return 1;
    }
    if (e != OK) {
        return ctl_missing("domain remove", argv[0], e, CTL_NO_SUCH_DOMAIN);
    }
    return 0;
}

CTL_CMD(domain_remove) = {
    .name = "domain remove",
    .args = "DOMAIN",
    .help = "stop accepting mail for a domain, and delete its DKIM keys (refused while it has users or aliases)",
    .run = domain_remove_run,
};
