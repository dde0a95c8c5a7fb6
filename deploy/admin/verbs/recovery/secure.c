#include "deploy/admin/verbs/recovery/secure.h"

#include "deploy/admin/verbs/recovery/recovery.h"
#include "storage/mailbox/key.h"

enum err verb_secure_recovery(struct verb *v, struct verb_secure *s)
{
    struct verb_recovery_user u;
    TRY(verb_recovery_user_find(v, s->user.name, &u));
    s->found += u.has.confirmed != NULL || u.has.n_links > 0;
    if (s->first_pass) {
        VERB_FIELDS(v, {"recovery_address", .text = u.has.confirmed != NULL ? u.has.confirmed->address : NULL});
    }
    if (s->dry_run) {
        return OK;
    }
    return store_optional(verb_recovery_remove(v, &u));
}
