/* size <":over" / ":under"> <limit> (RFC 5228, 5.9) */
#include "frontend/sieve/calls/mail_call.h"

static const struct sieve_tag size_tags[] = {
    {.name = "over", .group = "comparison"},
    {.name = "under", .group = "comparison"},
    {.name = NULL},
};

static enum err size_check(struct sieve_call *call)
{
    if (!sieve_has_tag(call, "over") && !sieve_has_tag(call, "under")) {
        return sieve_fail(call, "the test \"size\" needs :over or :under before its limit");
    }
    return OK;
}

static enum err size_test(struct sieve_call *call, bool *out_result)
{
    struct sieve_mail *mail;
    TRY(sieve_call_mail(call, &mail));
    if (sieve_has_tag(call, "over")) {
        *out_result = sieve_mail_bytes(mail) > call->positions[0].number;
    } else {
        *out_result = sieve_mail_bytes(mail) < call->positions[0].number;
    }
    return OK;
}

SIEVE_COMMAND(size) = {
    .name = "size",
    .tags = {size_tags},
    .positions = {{"limit", SIEVE_NUMBER}},
    .check = size_check,
    .test = size_test,
};
