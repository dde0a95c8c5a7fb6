/* exists <header-names> (RFC 5228, 5.5). With :anychild each name may be in another part (RFC 5703, 4.3). */
#include "frontend/sieve/calls/mail_call.h"

static enum err exists_test(struct sieve_call *call, bool *out_result)
{
    const struct sieve_argument *names = &call->positions[0];
    for (uint32_t i = 0; i < names->n_strings; i++) {
        struct sieve_select select;
        struct sieve_field *field;
        TRY(sieve_select_begin(call, &names->strings[i], 1, &select));
        TRY(sieve_select_next(&select, &field));
        if (field == NULL) {
            return OK;
        }
    }
    *out_result = true;
    return OK;
}

SIEVE_COMMAND(exists) = {
    .name = "exists",
    .tags = {sieve_tags_mime},
    .positions = {{"header names", SIEVE_STRINGS}},
    .test = exists_test,
};
