/* envelope [COMPARATOR] [ADDRESS-PART] [MATCH-TYPE] <envelope-parts> <keys> (RFC 5228, 5.4) */
#include "frontend/sieve/calls/mail_call.h"
#include "proto/base/scope.h"

#define PATH_STEPS 200
#define PATH_STEPS_PER_BYTE 20

static bool is_envelope_part(struct slice name)
{
    return slice_ieq_str(name, "from") || slice_ieq_str(name, "to") || slice_ieq_str(name, "auth");
}

static enum err envelope_check(struct sieve_call *call)
{
    const struct sieve_argument *parts = &call->positions[0];
    for (uint32_t i = 0; i < parts->n_strings; i++) {
        if (sieve_is_constant(parts, i) && !is_envelope_part(parts->strings[i])) {
            return sieve_fail_at(call, parts, i, "\"%.*s\" is not an envelope part: use from, to or auth",
                                 SIEVE_SHOWN(parts->strings[i]));
        }
    }
    return OK;
}

static enum err envelope_show_path(struct sieve_call *call, struct slice path)
{
    SCOPED_ARENA(arena, SIEVE_ARENA_BYTES);
    struct sieve_mail_address address;
    TRY(sieve_charge(call, PATH_STEPS + PATH_STEPS_PER_BYTE * path.n));
    enum err err = sieve_mail_path_parse(path, &arena, &address);
    if (err == ERR_INVAL || path.n == 0) {
        return OK;
    }
    TRY(err);
    return sieve_compare_address(call, sieve_call_address_part(call), &address);
}

static enum err envelope_show_recipients(struct sieve_call *call)
{
    const struct sieve_facts *facts = call->eval->facts;
    TRY(envelope_show_path(call, slice_str(facts->to)));
    for (uint32_t i = 0; i < facts->n_more_to && !sieve_compare_is_decided(call); i++) {
        TRY(envelope_show_path(call, slice_str(facts->more_to[i])));
    }
    return OK;
}

static enum err envelope_show(struct sieve_call *call, struct slice part)
{
    const struct sieve_facts *facts = call->eval->facts;
    if (slice_ieq_str(part, "to")) {
        return envelope_show_recipients(call);
    }
    if (slice_ieq_str(part, "auth")) {
        return envelope_show_path(call, slice_str(facts->login));
    }
    /* The null path is the empty string whatever the address part, and counts as no address (RFC 5231, 4.2). */
    if (facts->from[0] == '\0' && !sieve_compare_is_counting(call)) {
        return sieve_compare_value(call, slice_str(""));
    }
    return envelope_show_path(call, slice_str(facts->from));
}

static enum err envelope_test(struct sieve_call *call, bool *out_result)
{
    const struct sieve_argument *parts = &call->positions[0];
    if (call->eval->facts->occasion == SIEVE_AT_IMAP_EVENT) {
        return sieve_fail(call, "the test \"envelope\" cannot be used at an IMAP event"); /* RFC 6785, 4.6 */
    }
    TRY(envelope_check(call));
    TRY(sieve_compare_begin(call, &call->positions[1]));
    for (uint32_t i = 0; i < parts->n_strings && !sieve_compare_is_decided(call); i++) {
        TRY(envelope_show(call, parts->strings[i]));
    }
    return sieve_compare_end(call, out_result);
}

SIEVE_COMMAND(envelope) = {
    .name = "envelope",
    .extension = SIEVE_EXT_ENVELOPE,
    .tags = {sieve_tags_match, sieve_tags_address_part},
    .positions = {{"envelope parts", SIEVE_STRINGS}, {"keys", SIEVE_KEYS}},
    .check = envelope_check,
    .test = envelope_test,
};
