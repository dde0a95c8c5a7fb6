#include "frontend/verify/spf/spf_record.h"

#include <arpa/inet.h>

#include "frontend/verify/lexical.h"
#include "frontend/verify/spf/spf_macro.h"
#include "proto/base/piece.h"

#define IP4_BITS 32
#define IP6_BITS 128

static const char *const mechanisms[] = {
    [SPF_ALL] = "all", [SPF_IP4] = "ip4",         [SPF_IP6] = "ip6",       [SPF_A] = "a",
    [SPF_MX] = "mx",   [SPF_INCLUDE] = "include", [SPF_EXISTS] = "exists", [SPF_PTR] = "ptr",
};

static enum err valid_if(bool valid)
{
    if (!valid) {
        return ERR_INVAL;
    }
    return OK;
}

/* Takes [ slashes 1*DIGIT ] from the end, because a domain may have slashes, too. */
static enum err take_length(struct slice *io_text, const char *slashes, unsigned bits_max, uint8_t *io_bits)
{
    size_t at = io_text->n;
    size_t n = strlen(slashes);
    uint64_t bits;
    while (at > 0 && lexical_is_digit(io_text->p[at - 1])) {
        at--;
    }
    struct slice digits = slice_sub(*io_text, at, io_text->n);
    if (digits.n == 0 || at < n || memcmp(io_text->p + at - n, slashes, n) != 0) {
        return OK;
    }
    TRY(slice_u64(digits, &bits));
    TRY(valid_if(bits <= bits_max && (digits.p[0] != '0' || digits.n == 1)));
    *io_bits = (uint8_t)bits;
    io_text->n = at - n;
    return OK;
}

static enum err parse_domain_spec(struct slice text, struct spf_term *t)
{
    t->domain = lexical_without_final_dot(text);
    return valid_if(spf_macro_domain_valid(t->domain));
}

/* ":" domain-spec */
static enum err parse_target(struct slice rest, struct spf_term *t)
{
    TRY(valid_if(lexical_take(&rest, ':')));
    return parse_domain_spec(rest, t);
}

static enum err parse_optional_target(struct slice rest, struct spf_term *t)
{
    if (rest.n == 0) {
        return OK;
    }
    return parse_target(rest, t);
}

/* ":" address. ip_parse would take "ip6:::ffff:192.0.2.1" for IPv4, which SPF does not. */
static enum err parse_network(struct slice rest, int family, struct spf_term *t)
{
    char text[INET6_ADDRSTRLEN] = "";
    TRY(valid_if(lexical_take(&rest, ':') && rest.n < sizeof(text) && slice_find(rest, '\0') == rest.n));
    memcpy(text, rest.p, rest.n);
    t->address.v6 = family == AF_INET6;
    return valid_if(inet_pton(family, text, t->address.bytes) == 1);
}

static enum err parse_mechanism(struct slice name, struct slice rest, struct spf_term *t)
{
    while (t->kind < SPF_REDIRECT && !slice_ieq_str(name, mechanisms[t->kind])) {
        t->kind++;
    }
    switch (t->kind) {
    case SPF_ALL:
        return valid_if(rest.n == 0);
    case SPF_IP4:
        TRY(take_length(&rest, "/", IP4_BITS, &t->bits4));
        return parse_network(rest, AF_INET, t);
    case SPF_IP6:
        TRY(take_length(&rest, "/", IP6_BITS, &t->bits6));
        return parse_network(rest, AF_INET6, t);
    case SPF_A:
    case SPF_MX:
        TRY(take_length(&rest, "//", IP6_BITS, &t->bits6));
        TRY(take_length(&rest, "/", IP4_BITS, &t->bits4));
        return parse_optional_target(rest, t);
    case SPF_PTR:
        return parse_optional_target(rest, t);
    case SPF_INCLUDE:
    case SPF_EXISTS:
        return parse_target(rest, t);
    case SPF_REDIRECT:
    case SPF_EXP:
    case SPF_OTHER_MODIFIER:
        break;
    }
    return ERR_INVAL;
}

static enum err parse_modifier(struct slice name, struct slice value, struct spf_term *t)
{
    if (slice_ieq_str(name, "redirect")) {
        t->kind = SPF_REDIRECT;
        return parse_domain_spec(value, t);
    }
    if (slice_ieq_str(name, "exp")) {
        t->kind = SPF_EXP;
        return parse_domain_spec(value, t);
    }
    t->kind = SPF_OTHER_MODIFIER;
    return valid_if(name.n > 0 && lexical_is_letter(name.p[0]) && spf_macro_string_valid(value));
}

static bool take_qualifier(struct slice *io_text, enum verdict *io_qualifier)
{
    static const struct {
        uint8_t sign;
        enum verdict verdict;
    } qualifiers[] = {{'+', VERDICT_PASS}, {'-', VERDICT_FAIL}, {'~', VERDICT_SOFTFAIL}, {'?', VERDICT_NEUTRAL}};
    for (size_t i = 0; i < sizeof(qualifiers) / sizeof(qualifiers[0]); i++) {
        if (lexical_take(io_text, qualifiers[i].sign)) {
            *io_qualifier = qualifiers[i].verdict;
            return true;
        }
    }
    return false;
}

/* ( [ qualifier ] mechanism ) / ( name "=" macro-string ) */
enum err spf_term_parse(struct slice text, struct spf_term *out)
{
    struct spf_term t = {.kind = SPF_ALL, .qualifier = VERDICT_PASS, .bits4 = IP4_BITS, .bits6 = IP6_BITS};
    bool qualified = take_qualifier(&text, &t.qualifier);
    struct slice name = lexical_take_plain(&text, "-_.");
    if (!qualified && lexical_take(&text, '=')) {
        TRY(parse_modifier(name, text, &t));
    } else {
        TRY(parse_mechanism(name, text, &t));
    }
    *out = t;
    return OK;
}

bool spf_term_has_macro(const struct spf_term *t)
{
    return slice_find(t->domain, '%') < t->domain.n;
}

unsigned spf_term_bits(const struct spf_term *t, bool v6)
{
    return v6 ? t->bits6 : t->bits4;
}

bool spf_term_covers(const struct spf_term *t, const struct ip *address, const struct ip *client)
{
    unsigned bits = spf_term_bits(t, client->v6);
    unsigned whole = bits / 8;
    return address->v6 == client->v6 && memcmp(address->bytes, client->bytes, whole) == 0 &&
           (bits % 8 == 0 || (address->bytes[whole] ^ client->bytes[whole]) >> (8 - bits % 8) == 0);
}

bool spf_is_record(struct slice text)
{
    return slice_ieq_str(piece_cut(&text, ' '), "v=spf1");
}

struct spf_reader spf_reader_make(struct slice record)
{
    (void)piece_cut(&record, ' ');
    return (struct spf_reader){.rest = record};
}

/* Neither redirect nor exp may stand twice. */
static void keep_modifier(struct spf_reader *r, struct slice *kept, struct slice domain)
{
    r->failed = kept->n > 0;
    *kept = domain;
}

bool spf_reader_next(struct spf_reader *r, struct spf_term *out)
{
    while (r->rest.n > 0 && !r->failed) {
        if (lexical_take(&r->rest, ' ')) {
            continue;
        }
        if (spf_term_parse(piece_cut(&r->rest, ' '), out) != OK) {
            r->failed = true;
        } else if (out->kind == SPF_REDIRECT) {
            keep_modifier(r, &r->redirect, out->domain);
        } else if (out->kind == SPF_EXP) {
            keep_modifier(r, &r->exp, out->domain);
        } else if (out->kind != SPF_OTHER_MODIFIER) {
            return true;
        }
    }
    return false;
}
