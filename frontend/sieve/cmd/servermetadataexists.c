/* servermetadataexists <entries> (RFC 5490, 4.2) */
#include "frontend/sieve/engine/sieve_mailbox.h"

static enum err servermetadataexists_test(struct sieve_call *call, bool *out_result)
{
    return sieve_metadata_exist(call, NULL, &call->positions[0], out_result);
}

SIEVE_COMMAND(servermetadataexists) = {
    .name = "servermetadataexists",
    .extension = SIEVE_EXT_SERVERMETADATA,
    .positions = {{"entries", SIEVE_STRINGS}},
    .test = servermetadataexists_test,
};
