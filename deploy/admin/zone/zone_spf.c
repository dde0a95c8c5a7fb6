#include "deploy/admin/zone/zone_spf.h"

struct spf_term zone_spf_sender(struct network_address address)
{
    struct ip ip = ip_make(slice_make(address.b, sizeof(address.b)));
    struct spf_term t = {.kind = SPF_IP4, .address = ip, .bits4 = 32, .bits6 = 128};
    if (ip.v6) {
        t.kind = SPF_IP6;
    }
    return t;
}

struct walk {
    const struct zone_dns *dns;
    const struct spf_term *sender;
    unsigned lookups;
    unsigned empty_lookups;
    bool unsure;
    const struct phrase *why;
};

static enum err walk_domain(struct walk *w, struct slice domain, bool *out_pass);

static enum err permanent(struct walk *w, const struct phrase *why)
{
    w->why = why;
    return ERR_HERE(ERR_PROTOCOL);
}

/* Whether the sender lies in the network that the term's lengths make of the address. */
static bool covers(const struct spf_term *t, const struct ip *address, const struct spf_term *sender)
{
    bool v6 = sender->address.v6;
    return (sender->kind == SPF_IP4 || sender->kind == SPF_IP6) && spf_term_bits(t, v6) <= spf_term_bits(sender, v6) &&
           spf_term_covers(t, address, &sender->address);
}

static enum err count_answer(struct walk *w, size_t records)
{
    if (records == 0 && ++w->empty_lookups > SPF_VOID_LOOKUPS_MAX) {
        return permanent(w, PHRASE("dns.spf_void", "more than two of the names in the SPF record have no DNS records"));
    }
    return OK;
}

static enum err match_host(struct walk *w, const struct spf_term *t, struct slice host, bool *io_match)
{
    struct zone_addresses all;
    TRY(zone_dns_addresses(w->dns, host, &all));
    for (size_t i = 0; i < all.n; i++) {
        struct ip address = zone_spf_sender(all.list[i]).address;
        *io_match |= covers(t, &address, w->sender);
    }
    return count_answer(w, all.n);
}

static enum err match_mx(struct walk *w, const struct spf_term *t, bool *io_match)
{
    struct dns_answer mx;
    TRY(zone_dns_lookup(w->dns, t->domain, DNS_MX, &mx));
    if (mx.n_records > SPF_HOSTS_MAX) {
        return permanent(w, PHRASE("dns.spf_hosts", "an `mx` term of the SPF record resolves to more than ten hosts"));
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
        return permanent(w, PHRASE("dns.spf_include", "the SPF record refers to a domain that has no SPF record"));
    }
    *io_match |= w->sender->kind == SPF_INCLUDE && slice_ieq(domain, w->sender->domain);
    return e;
}

/* *io_match is false at first. */
static enum err match_term(struct walk *w, const struct spf_term *t, bool *io_match)
{
    if (t->kind == SPF_ALL || t->kind == SPF_IP4 || t->kind == SPF_IP6) {
        *io_match = t->kind == SPF_ALL || covers(t, &t->address, w->sender);
        return OK;
    }
    if (++w->lookups > SPF_LOOKUPS_MAX) { /* also bounds the recursion */
        return permanent(w, PHRASE("dns.spf_lookups", "the SPF record requires more than ten DNS look-ups"));
    }
    if (t->kind == SPF_EXISTS || t->kind == SPF_PTR || spf_term_has_macro(t)) {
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
static enum err walk_terms(struct walk *w, struct slice domain, struct slice record, bool *out_pass)
{
    struct spf_reader reader = spf_reader_make(record);
    struct spf_term t;
    bool matched = false;
    *out_pass = false;
    while (spf_reader_next(&reader, &t)) {
        if (t.domain.n == 0) {
            t.domain = domain;
        }
        if (!matched) {
            TRY(match_term(w, &t, &matched));
            *out_pass = matched && t.qualifier == VERDICT_PASS;
        }
    }
    if (reader.failed) {
        return permanent(w, PHRASE("dns.spf_term", "the SPF record has an invalid term"));
    }
    if (!matched && reader.redirect.n > 0) {
        return match_term(w, &(struct spf_term){.kind = SPF_REDIRECT, .domain = reader.redirect}, out_pass);
    }
    return OK;
}

static enum err walk_domain(struct walk *w, struct slice domain, bool *out_pass)
{
    struct slice record;
    enum err e = zone_dns_text(w->dns, domain, spf_is_record, &record);
    if (e == ERR_EXISTS) {
        return permanent(w, PHRASE("dns.spf_several", "there are several SPF records; join them into one"));
    }
    TRY(e);
    return walk_terms(w, domain, record, out_pass);
}

enum err zone_spf_evaluate(const struct zone_dns *dns, const char *domain, const struct spf_term *sender,
                           struct zone_spf_result *out, const struct phrase **out_why)
{
    struct walk w = {.dns = dns, .sender = sender};
    bool pass = false;
    enum err e = walk_domain(&w, slice_str(domain), &pass);
    *out_why = w.why;
    TRY(e);
    *out = (struct zone_spf_result){.pass = pass, .unsure = w.unsure};
    return OK;
}
