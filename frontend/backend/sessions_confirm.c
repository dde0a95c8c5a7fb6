/* Whether a session's login is still good, without waiting for the registry's next round. */
#include "frontend/backend/backend.h"
#include "proto/base/scope.h"
#include "proto/mail/login.h"

#define ANSWER_ARENA_BYTES (64 * 1024)

enum err backend_session_confirm(struct backend *b, const struct account_ref *a)
{
    const struct login_session session = {
        .version = a->version, .app_password = a->grant.app_password, .by_master = a->grant.master != 0};
    Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
    const Pb__ReadAccountResult *result = NULL;
    const struct backend_request call = {.shard = a->shard, .account = a->id, .call = rpc_account(&req, &result)};
    SCOPED_ARENA(arena, ANSWER_ARENA_BYTES);
    SCOPED_REPLY(reply);
    if (a->version == 0) {
        return OK;
    }
    req.account = a->id.v;
    req.have_version = a->version;
    TRY(backend_call(b, &call, &arena, &reply));
    const Pb__Credentials *changed = result->credentials;
    if (changed != NULL && !login_session_goes_on(session, changed)) {
        return ERR_AUTH;
    }
    return OK;
}
