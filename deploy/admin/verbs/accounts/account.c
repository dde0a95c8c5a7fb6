#include "deploy/admin/verbs/accounts/account.h"

#include "deploy/admin/verbs/directory/names.h"

enum err verb_account(struct verb *v, const char *name, struct shard_id *out_shard, struct account_id *out_account)
{
    const Pb__ResolvedTarget *t;
    TRY(verb_account_find(v, name, &t));
    out_shard->v = t->shard;
    out_account->v = t->account;
    return OK;
}

enum err verb_account_read(struct verb *v, struct shard_id shard, struct account_id account,
                           const Pb__ReadAccountResult **out)
{
    Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
    req.account = account.v;
    return verb_call(v, shard, account, rpc_account(&req, out));
}
