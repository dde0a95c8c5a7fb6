/* address [COMPARATOR] [ADDRESS-PART] [MATCH-TYPE] <header-names> <keys> (RFC 5228, 5.1) */
#include "frontend/sieve/calls/mail_call.h"

/* The test is only for fields with addresses. Sites and lists invent such fields, so these are the ones that are known
 * to have none. */
static bool holds_no_addresses(struct slice name)
{
    static const char *const names[] = {
        "Comments",   "Content-Type", "Date",     "In-Reply-To", "Keywords",
        "Message-ID", "MIME-Version", "Received", "References",  "Subject",
    };
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (slice_ieq_str(name, names[i])) {
            return true;
        }
    }
    return false;
}

static enum err address_check(struct sieve_call *call)
{
    const struct sieve_argument *names = &call->positions[0];
    for (uint32_t i = 0; i < names->n_strings && !sieve_has_tag(call, "mime"); i++) {
        if (holds_no_addresses(names->strings[i])) {
            return sieve_fail_at(call, names, i, "the field \"%.*s\" holds no addresses: use the test \"header\"",
                                 SIEVE_SHOWN(names->strings[i]));
        }
    }
    return sieve_select_check(call);
}

static enum err address_show(struct sieve_call *call, struct sieve_mail *mail, struct sieve_field *field)
{
    enum sieve_address_part part = sieve_call_address_part(call);
    struct sieve_mail_address address = {.all = slice_str("")};
    struct sieve_mail_addresses list;
    /* An empty field is compared as a broken address is, but it is not counted as one. */
    if (sieve_field_raw(field).n == 0 && !sieve_compare_is_counting(call)) {
        return sieve_compare_address(call, part, &address);
    }
    TRY(sieve_field_addresses(mail, field, &list));
    while (!sieve_compare_is_decided(call) && sieve_mail_address_next(&list, &address)) {
        TRY(sieve_compare_address(call, part, &address));
    }
    return OK;
}

static enum err address_test(struct sieve_call *call, bool *out_result)
{
    return sieve_select_compare(call, address_show, SIEVE_VALUES_EXACT, out_result);
}

SIEVE_COMMAND(address) = {
    .name = "address",
    .tags = {sieve_tags_match, sieve_tags_address_part, sieve_tags_index, sieve_tags_mime},
    .positions = {{"header names", SIEVE_STRINGS}, {"keys", SIEVE_KEYS}},
    .check = address_check,
    .test = address_test,
};
