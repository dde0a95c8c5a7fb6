#include "frontend/sieve/compose/generated_mailto.h"

#include "frontend/sieve/sieve.h"
#include "proto/base/hex.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define SCHEME "mailto:"
#define FIELD_NAME_BYTES_MAX 64

struct mailto_reader {
    struct arena *arena;
    struct mailto uri;
    size_t n_addresses;
    const char *why;
};

static enum err mailto_refuse(struct mailto_reader *r, const char *why)
{
    r->why = why;
    return ERR_INVAL;
}

/* qchar, with what else the query of a URI may have (RFC 3986, 3.4), and UTF-8 as in an IRI. */
static bool is_uri_character(uint8_t c)
{
    uint8_t small = ascii_lower(c);
    return (small >= 'a' && small <= 'z') || (c >= '0' && c <= '9') || c >= 0x80 ||
           (c != '\0' && strchr("-._~!$'()*+,;:@/?=", c) != NULL);
}

/* The result has a NUL behind it. */
static enum err mailto_unescape(struct mailto_reader *r, struct slice text, struct slice *out)
{
    uint8_t *plain = arena_zalloc(r->arena, text.n + 1);
    size_t n = 0;
    TRY_ALLOC(plain);
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] == '%' && hex_octet(text, i + 1) >= 0) {
            plain[n++] = (uint8_t)hex_octet(text, i + 1);
            i += 2;
        } else if (is_uri_character(text.p[i])) {
            plain[n++] = text.p[i];
        } else {
            return mailto_refuse(r, "it has a character that must be percent-encoded, as %20 for a space");
        }
    }
    *out = slice_make(plain, n);
    return OK;
}

/* Up to the first comma that is not in quotes. */
static struct slice take_listed_address(struct slice *io_list)
{
    struct slice list = *io_list;
    bool quoted = false;
    size_t n = 0;
    for (; n < list.n && (quoted || list.p[n] != ','); n++) {
        quoted ^= list.p[n] == '"';
        n += quoted && list.p[n] == '\\';
    }
    *io_list = slice_sub(list, n + 1, list.n);
    return slice_sub(list, 0, n);
}

static enum err read_mailto_addresses(struct mailto_reader *r, enum mailto_role role, struct slice list)
{
    struct mailto_addresses *to = &r->uri.addresses[role];
    while (list.n > 0) {
        if (r->n_addresses++ == MAILTO_ADDRESSES_MAX) {
            return mailto_refuse(r, "it has more than 8 addresses");
        }
        enum err e = sieve_given_address_parse(take_listed_address(&list), r->arena, &to->all[to->n++]);
        if (e == ERR_INVAL) {
            return mailto_refuse(r, "a recipient is not a mail address");
        }
        TRY(e);
    }
    return OK;
}

static bool is_mailto_field_name(struct slice name)
{
    for (size_t i = 0; i < name.n; i++) {
        if (name.p[i] <= ' ' || name.p[i] >= 0x7f || name.p[i] == ':') {
            return false;
        }
    }
    return name.n > 0 && name.n <= FIELD_NAME_BYTES_MAX;
}

static enum err keep_safe_field(struct mailto_reader *r, struct slice name, struct slice value)
{
    if (!slice_istarts_with(name, "x-") && !slice_ieq_str(name, "keywords") && !slice_ieq_str(name, "comments") &&
        !slice_ieq_str(name, "in-reply-to") && !slice_ieq_str(name, "references")) {
        return OK;
    }
    if (r->uri.n_fields == MAILTO_FIELDS_MAX) {
        return mailto_refuse(r, "it has more than 16 header fields");
    }
    r->uri.fields[r->uri.n_fields++] = (struct mailto_field){.name = (const char *)name.p, .value = value};
    return OK;
}

/* hfield = hfname "=" hfvalue */
static enum err read_mailto_field(struct mailto_reader *r, struct slice field)
{
    static const char *const roles[MAILTO_ROLES] = {"to", "cc", "bcc", "reply-to"};
    struct slice name, value;
    bool has_value = slice_find(field, '=') < field.n;
    TRY(mailto_unescape(r, piece_cut(&field, '='), &name));
    TRY(mailto_unescape(r, field, &value));
    if (!has_value || !is_mailto_field_name(name)) {
        return mailto_refuse(r, "the \"?\" must be followed by header fields, such as subject=Hello");
    }
    for (enum mailto_role role = MAILTO_TO; role < MAILTO_ROLES; role++) {
        if (slice_ieq_str(name, roles[role])) {
            return read_mailto_addresses(r, role, value);
        }
    }
    if (slice_ieq_str(name, "subject")) {
        r->uri.subject = value;
    } else if (slice_ieq_str(name, "body")) {
        r->uri.body = value;
    }
    return keep_safe_field(r, name, value);
}

/* mailtoURI = "mailto:" [ to ] [ "?" hfield *( "&" hfield ) ] */
static enum err read_mailto(struct mailto_reader *r, struct slice uri)
{
    struct slice to;
    if (!mailto_is_scheme_of(uri)) {
        return mailto_refuse(r, "only \"" SCHEME "\" is supported");
    }
    uri = slice_sub(uri, strlen(SCHEME), uri.n);
    TRY(mailto_unescape(r, piece_cut(&uri, '?'), &to));
    TRY(read_mailto_addresses(r, MAILTO_TO, to));
    while (uri.n > 0) {
        TRY(read_mailto_field(r, piece_cut(&uri, '&')));
    }
    return OK;
}

bool mailto_is_scheme_of(struct slice uri)
{
    return slice_istarts_with(uri, SCHEME);
}

enum err mailto_parse(struct slice uri, struct arena *arena, struct mailto *out, const char **out_why)
{
    struct mailto_reader r = {.arena = arena, .why = ""};
    enum err e = read_mailto(&r, uri);
    *out_why = r.why;
    TRY(e);
    *out = r.uri;
    return OK;
}

enum err mailto_is_valid(struct slice uri, bool *out_valid)
{
    SCOPED_ARENA(arena, SIEVE_ARENA_BYTES);
    struct mailto_reader r = {.arena = &arena};
    enum err e = read_mailto(&r, uri);
    *out_valid = e != ERR_INVAL;
    if (*out_valid) {
        return e;
    }
    return OK;
}
