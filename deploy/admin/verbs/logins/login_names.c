#include "deploy/admin/verbs/logins/login_names.h"

#include "deploy/admin/verbs/directory/names.h"
#include "proto/message/mail_address.h"

static enum err login_name_resolve(struct verb *v, const char *name, const Pb__ResolvedTarget **out)
{
    Pb__ReadResolve req = PB__READ_RESOLVE__INIT;
    const Pb__ReadResolveResult *r = NULL;
    req.address = (char *)(uintptr_t)name;
    req.login_name = true;
    TRY(verb_exchange(v, &(struct verb_exchange){.call = rpc_resolve(&req, &r), .needs = FEATURE_LOGIN_NAMES}));
    if (r->n_targets != 1) {
        return ERR_NOTFOUND;
    }
    *out = r->targets[0];
    return OK;
}

enum err verb_login_user_find(struct verb *v, const char *name, const Pb__ResolvedTarget **out)
{
    if (mail_address_valid(slice_str(name), MAIL_ADDRESS_STORED)) {
        enum err e = verb_account_find(v, name, out);
        if (e != ERR_NOTFOUND) {
            return e;
        }
    }
    return login_name_resolve(v, name, out);
}
