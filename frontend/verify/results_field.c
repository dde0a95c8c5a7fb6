#include "frontend/verify/results_field.h"

#define VALUE_BYTES_MAX 253

static bool is_token_byte(uint8_t c)
{
    return c > ' ' && c < 0x7f && strchr("()<>@,;:\\\"/[]?=", c) == NULL;
}

/* A value is a token or a quoted string (RFC 2045, 5.1). What neither can hold becomes "?". */
static enum err append_token_or_string(struct buf *out, const char *text)
{
    struct slice value = slice_sub(slice_str(text), 0, VALUE_BYTES_MAX);
    size_t token = 0;
    while (token < value.n && is_token_byte(value.p[token])) {
        token++;
    }
    if (token == value.n && token > 0) {
        return buf_append_slice(out, value);
    }
    TRY(buf_append_u8(out, '"'));
    for (size_t i = 0; i < value.n; i++) {
        uint8_t c = value.p[i];
        bool plain = is_token_byte(c) || (c != '\0' && strchr(":/[]", c) != NULL);
        TRY(buf_append_u8(out, plain ? c : '?'));
    }
    return buf_append_u8(out, '"');
}

/* name: with the white space before it, and its "=". */
static enum err append_property(struct buf *out, const char *name, const char *value)
{
    if (value[0] == '\0') {
        return OK;
    }
    TRY(buf_append_str(out, name));
    return append_token_or_string(out, value);
}

/* method: with its "=". why: static words. */
static enum err append_result(struct buf *out, const char *method, enum verdict verdict, const char *why)
{
    TRY(buf_append_str(out, ";\r\n\t"));
    TRY(buf_append_str(out, method));
    TRY(buf_append_str(out, verdict_name(verdict)));
    if (verdict == VERDICT_PASS || verdict == VERDICT_NONE || why[0] == '\0') {
        return OK;
    }
    return buf_printf(out, " reason=\"%s\"", why);
}

static enum err append_dkim(struct buf *out, const struct dkim_results *dkim)
{
    if (dkim->n == 0) {
        return append_result(out, "dkim=", VERDICT_NONE, "");
    }
    for (uint32_t i = 0; i < dkim->n; i++) {
        const struct dkim_result *r = &dkim->list[i];
        TRY(append_result(out, "dkim=", r->verdict, r->why));
        TRY(append_property(out, " header.d=", r->domain));
        TRY(append_property(out, " header.s=", r->selector));
        TRY(append_property(out, " header.b=", r->begins));
    }
    return OK;
}

static enum err append_dmarc(struct buf *out, const struct dmarc_result *r)
{
    TRY(append_result(out, "dmarc=", r->verdict, r->why));
    TRY(append_property(out, " header.from=", r->domain));
    if (r->verdict != VERDICT_FAIL) {
        return OK;
    }
    return append_property(out, " policy.dmarc=", dmarc_policy_name(r->policy));
}

enum err results_field_value(const struct verdicts *v, const char *authserv_id, const char *ip, struct buf *out)
{
    TRY(append_token_or_string(out, authserv_id));
    TRY(append_result(out, "spf=", v->spf.verdict, v->spf.why));
    TRY(append_property(out, v->spf.of_helo ? " smtp.helo=" : " smtp.mailfrom=", v->spf.domain));
    TRY(append_dkim(out, &v->dkim));
    TRY(append_dmarc(out, &v->dmarc));
    TRY(append_result(out, "arc=", v->arc.verdict, v->arc.why));
    return append_property(out, " smtp.remote-ip=", ip);
}
