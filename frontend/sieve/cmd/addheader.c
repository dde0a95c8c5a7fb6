/* addheader [:last] <field-name> <value> (RFC 5293, 4) */
#include "frontend/sieve/calls/mail_edit.h"
#include "proto/base/scope.h"

#define FIELD_STEPS_PER_BYTE 50

static const struct sieve_tag addheader_tags[] = {
    {.name = "last"},
    {.name = NULL},
};

/* In a run a NUL is replaced: it may come from the message, whose sender must not be able to end the script. */
static enum err addheader_check(struct sieve_call *call)
{
    const struct sieve_argument *value = &call->positions[1];
    TRY(sieve_edit_name_check(call));
    if (slice_find(value->text, '\0') < value->text.n) {
        return sieve_fail_at(call, value, 0, "the value \"%.*s\" is invalid: a field cannot hold a NUL",
                             SIEVE_SHOWN(value->text));
    }
    return OK;
}

static enum err addheader_put(struct sieve_call *call, struct slice field)
{
    struct sieve_mail *mail;
    TRY(sieve_call_mail(call, &mail));
    if (sieve_mail_header_bytes(mail) + field.n >= SIEVE_HEADER_BYTES_MAX) {
        return sieve_fail(call, "with this field the header would be too large: it must stay under 1 MiB");
    }
    if (sieve_has_tag(call, "last")) {
        TRY(sieve_mail_append(mail, field));
    } else {
        TRY(sieve_mail_prepend(mail, field));
    }
    call->eval->edited = mail;
    call->eval->owner_added_fields = call->eval->owner_added_fields || call->eval->in_owners_script;
    return OK;
}

static enum err addheader_run(struct sieve_call *call)
{
    SCOPED_BUF(field, SIZE_MAX / 4);
    struct slice name = call->positions[0].text;
    struct slice value = call->positions[1].text;
    TRY(sieve_edit_name_check(call));
    /* A change that is not permitted is ignored (RFC 5293, 6). */
    if (slice_ieq_str(name, "Return-Path")) {
        sieve_trace(call, "Return-Path cannot be added");
        return OK;
    }
    TRY(sieve_charge(call, FIELD_STEPS_PER_BYTE * (name.n + value.n)));
    TRY(sieve_edit_field_write(name, value, &field));
    if (sieve_edit_is_our_results(call, name, slice_sub(buf_slice(&field), name.n + 1, field.len))) {
        sieve_trace(call, "this server's Authentication-Results cannot be added");
        return OK;
    }
    return addheader_put(call, buf_slice(&field));
}

SIEVE_COMMAND(addheader) = {
    .name = "addheader",
    .extension = SIEVE_EXT_EDITHEADER,
    .tags = {addheader_tags},
    .positions = {{"field name", SIEVE_STRING}, {"value", SIEVE_STRING}},
    .check = addheader_check,
    .run = addheader_run,
};
