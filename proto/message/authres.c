#include "proto/message/authres.h"

#include <string.h>

enum msg_authres_verdict msg_authres_finish(const struct msg_authres *a, struct slice name)
{
    if (a->begun && !a->differs && a->matched == name.n) {
        return MSG_AUTHRES_OURS;
    }
    return MSG_AUTHRES_OTHER;
}

/* Bytes that end a token: white space, line ends, and tspecials (RFC 2045, 5.1). */
static bool ends_token(uint8_t c)
{
    return c <= ' ' || c == 0x7f || strchr("()<>@,;:\\\"/[]?=", c) != NULL;
}

static void in_comment(struct msg_authres *a, uint8_t c)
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

static void authres_compare(struct msg_authres *a, struct slice name, uint8_t c)
{
    if (a->matched < name.n && ascii_lower(name.p[a->matched]) == ascii_lower(c)) {
        a->matched++;
    } else if (c != '.' || a->matched < name.n) { /* the root's dot says nothing */
        a->differs = true;
    }
}

static enum msg_authres_verdict in_quotes(struct msg_authres *a, struct slice name, uint8_t c)
{
    if (a->escaped) {
        a->escaped = false;
        authres_compare(a, name, c);
    } else if (c == '\\') {
        a->escaped = true;
    } else if (c == '"') {
        return msg_authres_finish(a, name);
    } else if (c != '\r' && c != '\n') { /* folded */
        authres_compare(a, name, c);
    }
    return MSG_AUTHRES_MORE;
}

enum msg_authres_verdict msg_authres_feed(struct msg_authres *a, struct slice name, uint8_t c)
{
    bool after_equals = a->after_equals;
    a->after_equals = c == '=';
    bool may_be_word = (after_equals && c == '?') || (a->quoted && c == '=');
    if (!a->differs && (may_be_word || (c >= 0x80 && a->depth == 0))) {
        return MSG_AUTHRES_OURS;
    }
    if (a->depth > 0) {
        in_comment(a, c);
        return MSG_AUTHRES_MORE;
    }
    if (a->quoted) {
        return in_quotes(a, name, c);
    }
    if (a->after_equals && !after_equals) {
        return MSG_AUTHRES_MORE;
    }
    if (after_equals || (a->begun && ends_token(c))) {
        return msg_authres_finish(a, name);
    }
    if (!a->begun && c <= ' ') {
        return MSG_AUTHRES_MORE;
    }
    if (!a->begun && c == '(') {
        a->depth = 1;
        return MSG_AUTHRES_MORE;
    }
    if (!a->begun && c == '"') {
        a->begun = a->quoted = true;
        return MSG_AUTHRES_MORE;
    }
    if (!a->begun && ends_token(c)) {
        return MSG_AUTHRES_OTHER;
    }
    a->begun = true;
    authres_compare(a, name, c);
    if (a->differs) {
        return MSG_AUTHRES_OTHER;
    }
    return MSG_AUTHRES_MORE;
}

static enum msg_authres_verdict feed_all(struct msg_authres *a, struct slice value, struct slice name)
{
    enum msg_authres_verdict v = MSG_AUTHRES_MORE;
    for (size_t i = 0; i < value.n && v == MSG_AUTHRES_MORE; i++) {
        v = msg_authres_feed(a, name, value.p[i]);
    }
    return v;
}

bool msg_authres_is_ours(struct slice value, struct slice name)
{
    struct msg_authres a = {0};
    enum msg_authres_verdict v = feed_all(&a, value, name);
    if (v == MSG_AUTHRES_MORE) {
        v = msg_authres_finish(&a, name);
    }
    return v == MSG_AUTHRES_OURS;
}
