/* OpScriptActivate: chooses the Sieve script that runs at deliveries, or none. ERR_NOTFOUND. */
#include "storage/apply/context/op.h"
#include "storage/mailbox/script.h"

struct script_activate_plan {
    struct op_account *account;
    uint64_t version;
};

static enum err script_activate_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpScriptActivate *req = request;
    struct script_activate_plan *p = plan;
    struct scripts all;
    const struct script *script;
    TRY(op_own_account(ox, req->account, &p->account));
    if (req->name[0] == '\0') {
        return OK;
    }
    TRY(scripts_load(&ox->store, p->account->id, ox->arena, &all));
    TRY(scripts_find(&all, req->name, &script));
    p->version = script->version;
    return OK;
}

static enum err script_activate_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const struct script_activate_plan *p = plan;
    (void)request;
    (void)result;
    ox->changed = true;
    return script_active_put(&ox->store, p->account->id, p->version);
}

STORAGE_OP(script_activate) = {
    .method = METHOD_SCRIPT_ACTIVATE,
    .level = LEVEL_SIEVE,
    .plan_bytes = sizeof(struct script_activate_plan),
    .prepare = script_activate_prepare,
    .commit = script_activate_commit,
};
