/* header [COMPARATOR] [MATCH-TYPE] <header-names> <keys> (RFC 5228, 5.7), with :index (RFC 5260, 6) and with the
 * options of :mime (RFC 5703, 4.1) */
#include "frontend/sieve/calls/mail_call.h"
#include "proto/base/scope.h"
#include "proto/message/message.h"
#include "proto/message/param.h"

#define MIME_STEPS_PER_BYTE 4
#define PARAMETER_STEPS_PER_BYTE 20
#define PARAMETER_NAME_BYTES_MAX 255
#define PARAMETER_STEPS 500

static const struct sieve_tag header_tags[] = {
    {.name = "type", .extension = SIEVE_EXT_MIME, .group = "MIME option", .needs = "mime"},
    {.name = "subtype", .extension = SIEVE_EXT_MIME, .group = "MIME option", .needs = "mime"},
    {.name = "contenttype", .extension = SIEVE_EXT_MIME, .group = "MIME option", .needs = "mime"},
    {.name = "param", .type = SIEVE_STRINGS, .extension = SIEVE_EXT_MIME, .group = "MIME option", .needs = "mime"},
    {.name = NULL},
};

static enum err header_show_text(struct sieve_call *call, struct sieve_mail *mail, struct sieve_field *field)
{
    struct slice text;
    TRY(sieve_field_text(mail, field, &text));
    return sieve_compare_value(call, text);
}

/* --- :type, :subtype, :contenttype --- */

/* A disposition is a type without a subtype. Other fields have neither. False: the field is malformed. */
static bool mime_type_read(const struct sieve_field *field, struct slice *out_type, struct slice *out_subtype)
{
    bool is_type = slice_ieq_str(sieve_field_name(field), "Content-Type");
    struct msg_lex l = msg_lex_make(sieve_field_raw(field));
    *out_type = *out_subtype = slice_str("");
    if (!is_type && !slice_ieq_str(sieve_field_name(field), "Content-Disposition")) {
        return true;
    }
    msg_lex_skip_cfws(&l);
    *out_type = msg_lex_token(&l);
    msg_lex_skip_cfws(&l);
    if (is_type && l.p < l.end && *l.p++ == '/') {
        msg_lex_skip_cfws(&l);
        *out_subtype = msg_lex_token(&l);
    }
    return out_type->n > 0 && (!is_type || out_subtype->n > 0);
}

static enum err header_show_type(struct sieve_call *call, struct sieve_mail *mail, struct sieve_field *field)
{
    (void)mail;
    struct slice type;
    struct slice subtype;
    TRY(sieve_charge(call, MIME_STEPS_PER_BYTE * sieve_field_raw(field).n));
    if (!mime_type_read(field, &type, &subtype)) {
        return OK;
    }
    if (sieve_has_tag(call, "subtype")) {
        return sieve_compare_value(call, subtype);
    }
    if (sieve_has_tag(call, "type") || subtype.n == 0) {
        return sieve_compare_value(call, type);
    }
    SCOPED_BUF(both, type.n + 1 + subtype.n);
    TRY(buf_append_slice(&both, type));
    TRY(buf_append_u8(&both, '/'));
    TRY(buf_append_slice(&both, subtype));
    return sieve_compare_value(call, buf_slice(&both));
}

/* --- :param --- */

static bool parameter_is_there(struct slice value, const char *name)
{
    struct msg_text nowhere[2] = {{.cap = 0}, {.cap = 0}};
    return msg_param_get(slice_sub(value, slice_find(value, ';'), value.n), name, &nowhere[0], &nowhere[1]);
}

/* Many mailers write a file's name with encoded words, although RFC 2047 forbids them in parameters. */
static enum err parameter_show(struct sieve_call *call, struct sieve_mail *mail, struct slice value, struct slice name)
{
    char terminated[PARAMETER_NAME_BYTES_MAX + 1] = "";
    TRY(sieve_charge(call, PARAMETER_STEPS_PER_BYTE * (value.n + 1)));
    if (name.n == 0 || name.n > PARAMETER_NAME_BYTES_MAX || slice_find(name, '\0') < name.n) {
        return OK;
    }
    memcpy(terminated, name.p, name.n);
    if (!parameter_is_there(value, terminated)) {
        return OK;
    }
    SCOPED_BUF(joined, SIZE_MAX / 4);
    SCOPED_BUF(text, SIZE_MAX / 4);
    bool may_name_charset = slice_find(value, '\'') < value.n;
    TRY(sieve_charge(call, PARAMETER_STEPS + (uint64_t)SIEVE_CONVERTER_STEPS * may_name_charset));
    TRY(msg_param_text(value, terminated, &joined));
    TRY(sieve_mail_words_decode(mail, buf_slice(&joined), &text));
    return sieve_compare_value(call, buf_slice(&text));
}

static enum err header_show_parameters(struct sieve_call *call, struct sieve_mail *mail, struct sieve_field *field)
{
    const struct sieve_argument *names = sieve_tag(call, "param");
    for (uint32_t i = 0; i < names->n_strings && !sieve_compare_is_decided(call); i++) {
        TRY(parameter_show(call, mail, sieve_field_raw(field), names->strings[i]));
    }
    return OK;
}

static enum err header_test(struct sieve_call *call, bool *out_result)
{
    if (sieve_has_tag(call, "param")) {
        return sieve_select_compare(call, header_show_parameters, SIEVE_VALUES_FIELDS, out_result);
    }
    if (sieve_has_tag(call, "type") || sieve_has_tag(call, "subtype") || sieve_has_tag(call, "contenttype")) {
        return sieve_select_compare(call, header_show_type, SIEVE_VALUES_EXACT, out_result);
    }
    return sieve_select_compare(call, header_show_text, SIEVE_VALUES_FIELDS, out_result);
}

SIEVE_COMMAND(header) = {
    .name = "header",
    .tags = {sieve_tags_match, sieve_tags_index, sieve_tags_mime, header_tags},
    .positions = {{"header names", SIEVE_STRINGS}, {"keys", SIEVE_KEYS}},
    .check = sieve_select_check,
    .test = header_test,
};
