/* date [:zone ZONE / :originalzone] [COMPARATOR] [MATCH-TYPE] <header-name> <date-part> <keys> (RFC 5260, 4) */
#include "frontend/sieve/calls/mail_call.h"
#include "frontend/sieve/calls/mail_date.h"
#include "proto/message/lex.h"

#define DATE_STEPS_PER_BYTE 30

static const struct sieve_tag date_tags[] = {
    {.name = "zone", .type = SIEVE_STRING, .group = "time zone"},
    {.name = "originalzone", .group = "time zone"},
    {.name = NULL},
};

/* What follows the last semicolon outside of comments, as in Received. Without one it is the whole value. */
static struct slice date_text_of(struct slice value)
{
    struct msg_lex l = msg_lex_make(value);
    const uint8_t *from = l.p;
    for (msg_lex_skip_cfws(&l); l.p < l.end; msg_lex_skip_cfws(&l)) {
        if (*l.p++ == ';') {
            from = l.p;
        }
    }
    return slice_make(from, (size_t)(l.end - from));
}

static enum err date_check(struct sieve_call *call)
{
    TRY(sieve_select_check(call));
    return sieve_date_check(call, &call->positions[1]);
}

static enum err date_test(struct sieve_call *call, bool *out_result)
{
    struct sieve_select select;
    struct sieve_field *field;
    struct msg_moment moment;
    const struct msg_moment *found = NULL;
    TRY(sieve_select_begin(call, &call->positions[0].text, 1, &select));
    TRY(sieve_select_next(&select, &field));
    if (field != NULL) {
        TRY(sieve_charge(call, DATE_STEPS_PER_BYTE * sieve_field_raw(field).n));
        if (msg_moment_parse(date_text_of(sieve_field_raw(field)), &moment) == OK) {
            found = &moment;
        }
    }
    return sieve_date_compare(call, found, &call->positions[1], &call->positions[2], out_result);
}

SIEVE_COMMAND(date) = {
    .name = "date",
    .extension = SIEVE_EXT_DATE,
    .tags = {sieve_tags_match, sieve_tags_index, date_tags},
    .positions = {{"header name", SIEVE_STRING}, {"date part", SIEVE_STRING}, {"keys", SIEVE_KEYS}},
    .check = date_check,
    .test = date_test,
};
