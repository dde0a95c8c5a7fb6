#include "proto/message/domain_name.h"

#include <arpa/inet.h>

#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/idn.h"
#include "proto/message/normal.h"
#include "proto/message/utf8.h"

#define SCRATCH_BYTES (256 * 1024)

/* What labels may have besides small letters, digits, and hyphens between them. */
enum {
    ALLOW_CAPITALS = 1,
    ALLOW_UNDERSCORES = 2,
    ALLOW_OUTER_HYPHENS = 4,
    ALLOW_UTF8 = 8,
    /* Characters count instead of octets: 30 Japanese letters take 90 octets, and their A-label fewer than 63. */
    ALLOW_U_LABEL_LENGTH = 16,

    LABELS_DNS = ALLOW_CAPITALS | ALLOW_UNDERSCORES | ALLOW_OUTER_HYPHENS,
    LABELS_HOSTED = ALLOW_CAPITALS | ALLOW_UNDERSCORES | ALLOW_UTF8,
    LABELS_SMTP = LABELS_HOSTED | ALLOW_U_LABEL_LENGTH,
};

static const struct phrase *const missing = PHRASE("domain.missing", "the domain is missing");
static const struct phrase *const empty_label = PHRASE("domain.empty_part", "a part of the domain is empty");
static const struct phrase *const too_long = PHRASE("domain.long", "the domain is too long: DNS allows 253 characters");

/* --- labels --- */

/* Bytes of the character at the start of the text, which is not empty. 0: no label may have it. */
static size_t character_bytes(struct slice text, unsigned allow)
{
    uint8_t c = text.p[0];
    if (c >= 0x80 && (allow & ALLOW_UTF8) != 0) {
        return utf8_character_bytes(text);
    }
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-' ||
           (c >= 'A' && c <= 'Z' && (allow & ALLOW_CAPITALS) != 0) || (c == '_' && (allow & ALLOW_UNDERSCORES) != 0);
}

/* Reads the label at the start of the text, as far as its characters go. Returns what is wrong with that much. */
static const struct phrase *label_scan(struct slice text, unsigned allow, size_t *out_bytes)
{
    size_t at = 0;
    size_t characters = 0;
    for (size_t n; at < text.n && (n = character_bytes(slice_sub(text, at, text.n), allow)) > 0; at += n) {
        characters++;
    }
    *out_bytes = at;
    if (at == 0) {
        return empty_label;
    }
    if (characters > DOMAIN_LABEL_BYTES_MAX || (at > DOMAIN_LABEL_BYTES_MAX && (allow & ALLOW_U_LABEL_LENGTH) == 0)) {
        return PHRASE("domain.long_part",
                      "a part of the domain is too long: DNS allows 63 characters between two dots");
    }
    if ((allow & ALLOW_OUTER_HYPHENS) == 0 && (text.p[0] == '-' || text.p[at - 1] == '-')) {
        return PHRASE("domain.dash", "a part of a domain must not begin or end with a dash");
    }
    return NULL;
}

static const struct phrase *labels_problem(struct slice name, unsigned allow, size_t bytes_max)
{
    for (size_t at = 0, n = 0; at <= name.n; at += n + 1) {
        const struct phrase *problem = label_scan(slice_sub(name, at, name.n), allow, &n);
        if (at + n < name.n && name.p[at + n] != '.') {
            return PHRASE("domain.letters",
                          "a domain must contain only letters, digits, dashes and dots, as in example.org");
        }
        if (problem != NULL) {
            return problem;
        }
    }
    if (name.n > bytes_max) {
        return too_long;
    }
    return NULL;
}

/* address-literal = "[" (IPv4-address-literal / "IPv6:" IPv6-addr) "]" */
static size_t literal_scan(struct slice text)
{
    char copy[INET6_ADDRSTRLEN] = "";
    struct in6_addr address;
    int family = AF_INET;
    size_t end = slice_find(text, ']');
    struct slice inside = slice_sub(text, 1, end);
    if (slice_istarts_with(inside, "IPv6:")) {
        family = AF_INET6;
        inside = slice_sub(inside, strlen("IPv6:"), inside.n);
    }
    if (end == text.n || inside.n >= sizeof(copy) || slice_find(inside, '\0') < inside.n) {
        return 0;
    }
    memcpy(copy, inside.p, inside.n);
    if (inet_pton(family, copy, &address) != 1) {
        return 0;
    }
    return end + 1;
}

/* Domain = sub-domain *("." sub-domain) */
size_t domain_name_scan(struct slice text)
{
    size_t end = 0;
    size_t n;
    if (slice_istarts_with(text, "[")) {
        return literal_scan(text);
    }
    for (size_t at = 0; label_scan(slice_sub(text, at, text.n), LABELS_SMTP, &n) == NULL; at = end + 1) {
        end = at + n;
        if (end == text.n || text.p[end] != '.') {
            break;
        }
    }
    return end;
}

/* --- the degrees --- */

static const struct phrase *host_label_problem(struct slice name)
{
    if (slice_find(name, '.') < name.n) {
        return PHRASE("domain.single_label", "the name must be a single DNS label, without a dot");
    }
    return labels_problem(name, 0, DOMAIN_LABEL_BYTES_MAX);
}

static const struct phrase *host_problem(struct slice name)
{
    uint64_t number;
    struct slice last = name;
    while (slice_find(last, '.') < last.n) {
        (void)piece_cut(&last, '.');
    }
    if (last.n == name.n || slice_u64(last, &number) == OK) {
        return PHRASE("domain.bad_host", "a host name must contain a dot and must not end in a number");
    }
    return labels_problem(name, 0, DOMAIN_DNS_BYTES_MAX);
}

static const struct phrase *smtp_or_literal_problem(struct slice name)
{
    if (name.p[0] != '[') {
        return labels_problem(name, LABELS_SMTP, DOMAIN_BYTES_MAX);
    }
    if (literal_scan(name) != name.n) {
        return PHRASE("domain.bad_literal", "an IP address must be written as [192.0.2.1] or [IPv6:2001:db8::1]");
    }
    return NULL;
}

static const struct phrase *stored_problem(struct slice name)
{
    if (slice_find(name, '@') < name.n) {
        return PHRASE("domain.at", "a domain must not contain @");
    }
    if (slice_find(name, '*') < name.n) {
        return PHRASE(
            "domain.wildcard",
            "wildcards are not supported: add each subdomain separately, and use `alias add @DOMAIN TARGET` for all "
            "addresses of one domain");
    }
    if (name.p[name.n - 1] == '.') {
        return PHRASE("domain.last_dot", "write the domain without the dot at its end");
    }
    if (name.p[0] == '.' || memmem(name.p, name.n, "..", 2) != NULL) {
        return empty_label;
    }
    if (slice_find(name, ' ') < name.n || slice_find(name, '\t') < name.n) {
        return PHRASE("domain.spaces", "a domain must not contain spaces");
    }
    if (name.p[0] == '-') {
        return PHRASE("domain.leading_dash", "a domain must not begin with a dash");
    }
    return NULL;
}

/* IDNA maps before it encodes, also to what no name may have: a full-width slash becomes "/". So its result counts.
 * Without memory the name is checked as it is written: a good one must not be refused for that. */
static const struct phrase *remote_problem(struct slice name)
{
    SCOPED_ARENA(scratch, SCRATCH_BYTES);
    if (!idn_is_international(name)) {
        return smtp_or_literal_problem(name);
    }
    if (idn_to_ascii(&scratch, name, &name) == ERR_INVAL) {
        return PHRASE("domain.idna", "the domain cannot be converted to its ASCII form for DNS (IDNA 2008)");
    }
    return labels_problem(name, LABELS_SMTP, DOMAIN_BYTES_MAX);
}

/* It is stored with A-labels. A name that has none is stored case-folded, and mail reaches it in that spelling. */
static const struct phrase *hosted_problem(struct slice name)
{
    SCOPED_ARENA(scratch, SCRATCH_BYTES);
    const struct phrase *problem = stored_problem(name);
    if (problem != NULL) {
        return problem;
    }
    if (name.n > IDN_DOMAIN_BYTES_MAX) {
        return too_long;
    }
    if (idn_is_international(name) && idn_to_ascii(&scratch, name, &name) == ERR_INVAL &&
        normal_casefold(&scratch, name, &name) == ERR_INVAL) {
        return PHRASE("domain.not_utf8", "the domain is not UTF-8");
    }
    return labels_problem(name, LABELS_HOSTED, DOMAIN_DNS_BYTES_MAX);
}

const struct phrase *domain_name_problem(struct slice name, enum domain_syntax syntax)
{
    if (name.n == 0) {
        return missing;
    }
    switch (syntax) {
    case DOMAIN_HOST_LABEL:
        return host_label_problem(name);
    case DOMAIN_HOST:
        return host_problem(name);
    case DOMAIN_DNS:
        return labels_problem(name, LABELS_DNS, DOMAIN_DNS_BYTES_MAX);
    case DOMAIN_SMTP:
        return labels_problem(name, LABELS_SMTP, DOMAIN_BYTES_MAX);
    case DOMAIN_SMTP_OR_LITERAL:
        return smtp_or_literal_problem(name);
    case DOMAIN_REMOTE:
        return remote_problem(name);
    case DOMAIN_HOSTED:
        return hosted_problem(name);
    case DOMAIN_STORED:
        return stored_problem(name);
    }
    return missing;
}

bool domain_name_valid(struct slice name, enum domain_syntax syntax)
{
    return domain_name_problem(name, syntax) == NULL;
}

enum err domain_name_parse(struct arena *a, struct slice name, enum domain_syntax syntax, struct slice *out_ascii)
{
    struct slice ascii;
    TRY(idn_to_ascii(a, name, &ascii));
    if (!domain_name_valid(ascii, syntax)) {
        return ERR_INVAL;
    }
    *out_ascii = ascii;
    return OK;
}

/* Where the label that ends at `end` begins. */
static size_t label_start(struct slice name, size_t end)
{
    while (end > 0 && name.p[end - 1] != '.') {
        end--;
    }
    return end;
}

static bool is_usual_second_level(struct slice label)
{
    static const char *const labels[] = {"ac",  "co", "com", "edu", "go", "gov", "gv",
                                         "ltd", "me", "ne",  "net", "or", "org"};
    for (size_t i = 0; i < sizeof(labels) / sizeof(labels[0]); i++) {
        if (slice_ieq_str(label, labels[i])) {
            return true;
        }
    }
    return false;
}

struct slice domain_name_registered(struct slice name)
{
    size_t top = label_start(name, name.n);
    if (top == 0) {
        return name;
    }
    size_t start = label_start(name, top - 1);
    if (start > 0 && name.n - top == 2 && is_usual_second_level(slice_sub(name, start, top - 1))) {
        start = label_start(name, start - 1);
    }
    return slice_sub(name, start, name.n);
}
