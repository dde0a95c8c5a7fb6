#include "frontend/smtp/smtp_authres.h"

#include <string.h>

enum smtp_authres_verdict smtp_authres_finish(const struct smtp_authres *a, struct slice name)
{
    if (a->begun && !a->differs && a->matched == name.n) {
        return SMTP_AUTHRES_OURS;
    }
    return SMTP_AUTHRES_OTHER;
}

/* Bytes that end a token: white space, line ends, and tspecials (RFC 2045, 5.1). */
static bool ends_token(uint8_t c)
{
    return c <= ' ' || c == 0x7f || strchr("()<>@,;:\\\"/[]?=", c) != NULL;
}

static void in_comment(struct smtp_authres *a, uint8_t c)
{
    if (a->escaped) {
        a->escaped = false;
    } else if (c == '\\') {
        a->escaped = true;
    } else if (c == '(') {
        a->depth++;
    } else if (c == ')') {
        a->depth--;
    }
}

static void authres_compare(struct smtp_authres *a, struct slice name, uint8_t c)
{
    if (a->matched < name.n && ascii_lower(name.p[a->matched]) == ascii_lower(c)) {
        a->matched++;
    } else if (c != '.' || a->matched < name.n) { /* the root's dot says nothing */
        a->differs = true;
    }
}

static enum smtp_authres_verdict in_quotes(struct smtp_authres *a, struct slice name, uint8_t c)
{
    if (a->escaped) {
        a->escaped = false;
        authres_compare(a, name, c);
    } else if (c == '\\') {
        a->escaped = true;
    } else if (c == '"') {
        return smtp_authres_finish(a, name);
    } else if (c != '\r' && c != '\n') { /* folded */
        authres_compare(a, name, c);
    }
    return SMTP_AUTHRES_MORE;
}

enum smtp_authres_verdict smtp_authres_feed(struct smtp_authres *a, struct slice name, uint8_t c)
{
    if (a->depth > 0) {
        in_comment(a, c);
        return SMTP_AUTHRES_MORE;
    }
    if (a->quoted) {
        return in_quotes(a, name, c);
    }
    if (a->begun && ends_token(c)) {
        return smtp_authres_finish(a, name);
    }
    if (!a->begun && c <= ' ') {
        return SMTP_AUTHRES_MORE;
    }
    if (!a->begun && c == '(') {
        a->depth = 1;
        return SMTP_AUTHRES_MORE;
    }
    if (!a->begun && c == '"') {
        a->begun = a->quoted = true;
        return SMTP_AUTHRES_MORE;
    }
    if (!a->begun && ends_token(c)) {
        return SMTP_AUTHRES_OTHER;
    }
    a->begun = true;
    authres_compare(a, name, c);
    if (a->differs) {
        return SMTP_AUTHRES_OTHER;
    }
    return SMTP_AUTHRES_MORE;
}

bool smtp_authres_is_ours(struct slice value, struct slice name)
{
    struct smtp_authres a = {0};
    enum smtp_authres_verdict v = SMTP_AUTHRES_MORE;
    for (size_t i = 0; i < value.n && v == SMTP_AUTHRES_MORE; i++) {
        v = smtp_authres_feed(&a, name, value.p[i]);
    }
    if (v == SMTP_AUTHRES_MORE) {
        v = smtp_authres_finish(&a, name);
    }
    return v == SMTP_AUTHRES_OURS;
}
