/* OpScriptDelete: removes a Sieve script. ERR_NOTFOUND, ERR_LOCKED (it is active). */
#include "storage/apply/context/op.h"
#include "storage/mailbox/script.h"

struct script_delete_plan {
    struct op_account *account;
    uint64_t version;
};

static enum err script_delete_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpScriptDelete *req = request;
    struct script_delete_plan *p = plan;
    struct scripts all;
    const struct script *script;
    TRY(op_own_account(ox, req->account, &p->account));
    TRY(scripts_load(&ox->store, p->account->id, ox->arena, &all));
    TRY(scripts_find(&all, req->name, &script));
    if (script->version == all.active) {
        return ERR_LOCKED;
    }
    p->version = script->version;
    return OK;
}

static enum err script_delete_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const struct script_delete_plan *p = plan;
    (void)request;
    (void)result;
    ox->changed = true;
    return script_del(&ox->store, p->account->id, p->version);
}

STORAGE_OP(script_delete) = {
    .method = METHOD_SCRIPT_DELETE,
    .level = LEVEL_SIEVE,
    .plan_bytes = sizeof(struct script_delete_plan),
    .prepare = script_delete_prepare,
    .commit = script_delete_commit,
};
