#include "deploy/program/zone/spf.h"

#include "deploy/program/zone/zone.h"

#define LOOKUPS_MAX 10 /* RFC 7208, 4.6.4; also bounds the recursion */
#define EMPTY_LOOKUPS_MAX 2
#define MX_HOSTS_MAX 10
#define ADDRESS_BITS 128
#define MAPPED_BITS 96

/* --- terms --- */

static const char *const mechanisms[] = {
    [SPF_ALL] = "all", [SPF_IP4] = "ip4",         [SPF_IP6] = "ip6",       [SPF_A] = "a",
    [SPF_MX] = "mx",   [SPF_INCLUDE] = "include", [SPF_EXISTS] = "exists", [SPF_PTR] = "ptr",
};

static bool has(struct slice s, uint8_t b)
{
    return slice_find(s, b) < s.n;
}

static bool take_byte(struct slice *io_rest, uint8_t b)
{
    if (io_rest->n == 0 || io_rest->p[0] != b) {
        return false;
    }
    *io_rest = slice_sub(*io_rest, 1, io_rest->n);
    return true;
}

static struct slice take_until(struct slice *io_rest, const char *stops)
{
    size_t n = 0;
    while (n < io_rest->n && !has(slice_str(stops), io_rest->p[n])) {
        n++;
    }
    struct slice part = slice_sub(*io_rest, 0, n);
    *io_rest = slice_sub(*io_rest, n, io_rest->n);
    return part;
}

static enum err valid_if(bool valid)
{
    if (!valid) {
        return ERR_INVAL;
    }
    return OK;
}

/* [ "/" 1*DIGIT ] */
static enum err parse_length(struct slice *io_rest, unsigned offset, unsigned *out_bits)
{
    uint64_t bits;
    if (!take_byte(io_rest, '/')) {
        return OK;
    }
    TRY(slice_u64(take_until(io_rest, "/"), &bits));
    TRY(valid_if(bits <= ADDRESS_BITS - offset));
    *out_bits = offset + (unsigned)bits;
    return OK;
}

static enum err parse_domain(struct slice text, struct spf_term *t)
{
    if (text.n > 0 && text.p[text.n - 1] == '.') {
        text.n--;
    }
    t->domain = text;
    return valid_if(has(text, '%') || (zone_name_valid(text) && has(text, '.')));
}

/* ":" address [ "/" length ] */
static enum err parse_network(struct slice rest, struct spf_term *t)
{
    TRY(valid_if(take_byte(&rest, ':') && has(rest, ':') == (t->kind == SPF_IP6)));
    TRY(network_address_parse(take_until(&rest, "/"), &t->address));
    if (t->kind == SPF_IP4) {
        TRY(parse_length(&rest, MAPPED_BITS, &t->bits4));
    } else {
        TRY(parse_length(&rest, 0, &t->bits6));
    }
    return valid_if(rest.n == 0);
}

/* [ ":" domain ] [ "/" ip4-length ] [ "//" ip6-length ] */
static enum err parse_hosts(struct slice rest, struct spf_term *t)
{
    if (take_byte(&rest, ':')) {
        TRY(parse_domain(take_until(&rest, "/"), t));
    }
    if (!slice_istarts_with(rest, "//")) {
        TRY(parse_length(&rest, MAPPED_BITS, &t->bits4));
    }
    if (slice_istarts_with(rest, "//") && take_byte(&rest, '/')) {
        TRY(parse_length(&rest, 0, &t->bits6));
    }
    return valid_if(rest.n == 0);
}

static enum err parse_mechanism(struct slice name, struct slice rest, struct spf_term *t)
{
    if (name.n > 0 && has(slice_str("+-~?"), name.p[0])) {
        t->allows = name.p[0] == '+';
        name = slice_sub(name, 1, name.n);
    }
    while (t->kind < SPF_REDIRECT && !slice_ieq_str(name, mechanisms[t->kind])) {
        t->kind++;
    }
    switch (t->kind) {
    case SPF_ALL:
        return valid_if(rest.n == 0);
    case SPF_IP4:
    case SPF_IP6:
        return parse_network(rest, t);
    case SPF_A:
    case SPF_MX:
    case SPF_PTR:
        return parse_hosts(rest, t);
    case SPF_INCLUDE:
    case SPF_EXISTS:
        TRY(valid_if(take_byte(&rest, ':')));
        return parse_domain(rest, t);
    case SPF_REDIRECT:
    case SPF_MODIFIER:
        break;
    }
    return ERR_INVAL;
}

enum err spf_term_parse(struct slice text, struct spf_term *out)
{
    struct spf_term t = {.kind = SPF_ALL, .allows = true, .bits4 = ADDRESS_BITS, .bits6 = ADDRESS_BITS};
    struct slice name = take_until(&text, ":/=");
    if (!take_byte(&text, '=')) {
        TRY(parse_mechanism(name, text, &t));
    } else if (slice_ieq_str(name, "redirect")) {
        t.kind = SPF_REDIRECT;
        TRY(parse_domain(text, &t));
    } else {
        t.kind = SPF_MODIFIER;
        TRY(valid_if(zone_name_valid(name)));
    }
    *out = t;
    return OK;
}

struct spf_term spf_term_of(struct network_address address)
{
    static const uint8_t mapped[MAPPED_BITS / 8] = {[10] = 0xff, [11] = 0xff};
    struct spf_term t = {.kind = SPF_IP6, .address = address, .bits4 = ADDRESS_BITS, .bits6 = ADDRESS_BITS};
    if (memcmp(address.b, mapped, sizeof(mapped)) == 0) {
        t.kind = SPF_IP4;
    }
    return t;
}

/* --- evaluation --- */

struct walk {
    const struct zone_dns *dns;
    const struct spf_term *sender;
    unsigned lookups;
    unsigned empty_lookups;
    bool unsure;
    const char *why;
};

static enum err walk_domain(struct walk *w, struct slice domain, bool *out_pass);

static enum err permanent(struct walk *w, const char *why)
{
    w->why = why;
    return ERR_PROTOCOL;
}

/* Whether the sender lies in the network that the term's lengths make of the address. */
static bool covers(const struct spf_term *t, struct network_address address, const struct spf_term *sender)
{
    struct networks network = {.list = {{.address = address, .bits = t->bits6}}, .n = 1};
    unsigned sender_bits = sender->bits6;
    if (sender->kind == SPF_IP4) {
        network.list[0].bits = t->bits4;
        sender_bits = sender->bits4;
    }
    return spf_term_of(address).kind == sender->kind && network.list[0].bits <= sender_bits &&
           networks_have(&network, &sender->address);
}

static enum err count_answer(struct walk *w, size_t records)
{
    if (records == 0 && ++w->empty_lookups > EMPTY_LOOKUPS_MAX) {
        return permanent(w, "more than two of its names have no records");
    }
    return OK;
}

static enum err match_host(struct walk *w, const struct spf_term *t, struct slice host, bool *io_match)
{
    struct zone_addresses all;
    TRY(zone_dns_addresses(w->dns, host, &all));
    for (size_t i = 0; i < all.n; i++) {
        *io_match |= covers(t, all.list[i], w->sender);
    }
    return count_answer(w, all.n);
}

static enum err match_mx(struct walk *w, const struct spf_term *t, bool *io_match)
{
    struct dns_answer mx;
    TRY(zone_dns_lookup(w->dns, t->domain, DNS_MX, &mx));
    if (mx.n_records > MX_HOSTS_MAX) {
        return permanent(w, "an mx term stands for more than ten hosts");
    }
    for (size_t i = 0; i < mx.n_records; i++) {
        TRY(match_host(w, t, mx.records[i].data, io_match));
    }
    return count_answer(w, mx.n_records);
}

static enum err match_other_domain(struct walk *w, struct slice domain, bool *io_match)
{
    enum err e = walk_domain(w, domain, io_match);
    if (e == ERR_NOTFOUND) {
        return permanent(w, "it refers to a domain that has no SPF record");
    }
    *io_match |= w->sender->kind == SPF_INCLUDE && slice_ieq(domain, w->sender->domain);
    return e;
}

/* *io_match is false at first. */
static enum err match_term(struct walk *w, const struct spf_term *t, bool *io_match)
{
    if (t->kind == SPF_ALL || t->kind == SPF_IP4 || t->kind == SPF_IP6) {
        *io_match = t->kind == SPF_ALL || covers(t, t->address, w->sender);
        return OK;
    }
    if (++w->lookups > LOOKUPS_MAX) {
        return permanent(w, "it takes more than ten DNS look-ups");
    }
    if (t->kind == SPF_EXISTS || t->kind == SPF_PTR || has(t->domain, '%')) {
        w->unsure = true;
        return OK;
    }
    if (t->kind == SPF_A) {
        return match_host(w, t, t->domain, io_match);
    }
    if (t->kind == SPF_MX) {
        return match_mx(w, t, io_match);
    }
    return match_other_domain(w, t->domain, io_match);
}

/* Terms behind the first match are still parsed: one bad term spoils the record (RFC 7208, 4.6). */
static enum err walk_terms(struct walk *w, struct slice domain, struct slice terms, bool *out_pass)
{
    struct spf_term redirect = {.kind = SPF_MODIFIER};
    bool matched = false;
    *out_pass = false;
    while (terms.n > 0) {
        struct spf_term t = {.kind = SPF_MODIFIER};
        if (!take_byte(&terms, ' ') && spf_term_parse(take_until(&terms, " "), &t) != OK) {
            return permanent(w, "it has a term that is not SPF");
        }
        if (t.domain.n == 0) {
            t.domain = domain;
        }
        if (t.kind == SPF_REDIRECT) {
            redirect = t;
        } else if (t.kind != SPF_MODIFIER && !matched) {
            TRY(match_term(w, &t, &matched));
            *out_pass = matched && t.allows;
        }
    }
    if (!matched && redirect.kind == SPF_REDIRECT) {
        return match_term(w, &redirect, out_pass);
    }
    return OK;
}

static bool is_spf(struct slice text)
{
    return slice_ieq_str(take_until(&text, " "), "v=spf1");
}

static enum err walk_domain(struct walk *w, struct slice domain, bool *out_pass)
{
    struct slice record;
    enum err e = zone_dns_text(w->dns, domain, is_spf, &record);
    if (e == ERR_EXISTS) {
        return permanent(w, "there are several SPF records; join them into one");
    }
    TRY(e);
    (void)take_until(&record, " ");
    return walk_terms(w, domain, record, out_pass);
}

enum err spf_evaluate(const struct zone_dns *dns, const char *domain, const struct spf_term *sender,
                      struct spf_result *out, const char **out_why)
{
    struct walk w = {.dns = dns, .sender = sender, .why = ""};
    bool pass = false;
    enum err e = walk_domain(&w, slice_str(domain), &pass);
    *out_why = w.why;
    TRY(e);
    *out = (struct spf_result){.pass = pass, .unsure = w.unsure};
    return OK;
}
