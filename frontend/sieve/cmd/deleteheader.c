/* deleteheader [:index <number> [:last]] [COMPARATOR] [MATCH-TYPE] <field-name> [<patterns>] (RFC 5293, 5) */
#include "frontend/sieve/calls/mail_edit.h"

/* Unlike those of the tests, these need no `require "index"`. */
static const struct sieve_tag deleteheader_tags[] = {
    {.name = "index", .type = SIEVE_NUMBER},
    {.name = "last", .needs = "index"},
    {.name = NULL},
};

/* These fields keep mail from going in circles, and say where it came from. */
static bool is_protected_field(struct slice name)
{
    return slice_ieq_str(name, "Received") || slice_ieq_str(name, "Auto-Submitted") ||
           slice_ieq_str(name, SIEVE_REDIRECTED_FIELD) || slice_ieq_str(name, "Return-Path");
}

static enum err deleteheader_check(struct sieve_call *call)
{
    TRY(sieve_select_check(call));
    return sieve_edit_name_check(call);
}

static enum err delete_if_matching(struct sieve_call *call, struct sieve_mail *mail, struct sieve_field *field)
{
    const struct sieve_argument *patterns = &call->positions[1];
    bool matches = !patterns->given;
    if (patterns->given) {
        struct slice text;
        TRY(sieve_field_text(mail, field, &text));
        /* As a stream, since a command that is no test leaves the match variables alone. */
        TRY(sieve_compare_begin_as(call, patterns, SIEVE_VALUES_FIELDS));
        TRY(sieve_compare_open(call));
        TRY(sieve_compare_feed(call, text));
        TRY(sieve_compare_close(call));
        TRY(sieve_compare_end(call, &matches));
    }
    if (!matches) {
        return OK;
    }
    if (sieve_edit_is_our_results(call, sieve_field_name(field), sieve_field_raw(field))) {
        sieve_trace(call, "this server's Authentication-Results cannot be deleted");
        return OK;
    }
    return sieve_mail_delete(mail, field);
}

static enum err deleteheader_run(struct sieve_call *call)
{
    const struct slice *name = &call->positions[0].text;
    struct sieve_select select;
    struct sieve_field *field;
    TRY(sieve_edit_name_check(call));
    /* A change that is not permitted is ignored (RFC 5293, 6). */
    if (is_protected_field(*name)) {
        sieve_trace(call, "%.*s cannot be deleted", SIEVE_SHOWN(*name));
        return OK;
    }
    TRY(sieve_select_begin(call, name, 1, &select));
    TRY(sieve_select_next(&select, &field));
    while (field != NULL) {
        TRY(delete_if_matching(call, select.mail, field));
        TRY(sieve_select_next(&select, &field));
    }
    call->eval->edited = select.mail;
    return OK;
}

SIEVE_COMMAND(deleteheader) = {
    .name = "deleteheader",
    .extension = SIEVE_EXT_EDITHEADER,
    .tags = {sieve_tags_match, deleteheader_tags},
    .positions = {{"field name", SIEVE_STRING}, {"value patterns", SIEVE_KEYS, true}},
    .check = deleteheader_check,
    .run = deleteheader_run,
};
