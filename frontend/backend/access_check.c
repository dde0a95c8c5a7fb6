#include "frontend/backend/access_check.h"

#include "frontend/backend/directory_read.h"
#include "proto/base/scope.h"

#define ACCESS_ANSWER_BYTES (16 * 1024)

/* The user's networks do not apply to a master, who connects from other networks. */
Pb__AccessQuestion access_question_of(const char *user, const struct login_grant *grant)
{
    Pb__AccessQuestion q = PB__ACCESS_QUESTION__INIT;
    q.user = (char *)(uintptr_t)user;
    q.protocol = grant->protocol;
    if (grant->master == 0) {
        q.client = (ProtobufCBinaryData){sizeof(grant->client), (uint8_t *)(uintptr_t)grant->client};
    }
    return q;
}

enum err backend_access_check(struct backend *b, const char *user, const struct login_grant *grant, bool *out)
{
    Pb__AccessQuestion question = access_question_of(user, grant);
    Pb__ReadAccess req = PB__READ_ACCESS__INIT;
    const Pb__ReadAccessResult *r = NULL;
    uint64_t as_of_ms;
    SCOPED_ARENA(arena, ACCESS_ANSWER_BYTES);
    SCOPED_REPLY(reply);
    req.questions = (Pb__AccessQuestion *[]){&question};
    req.n_questions = 1;
    TRY(directory_read(b, &(struct backend_request){.call = rpc_access(&req, &r)}, &arena, &reply, &as_of_ms));
    *out = r->n_allowed == 1 && r->allowed[0];
    return OK;
}
