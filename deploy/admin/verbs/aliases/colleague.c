#include "deploy/admin/verbs/aliases/colleague.h"

#include "deploy/admin/verbs/directory/names.h"
#include "proto/message/mail_address.h"

enum err verb_account_locate(struct verb *v, const Pb__AccountPointer *account, const char **out)
{
    Pb__ReadLocate req = PB__READ_LOCATE__INIT;
    Pb__AccountPointer asked = *account;
    const Pb__ReadLocateResult *found;
    asked.shard = 0;
    req.accounts = (Pb__AccountPointer *[]){&asked};
    req.n_accounts = 1;
    TRY(verb_directory_call(v, rpc_locate(&req, &found)));
    *out = NULL;
    if (found->n_accounts == 1 && found->accounts[0]->shard != 0) {
        *out = found->accounts[0]->address;
    }
    return OK;
}

enum err verb_colleague_pin(struct verb *v, uint64_t tenant, const char *address, Pb__AccountPointer *out)
{
    const Pb__ReadResolveResult *r;
    pb__account_pointer__init(out);
    out->address = (char *)(uintptr_t)address;
    if (mail_address_is_whole_domain(address)) {
        return OK;
    }
    const enum err e = verb_resolve(v, address, &r);
    if (e == ERR_INVAL) {
        return OK;
    }
    TRY(e);
    bool direct = r->n_targets == 1 && r->name_bytes > 0 && r->targets[0]->tenant == tenant;
    for (size_t i = 0; i < r->n_aliases; i++) {
        direct = direct && mail_address_is_whole_domain(r->aliases[i]);
    }
    if (direct) {
        out->account = r->targets[0]->account;
        out->shard = r->targets[0]->shard;
    }
    return OK;
}

enum err verb_colleague_find(struct verb *v, uint64_t tenant, const Pb__AccountPointer *pin, const char **out)
{
    Pb__AccountPointer now;
    const char *address = pin->address;
    TRY(verb_colleague_pin(v, tenant, address, &now));
    if (now.account != pin->account && pin->account != 0) {
        TRY(verb_account_locate(v, pin, &address));
        if (address != NULL) {
            TRY(verb_colleague_pin(v, tenant, address, &now));
        }
    }
    *out = NULL;
    if (now.account == pin->account) {
        *out = address;
    }
    return OK;
}
