#include "proto/message/mail_address.h"

#include "proto/base/quoted.h"
#include "proto/base/scope.h"
#include "proto/message/idn.h"
#include "proto/message/normal.h"
#include "proto/message/utf8.h"

#define SCRATCH_BYTES (256 * 1024)

/* --- splitting --- */

struct mail_address mail_address_split(struct slice text)
{
    for (size_t at = text.n; at > 0; at--) {
        if (text.p[at - 1] == '@') {
            return (struct mail_address){slice_sub(text, 0, at - 1), slice_sub(text, at, text.n), true};
        }
    }
    return (struct mail_address){text, slice_sub(text, text.n, text.n), false};
}

struct mail_address mail_address_split_str(const char *text)
{
    return mail_address_split(slice_str(text));
}

const char *mail_address_domain(const char *text)
{
    const char *at = strrchr(text, '@');
    if (at == NULL) {
        return text;
    }
    return at + 1;
}

bool mail_address_has_at(struct slice text)
{
    return slice_find(text, '@') < text.n;
}

bool mail_address_is_whole_domain(const char *text)
{
    return strrchr(text, '@') == text;
}

bool mail_address_is_srs(struct slice text)
{
    text = slice_sub(text, slice_istarts_with(text, "\""), text.n);
    return slice_istarts_with(text, "SRS0=") || slice_istarts_with(text, "SRS1=");
}

/* --- local parts --- */

static bool is_control(uint8_t c)
{
    return c < ' ' || c == 0x7f;
}

static bool has_control(struct slice text)
{
    for (size_t i = 0; i < text.n; i++) {
        if (is_control(text.p[i])) {
            return true;
        }
    }
    return false;
}

/* U+0080 to U+009F. SMTP carries them, but a terminal obeys them, so no name of ours has one. */
static bool has_c1_control(struct slice text)
{
    for (size_t i = 0; i + 1 < text.n; i++) {
        if (text.p[i] == 0xc2 && text.p[i + 1] >= 0x80 && text.p[i + 1] < 0xa0) {
            return true;
        }
    }
    return false;
}

bool mail_local_octet_is_plain(uint8_t c)
{
    if ((ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z') || (c >= '0' && c <= '9')) {
        return true;
    }
    return !is_control(c) && strchr(" ()<>[]:;@\\,\"", c) == NULL;
}

static size_t plain_bytes(struct slice text)
{
    size_t n = 0;
    while (n < text.n && mail_local_octet_is_plain(text.p[n])) {
        n++;
    }
    return n;
}

/* Dot-string = Atom *("." Atom) */
bool mail_local_is_dot_string(struct slice local)
{
    return local.n > 0 && plain_bytes(local) == local.n && local.p[0] != '.' && local.p[local.n - 1] != '.' &&
           memmem(local.p, local.n, "..", 2) == NULL;
}

/* Quoted-string = DQUOTE *(qtextSMTP / "\" %d32-126) DQUOTE */
static size_t mail_address_quoted_bytes(struct slice text)
{
    bool escaped = false;
    for (size_t at = 1; at < text.n; at++) {
        uint8_t c = text.p[at];
        if (is_control(c) || (escaped && c >= 0x80)) {
            return 0;
        }
        if (c == '"' && !escaped) {
            return at + 1;
        }
        escaped = c == '\\' && !escaped;
    }
    return 0;
}

size_t mail_local_scan(struct slice text)
{
    enum utf8_stop stop;
    size_t n = slice_istarts_with(text, "\"") ? mail_address_quoted_bytes(text) : plain_bytes(text);
    if (utf8_valid_bytes(slice_sub(text, 0, n), &stop) < n) {
        return 0;
    }
    return n;
}

enum err mail_local_unquote(struct slice local, struct buf *out)
{
    for (size_t i = 0; i < local.n; i++) {
        if (local.p[i] == '\\' && i + 1 < local.n) {
            i++;
        } else if (local.p[i] == '"') {
            continue;
        }
        TRY(buf_append_u8(out, local.p[i]));
    }
    return OK;
}

static enum err local_write(struct slice local, enum mail_quoting quoting, struct buf *out)
{
    if (mail_local_is_dot_string(local) || (quoting == MAIL_QUOTE_KEEP_DOTS && plain_bytes(local) == local.n)) {
        return buf_append_slice(out, local);
    }
    return quoted_append(out, local);
}

/* --- checking --- */

static const struct phrase *plain_problem(struct mail_address a)
{
    struct slice ascii = a.domain;
    SCOPED_ARENA(scratch, SCRATCH_BYTES);
    if (!mail_local_is_dot_string(a.local) || !utf8_is_ascii(a.local) || a.local.n > MAIL_LOCAL_RFC_BYTES_MAX) {
        return PHRASE("address.ascii", "the part before the @ must be up to 64 ASCII characters that need no quotes");
    }
    if (domain_name_parse(&scratch, a.domain, DOMAIN_DNS, &ascii) == ERR_INVAL || slice_find(ascii, '.') == ascii.n) {
        return PHRASE("address.no_internet", "the part after the @ must be an internet domain");
    }
    return domain_name_problem(ascii, DOMAIN_SMTP);
}

static const struct phrase *remote_address_problem(struct mail_address a)
{
    SCOPED_BUF(unquoted, MAIL_LOCAL_BYTES_MAX);
    if (mail_local_scan(a.local) != a.local.n) {
        return PHRASE("address.separator",
                      "the part before the @ must be quoted if it contains a space, a bracket or a separator");
    }
    if (a.local.n > MAIL_LOCAL_BYTES_MAX && mail_local_unquote(a.local, &unquoted) == ERR_LIMIT) {
        return PHRASE("address.long", "the part before the @ is too long");
    }
    return domain_name_problem(a.domain, DOMAIN_REMOTE);
}

static const struct phrase *stored_address_problem(struct mail_address a)
{
    if (mail_address_has_at(a.local)) {
        return PHRASE("address.one_at", "an address must contain exactly one @");
    }
    if (slice_eq_str(a.local, "*")) {
        return PHRASE("address.star",
                      "to match all addresses of a domain, use `alias add @DOMAIN TARGET`, without the *");
    }
    return domain_name_problem(a.domain, DOMAIN_STORED);
}

/* The directory folds the local part, and a RCPT is looked up without its quotes. */
static const struct phrase *hosted_address_problem(struct mail_address a)
{
    struct slice folded = a.local;
    SCOPED_ARENA(scratch, SCRATCH_BYTES);
    const struct phrase *problem = stored_address_problem(a);
    if (problem != NULL) {
        return problem;
    }
    if (a.local.n > MAIL_LOCAL_HOSTED_BYTES_MAX) {
        return PHRASE("address.bytes", "the part before the @ is too long: the limit is 128 bytes");
    }
    bool utf8 = utf8_is_ascii(a.local) || normal_casefold(&scratch, a.local, &folded) != ERR_INVAL;
    if (!utf8 || folded.n == 0 || slice_find(folded, ' ') < folded.n) {
        return PHRASE("address.space", "the part before the @ has a space, is invisible, or is not UTF-8");
    }
    if (mail_address_quoted_bytes(folded) == folded.n && folded.p[0] == '"') {
        return PHRASE("address.quotes", "write the part before the @ without quotes");
    }
    if (folded.p[0] != '"' && mail_address_is_srs(folded)) {
        return PHRASE("address.srs",
                      "addresses that begin with SRS0= or SRS1= are reserved for the bounces of forwarded mail");
    }
    return domain_name_problem(a.domain, DOMAIN_HOSTED);
}

const struct phrase *mail_address_problem(struct slice text, enum mail_address_syntax syntax)
{
    struct mail_address a = mail_address_split(text);
    if (!a.has_at) {
        return PHRASE("address.form", "an address must have the form user@domain");
    }
    if (has_control(text) || (syntax != MAIL_ADDRESS_REMOTE && has_c1_control(text))) {
        return PHRASE("address.control", "an address must not contain control characters");
    }
    if (a.local.n == 0) {
        return PHRASE("address.no_user", "there is no user before the @");
    }
    switch (syntax) {
    case MAIL_ADDRESS_PLAIN:
        return plain_problem(a);
    case MAIL_ADDRESS_REMOTE:
        return remote_address_problem(a);
    case MAIL_ADDRESS_HOSTED:
        return hosted_address_problem(a);
    case MAIL_ADDRESS_STORED:
        break;
    }
    return stored_address_problem(a);
}

bool mail_address_valid(struct slice text, enum mail_address_syntax syntax)
{
    return mail_address_problem(text, syntax) == NULL;
}

/* --- spelling --- */

enum err mail_address_write(struct slice local, struct slice domain, enum mail_quoting quoting, struct buf *out)
{
    TRY(local_write(local, quoting, out));
    TRY(buf_append_u8(out, '@'));
    return buf_append_slice(out, domain);
}

enum err mail_address_to_ascii(struct arena *a, struct slice text, char **out)
{
    struct mail_address parts = mail_address_split(text);
    TRY(idn_to_ascii(a, parts.domain, &parts.domain));
    char *address = arena_printf(a, "%.*s@%.*s", (int)parts.local.n, (const char *)parts.local.p, (int)parts.domain.n,
                                 (const char *)parts.domain.p);
    TRY_ALLOC(address);
    *out = address;
    return OK;
}

bool mail_address_same(struct arena *a, struct slice x, struct slice y)
{
    struct mail_address one = mail_address_split(x);
    struct mail_address other = mail_address_split(y);
    if (one.has_at != other.has_at || !slice_ieq(one.local, other.local)) {
        return false;
    }
    if (slice_ieq(one.domain, other.domain)) {
        return true;
    }
    return idn_to_ascii(a, one.domain, &one.domain) == OK && idn_to_ascii(a, other.domain, &other.domain) == OK &&
           slice_eq(one.domain, other.domain);
}
