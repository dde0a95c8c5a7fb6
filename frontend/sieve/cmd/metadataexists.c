/* metadataexists <mailbox> <entries> (RFC 5490, 3.4) */
#include "frontend/sieve/engine/sieve_mailbox.h"

static enum err metadataexists_check(struct sieve_call *call)
{
    return sieve_mailbox_names_check(call, &call->positions[0]);
}

static enum err metadataexists_test(struct sieve_call *call, bool *out_result)
{
    return sieve_metadata_exist(call, &call->positions[0], &call->positions[1], out_result);
}

SIEVE_COMMAND(metadataexists) = {
    .name = "metadataexists",
    .extension = SIEVE_EXT_MBOXMETADATA,
    .positions = {{"mailbox", SIEVE_STRING}, {"entries", SIEVE_STRINGS}},
    .check = metadataexists_check,
    .test = metadataexists_test,
};
