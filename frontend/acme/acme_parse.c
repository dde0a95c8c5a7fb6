#include "frontend/acme/acme_parse.h"

#include "proto/base/calendar.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"

#define PROBLEM_PREFIX "urn:ietf:params:acme:error:"
#define TYPE_BYTES_MAX 60
#define DETAIL_BYTES_MAX 300

bool acme_is_base64url(struct slice text)
{
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = ascii_lower(text.p[i]);
        if (!(c >= 'a' && c <= 'z') && !(c >= '0' && c <= '9') && c != '-' && c != '_') {
            return false;
        }
    }
    return text.n > 0;
}

static bool token_valid(struct slice token)
{
    return token.n <= ACME_TOKEN_BYTES_MAX && acme_is_base64url(token);
}

const json_t *acme_http_challenge(const json_t *authorization)
{
    const json_t *challenges = json_object_get(authorization, "challenges");
    for (size_t i = 0; i < json_array_size(challenges); i++) {
        const json_t *c = json_array_get(challenges, i);
        if (strcmp(http_json_text(c, "type"), "http-01") == 0 && token_valid(slice_str(http_json_text(c, "token")))) {
            return c;
        }
    }
    return NULL;
}

static const char *problem_type(const json_t *problem)
{
    const char *type = http_json_text(problem, "type");
    if (strncmp(type, PROBLEM_PREFIX, strlen(PROBLEM_PREFIX)) == 0) {
        return type + strlen(PROBLEM_PREFIX);
    }
    return type;
}

bool acme_problem_is(const json_t *problem, const char *type)
{
    return strcmp(problem_type(problem), type) == 0;
}

static bool is_domain_byte(uint8_t c)
{
    return (ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z') || (c >= '0' && c <= '9') || c == '-' || c == '.';
}

/* Returns true if the word is the name, or a parent of it with at least two labels. */
static bool word_covers_name(struct slice word, struct slice name)
{
    if (word.n > 0 && word.p[word.n - 1] == '.') { /* The word ends a sentence. */
        word.n--;
    }
    while (slice_find(name, '.') < name.n) {
        if (slice_ieq(word, name)) {
            return true;
        }
        (void)piece_cut(&name, '.');
    }
    return false;
}

/* Let's Encrypt says `too many certificates (50) already issued for "example.test"`, or "... for this exact set of
 * identifiers", or "too many new orders (300) from this account". */
enum acme_limit acme_problem_limit(const json_t *problem, const char *name)
{
    enum acme_limit limit = ACME_LIMIT_UNKNOWN;
    struct slice rest = slice_str(http_json_text(problem, "detail"));
    while (rest.n > 0) {
        size_t n = 0;
        while (n < rest.n && is_domain_byte(rest.p[n])) {
            n++;
        }
        const struct slice word = slice_sub(rest, 0, n);
        if (word_covers_name(word, slice_str(name)) || slice_istarts_with(rest, "exact set")) {
            return ACME_LIMIT_OF_DOMAIN;
        }
        if (slice_istarts_with(word, "account")) {
            limit = ACME_LIMIT_OF_ACCOUNT;
        }
        rest = slice_sub(rest, n + 1, rest.n);
    }
    return limit;
}

/* The text is an extra: what does not fit is left out. */
static void append_printable(struct buf *out, const char *text, size_t bytes_max)
{
    for (size_t i = 0; i < bytes_max && text[i] != '\0'; i++) {
        uint8_t c = (uint8_t)text[i];
        (void)!buf_append_u8(out, c >= ' ' && c <= '~' ? c : '?');
    }
}

void acme_problem_describe(const json_t *problem, struct buf *out)
{
    if (problem_type(problem)[0] == '\0') {
        (void)!buf_append_str(out, "no reason is given");
        return;
    }
    append_printable(out, problem_type(problem), TYPE_BYTES_MAX);
    (void)!buf_append_str(out, ": ");
    append_printable(out, http_json_text(problem, "detail"), DETAIL_BYTES_MAX);
}

bool acme_window_read(const json_t *information, struct acme_window *out)
{
    const json_t *suggested = json_object_get(information, "suggestedWindow");
    struct acme_window w;
    if (!calendar_parse_rfc3339(slice_str(http_json_text(suggested, "start")), &w.start_s) ||
        !calendar_parse_rfc3339(slice_str(http_json_text(suggested, "end")), &w.end_s) || w.start_s >= w.end_s) {
        return false;
    }
    *out = w;
    return true;
}

bool acme_path_token(struct slice path, char out[ACME_TOKEN_BYTES_MAX + 1])
{
    const struct slice start = slice_str(ACME_CHALLENGE_PATH);
    const struct slice token = slice_sub(path, start.n, path.n);
    if (!slice_eq(slice_sub(path, 0, start.n), start) || !token_valid(token)) {
        return false;
    }
    memcpy(out, token.p, token.n);
    out[token.n] = '\0';
    return true;
}
