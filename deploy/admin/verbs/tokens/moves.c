#include "deploy/admin/verbs/tokens/moves.h"

#include <inttypes.h>

#include "deploy/admin/verbs/verb.h"
#include "storage/mailbox/key.h"

enum err verb_move_refuse(struct verb *v, const char *param, const char *subject)
{
    verb_code(v, "domain_taken");
    return verb_fail_on(v, ERR_EXISTS, param, subject,
                        "this name is hosted here already, and you are not allowed to move it to another owner");
}

enum err verb_move_check(struct verb *v, const char *param, const char *subject, struct verb_move move)
{
    if (move.from != move.to && !verb_may_move(v)) {
        return verb_move_refuse(v, param, subject);
    }
    return OK;
}

static enum err owner_words(struct verb *v, uint64_t id, const char **out)
{
    const Pb__Tenant *tenant = NULL;
    if (id == 0) {
        *out = "no tenant";
        return OK;
    }
    TRY(store_optional(verb_tenant_by_id(v, id, &tenant)));
    if (tenant == NULL) {
        *out = "a removed tenant";
        return OK;
    }
    *out = arena_printf(&v->arena, "the tenant %s", tenant->name);
    TRY_ALLOC(*out);
    return OK;
}

enum err verb_move_warn(struct verb *v, const char *subject, struct verb_move move, uint64_t mailboxes)
{
    const char *from;
    const char *to;
    if (move.from == move.to) {
        return OK;
    }
    TRY(owner_words(v, move.from, &from));
    TRY(owner_words(v, move.to, &to));
    verb_warn_on(v, subject, "moved from %s to %s, with %" PRIu64 " %s", from, to, mailboxes,
                 mailboxes == 1 ? "mailbox" : "mailboxes");
    return OK;
}

static enum err owner_id(struct verb *v, const char *name, uint64_t *out)
{
    const Pb__HostedDomain *domain = NULL;
    TRY(store_optional(verb_domain_owner(v, name, &domain)));
    *out = domain == NULL ? 0 : domain->tenant;
    return OK;
}

enum err verb_move_between(struct verb *v, const char *from, const char *to, struct verb_move *out)
{
    TRY(owner_id(v, from, &out->from));
    return owner_id(v, to, &out->to);
}
