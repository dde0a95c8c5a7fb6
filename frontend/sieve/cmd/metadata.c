/* metadata [MATCH-TYPE] [COMPARATOR] <mailbox> <entry> <keys> (RFC 5490, 3.3) */
#include "frontend/sieve/engine/sieve_mailbox.h"

static enum err metadata_check(struct sieve_call *call)
{
    return sieve_mailbox_names_check(call, &call->positions[0]);
}

static enum err metadata_test(struct sieve_call *call, bool *out_result)
{
    return sieve_metadata_match(call, &call->positions[0], call->positions[1].text, &call->positions[2], out_result);
}

SIEVE_COMMAND(metadata) = {
    .name = "metadata",
    .extension = SIEVE_EXT_MBOXMETADATA,
    .tags = {sieve_tags_match},
    .positions = {{"mailbox", SIEVE_STRING}, {"entry", SIEVE_STRING}, {"keys", SIEVE_KEYS}},
    .check = metadata_check,
    .test = metadata_test,
};
