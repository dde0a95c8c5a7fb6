/* mailboxidexists <ids> (RFC 9042, 6) */
#include "frontend/sieve/engine/sieve_mailbox.h"

static enum err mailboxidexists_test(struct sieve_call *call, bool *out_result)
{
    return sieve_mailboxes_exist(call, SIEVE_BY_ID, &call->positions[0], out_result);
}

SIEVE_COMMAND(mailboxidexists) = {
    .name = "mailboxidexists",
    .extension = SIEVE_EXT_MAILBOXID,
    .positions = {{"ids", SIEVE_STRINGS}},
    .test = mailboxidexists_test,
};
