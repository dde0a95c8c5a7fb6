/* OpScriptRename: a Sieve script gets another name, and stays active if it was. ERR_INVAL, ERR_NOTFOUND, ERR_EXISTS. */
#include "storage/apply/context/op.h"
#include "storage/mailbox/script.h"

struct script_rename_plan {
    struct op_account *account;
    struct script script;
};

static enum err script_rename_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpScriptRename *req = request;
    struct script_rename_plan *p = plan;
    struct scripts all;
    const struct script *script;
    TRY(op_own_account(ox, req->account, &p->account));
    TRY(script_name_check(req->to));
    TRY(scripts_load(&ox->store, p->account->id, ox->arena, &all));
    TRY(scripts_find(&all, req->from, &script));
    p->script = *script;
    p->script.name = req->to;
    if (scripts_find(&all, req->to, &script) == OK) {
        return ERR_EXISTS;
    }
    return OK;
}

static enum err script_rename_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const struct script_rename_plan *p = plan;
    (void)request;
    (void)result;
    ox->changed = true;
    return script_put(&ox->store, p->account->id, &p->script);
}

STORAGE_OP(script_rename) = {
    .method = METHOD_SCRIPT_RENAME,
    .level = LEVEL_SIEVE,
    .plan_bytes = sizeof(struct script_rename_plan),
    .prepare = script_rename_prepare,
    .commit = script_rename_commit,
};
