#include "deploy/admin/verbs/tokens/moves.h"

#include <inttypes.h>

#include "deploy/admin/verbs/verb.h"
#include "storage/mailbox/key.h"

static bool has_move_param(const struct verb *v)
{
    return verb_param_find(v->def, "move") != NULL;
}

bool verb_move_allowed(const struct verb *v)
{
    return has_move_param(v) && verb_given(v, "move") && verb_may_move(v);
}

const struct phrase *verb_move_advice(const struct verb *v)
{
    if (!verb_may_move(v) && has_move_param(v)) {
        return PHRASE("domain.move_needs_both",
                      "A move needs `move`, and a token or an administrator with the right `domain_moves`");
    }
    if (!verb_may_move(v)) {
        return PHRASE("domain.move_needs_right",
                      "A move needs a token or an administrator with the right `domain_moves`");
    }
    if (!has_move_param(v)) {
        return PHRASE("domain.move_elsewhere", "To change the owner, use `domain set` or `user rename` with --move");
    }
    if (verb_form(v) == FORM_DATA) {
        return PHRASE("domain.move_request", "To move it with all its mail, repeat the request with `move`");
    }
    return PHRASE("domain.move_command", "To move it with all its mail, repeat the command with --move");
}

enum err verb_move_refuse(struct verb *v, const char *param, const char *subject)
{
    verb_code(v, "domain_taken");
    return verb_fail_on(v, ERR_EXISTS, param, subject,
                        CODED("domain.name_of_other_owner reason", "this name is hosted here for another owner. %p"),
                        NESTED(verb_move_advice(v)));
}

enum err verb_move_check(struct verb *v, const char *param, const char *subject, struct verb_move move)
{
    if (move.from != move.to && !verb_move_allowed(v)) {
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
    verb_warn_on(v, subject,
                 CODED("domain.owner_changed from to mailboxes _", "moved from %s to %s, with %" PRIu64 " %s"), from,
                 to, mailboxes, mailboxes == 1 ? "mailbox" : "mailboxes");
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
