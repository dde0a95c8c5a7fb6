/* notify_method_capability [COMPARATOR] [MATCH-TYPE] <notification-uri: string> <notification-capability: string>
 *                          <key-list: string-list> (RFC 5435, 5) */
#include "frontend/sieve/compose/generated_mailto.h"
#include "frontend/sieve/engine/sieve_command.h"

static enum err notify_method_capability_test(struct sieve_call *call, bool *out_result)
{
    struct slice uri = call->positions[0].text;
    struct slice capability = call->positions[1].text;
    bool valid;
    TRY(sieve_charge(call, MAILTO_STEPS(uri)));
    TRY(mailto_is_valid(uri, &valid));
    if (valid && slice_ieq_str(capability, "online")) { /* RFC 5436, 2.2 */
        return sieve_compare_one(call, slice_str("maybe"), &call->positions[2], out_result);
    }
    if (valid && slice_ieq_str(capability, "fcc")) { /* RFC 8580 */
        return sieve_compare_one(call, slice_str("yes"), &call->positions[2], out_result);
    }
    return OK;
}

SIEVE_COMMAND(notify_method_capability) = {
    .name = "notify_method_capability",
    .extension = SIEVE_EXT_ENOTIFY,
    .tags = {sieve_tags_match},
    .positions = {{.name = "URI", .type = SIEVE_STRING},
                  {.name = "capability", .type = SIEVE_STRING},
                  {.name = "keys", .type = SIEVE_KEYS}},
    .test = notify_method_capability_test,
};
