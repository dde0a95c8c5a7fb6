#include <stdio.h>

#include "deploy/program/verbs/directory/alias.h"
#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/directory/list.h"
#include "deploy/program/verbs/directory/names.h"
#include "storage/directory/directory.h"
#include "deploy/program/verbs/verb.h"

static const struct verb_param params[] = {
    {"domain", PARAM_OUR_DOMAIN, PARAM_SUBJECT, "the domain"},
    {NULL},
};

/* ERR_PERM: it is an alias domain that leads to "@domain". */
static enum err alias_check(struct verb *v, const Pb__DirectoryItem *item, void *domain)
{
    const struct verb_targets targets = {item->targets, item->n_targets};
    if (verb_targets_domain(&targets) == NULL || verb_targets_find(v, &targets, domain) != 0) {
        return OK;
    }
    return verb_fail(v, ERR_PERM, "domain", "the alias domain %s leads to it (see `domain alias --off`)",
                     item->name + 1);
}

static enum err domain_remove_run(struct verb *v)
{
    const char *domain;
    Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
    char whole[DIR_ADDRESS_BYTES_MAX]; /* the walk resets the arena */
    TRY(verb_domain_find(v, verb_text(v, "domain"), &domain));
    snprintf(whole, sizeof(whole), "@%s", domain);
    TRY(verb_list_visit(v, PB__READ_DIRECTORY_LIST__WHAT__ALIASES, "", alias_check, whole));
    op.name = whole + 1;
    op.remove = 1;
    verb_audit(v, op.name, "hosted=yes", "");
    return verb_call(v, (struct shard_id){0}, (struct account_id){0}, METHOD_DOMAIN_SET, &op.base, NULL);
}

VERB(domain_remove) = {
    .name = "domain remove",
    .help = "stop accepting mail for a domain, and delete its DKIM keys (refused while it has users or aliases)",
    .params = params,
    .missing = VERB_NO_SUCH_DOMAIN,
    .errors = {{ERR_NONEMPTY, "it still has users or aliases"}},
    .run = domain_remove_run,
};
