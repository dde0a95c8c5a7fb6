/* mailboxexists <mailboxes> (RFC 5490, 3.1) */
#include "frontend/sieve/engine/sieve_mailbox.h"

static enum err mailboxexists_check(struct sieve_call *call)
{
    return sieve_mailbox_names_check(call, &call->positions[0]);
}

static enum err mailboxexists_test(struct sieve_call *call, bool *out_result)
{
    return sieve_mailboxes_exist(call, SIEVE_BY_NAME, &call->positions[0], out_result);
}

SIEVE_COMMAND(mailboxexists) = {
    .name = "mailboxexists",
    .extension = SIEVE_EXT_MAILBOX,
    .positions = {{"mailboxes", SIEVE_STRINGS}},
    .check = mailboxexists_check,
    .test = mailboxexists_test,
};
