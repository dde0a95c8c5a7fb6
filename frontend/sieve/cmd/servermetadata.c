/* servermetadata [MATCH-TYPE] [COMPARATOR] <entry> <keys> (RFC 5490, 4.1) */
#include "frontend/sieve/engine/sieve_mailbox.h"

static enum err servermetadata_test(struct sieve_call *call, bool *out_result)
{
    return sieve_metadata_match(call, NULL, call->positions[0].text, &call->positions[1], out_result);
}

SIEVE_COMMAND(servermetadata) = {
    .name = "servermetadata",
    .extension = SIEVE_EXT_SERVERMETADATA,
    .tags = {sieve_tags_match},
    .positions = {{"entry", SIEVE_STRING}, {"keys", SIEVE_KEYS}},
    .test = servermetadata_test,
};
