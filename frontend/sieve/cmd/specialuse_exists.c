/* specialuse_exists [<mailbox>] <uses> (RFC 8579, 3) */
#include "frontend/sieve/engine/sieve_mailbox.h"

static enum err specialuse_exists_check(struct sieve_call *call)
{
    TRY(sieve_mailbox_names_check(call, &call->positions[0]));
    return sieve_special_uses_check(call, &call->positions[1]);
}

static enum err specialuse_exists_test(struct sieve_call *call, bool *out_result)
{
    const struct sieve_argument *uses = &call->positions[1];
    TRY(sieve_special_uses_check(call, uses));
    if (!call->positions[0].given) {
        return sieve_mailboxes_exist(call, SIEVE_BY_SPECIAL_USE, uses, out_result);
    }
    struct sieve_mailbox mailbox;
    TRY(sieve_mailbox_find(call, SIEVE_BY_NAME, call->positions[0].text, &mailbox));
    bool has_all = true;
    for (uint32_t i = 0; i < uses->n_strings; i++) {
        has_all &= slice_ieq_str(uses->strings[i], mailbox.special_use);
    }
    *out_result = has_all;
    return OK;
}

SIEVE_COMMAND(specialuse_exists) = {
    .name = "specialuse_exists",
    .extension = SIEVE_EXT_SPECIAL_USE,
    .positions = {{"mailbox", SIEVE_STRING, .optional = true}, {"special uses", SIEVE_STRINGS}},
    .check = specialuse_exists_check,
    .test = specialuse_exists_test,
};
