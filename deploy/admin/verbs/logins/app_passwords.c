#include "deploy/admin/verbs/logins/app_passwords.h"

#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/logins/options.h"

enum err verb_app_passwords_read(struct verb *v, const char *address, const Pb__ResolvedTarget **out_user,
                                 const Pb__Credentials **out)
{
    const Pb__ResolvedTarget *user;
    const Pb__ReadAccountResult *r;
    TRY(verb_user_find(v, address, &user));
    TRY(verb_missing(v, verb_account_read(v, (struct shard_id){user->shard}, (struct account_id){user->account}, &r),
                     address, VERB_NO_USER));
    *out_user = user;
    *out = r->credentials;
    return OK;
}

enum err verb_app_password_set(struct verb *v, const Pb__ResolvedTarget *user, Pb__OpAppPasswordSet *op)
{
    const char *protocols = verb_protocol_words(v, op->password->protocols);
    TRY_ALLOC(protocols);
    const char *words = arena_printf(&v->arena, "name=%s protocols=%s expires=%" PRId64, op->password->name, protocols,
                                     op->password->expires_s);
    if (op->remove) {
        verb_audit(v, user->name, words, "");
    } else {
        verb_audit(v, user->name, "", words);
    }
    op->account = user->account;
    return verb_call(v, (struct shard_id){user->shard}, (struct account_id){user->account}, rpc_app_password_set(op));
}
