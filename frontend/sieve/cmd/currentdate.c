/* currentdate [:zone ZONE] [COMPARATOR] [MATCH-TYPE] <date-part> <keys> (RFC 5260, 5) */
#include "frontend/sieve/calls/mail_date.h"

static const struct sieve_tag currentdate_tags[] = {
    {.name = "zone", .type = SIEVE_STRING},
    {.name = NULL},
};

static enum err currentdate_check(struct sieve_call *call)
{
    return sieve_date_check(call, &call->positions[0]);
}

static enum err currentdate_test(struct sieve_call *call, bool *out_result)
{
    struct msg_moment now = {.s = call->eval->facts->now_s};
    return sieve_date_compare(call, &now, &call->positions[0], &call->positions[1], out_result);
}

SIEVE_COMMAND(currentdate) = {
    .name = "currentdate",
    .extension = SIEVE_EXT_DATE,
    .tags = {sieve_tags_match, currentdate_tags},
    .positions = {{"date part", SIEVE_STRING}, {"keys", SIEVE_KEYS}},
    .check = currentdate_check,
    .test = currentdate_test,
};
