/* valid_notify_method <notification-uris: string-list> (RFC 5435, 4) */
#include "frontend/sieve/compose/generated_mailto.h"
#include "frontend/sieve/engine/sieve_command.h"

static enum err valid_notify_method_test(struct sieve_call *call, bool *out_result)
{
    const struct sieve_argument *uris = &call->positions[0];
    bool valid = true;
    for (uint32_t i = 0; valid && i < uris->n_strings; i++) {
        TRY(sieve_charge(call, MAILTO_STEPS(uris->strings[i])));
        TRY(mailto_is_valid(uris->strings[i], &valid));
    }
    *out_result = valid;
    return OK;
}

SIEVE_COMMAND(valid_notify_method) = {
    .name = "valid_notify_method",
    .extension = SIEVE_EXT_ENOTIFY,
    .positions = {{.name = "URIs", .type = SIEVE_STRINGS}},
    .test = valid_notify_method_test,
};
