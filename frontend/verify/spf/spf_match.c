#include "frontend/verify/spf/spf_match.h"

#include "frontend/verify/lexical.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

enum err spf_permerror(struct spf_client *c, const char *why)
{
    c->why = why;
    return ERR_HERE(ERR_PROTOCOL);
}

enum err spf_lookup(const struct spf_client *c, const char *name, enum dns_type type, struct arena *arena,
                    struct dns_answer *out)
{
    enum err e = c->dns->lookup(c->dns, name, type, arena, out);
    if (e == ERR_INVAL) { /* no zone can have such a name, as one with an empty label */
        *out = (struct dns_answer){.name = name, .no_name = true};
        return OK;
    }
    return e;
}

static enum err count_lookup(struct spf_client *c)
{
    if (++c->lookups > SPF_LOOKUPS_MAX) {
        return spf_permerror(c, "more than 10 DNS look-ups");
    }
    return OK;
}

static enum err count_if_void(struct spf_client *c, bool is_void)
{
    if (is_void && ++c->void_lookups > SPF_VOID_LOOKUPS_MAX) {
        return spf_permerror(c, "more than 2 names without records");
    }
    return OK;
}

/* --- addresses --- */

static enum dns_type address_type(const struct spf_client *c)
{
    return c->values.ip.v6 ? DNS_AAAA : DNS_A;
}

static bool addresses_cover(const struct spf_client *c, const struct spf_term *t, const struct dns_answer *addresses)
{
    for (size_t i = 0; i < addresses->n_records; i++) {
        struct ip address = ip_make(addresses->records[i].data);
        if (spf_term_covers(t, &address, &c->values.ip)) {
            return true;
        }
    }
    return false;
}

static enum err host_covers(const struct spf_client *c, const struct spf_term *t, const char *host, bool *out)
{
    SCOPED_ARENA(memory, DNS_ANSWER_BYTES_MAX);
    struct dns_answer addresses;
    TRY(spf_lookup(c, host, address_type(c), &memory, &addresses));
    *out = addresses_cover(c, t, &addresses);
    return OK;
}

static const char *host_at(const struct dns_answer *hosts, size_t i)
{
    return (const char *)hosts->records[i].data.p;
}

static void prefetch_hosts(const struct spf_client *c, const struct dns_answer *hosts)
{
    for (size_t i = 0; hosts->n_records > 1 && i < hosts->n_records; i++) {
        c->dns->prefetch(c->dns, host_at(hosts, i), address_type(c));
    }
}

/* --- the client's names (RFC 7208, 5.5) --- */

/* A failure of the client's DNS only costs it a name. A failure on our side must not. */
static enum err own_failure(enum err e)
{
    if (e == ERR_NOMEM || e == ERR_OVERLOAD || e == ERR_SHUTDOWN) {
        return e;
    }
    return OK;
}

static enum err keep_name_if_true(struct spf_client *c, const char *name)
{
    static const struct spf_term exactly = {.bits4 = 32, .bits6 = 128};
    bool leads_back = false;
    TRY(own_failure(host_covers(c, &exactly, name, &leads_back)));
    if (!leads_back) {
        return OK;
    }
    const char *copy = arena_strdup(c->arena, name);
    TRY_ALLOC(copy);
    c->names[c->n_names++] = copy;
    return OK;
}

static enum err find_client_names(struct spf_client *c)
{
    if (c->names_asked) {
        return OK;
    }
    SCOPED_ARENA(memory, DNS_ANSWER_BYTES_MAX);
    struct dns_answer names;
    const char *reverse;
    c->names_asked = true;
    TRY(spf_macro_name(slice_str("%{ir}.%{v}.arpa"), &c->values, c->arena, &reverse));
    enum err e = spf_lookup(c, reverse, DNS_PTR, &memory, &names);
    if (e != OK) {
        return own_failure(e);
    }
    c->has_no_ptr = names.n_records == 0;
    names.n_records = size_min(names.n_records, SPF_HOSTS_MAX);
    prefetch_hosts(c, &names);
    for (size_t i = 0; i < names.n_records; i++) {
        TRY(keep_name_if_true(c, host_at(&names, i)));
    }
    return OK;
}

/* The domain itself, else a name below it, else any (RFC 7208, 7.3). */
static const char *best_client_name(const struct spf_client *c, const char *domain)
{
    const char *best = "unknown";
    for (size_t i = 0; i < c->n_names; i++) {
        if (slice_ieq_str(slice_str(c->names[i]), domain)) {
            return c->names[i];
        }
        if (i == 0 || lexical_is_within(c->names[i], domain)) {
            best = c->names[i];
        }
    }
    return best;
}

enum err spf_prepare_values(struct spf_client *c, const char *domain, struct slice text)
{
    c->values.domain = domain;
    if (spf_macro_wants_client_name(text)) {
        TRY(find_client_names(c));
        c->values.client_name = best_client_name(c, domain);
    }
    return OK;
}

/* --- terms --- */

enum err spf_term_begin(struct spf_client *c, const struct spf_term *t, const char *domain, const char **out_target)
{
    TRY(count_lookup(c));
    if (t->domain.n == 0) {
        *out_target = domain;
        return OK;
    }
    if (!c->names_asked && spf_macro_wants_client_name(t->domain)) {
        TRY(count_lookup(c));
    }
    TRY(spf_prepare_values(c, domain, t->domain));
    return spf_macro_name(t->domain, &c->values, c->arena, out_target);
}

static enum dns_type first_question(const struct spf_client *c, const struct spf_term *t)
{
    if (t->kind == SPF_A) {
        return address_type(c);
    }
    if (t->kind == SPF_MX) {
        return DNS_MX;
    }
    if (t->kind == SPF_EXISTS) {
        return DNS_A;
    }
    return DNS_TXT;
}

static enum err match_ptr(struct spf_client *c, const char *target, bool *io_match)
{
    TRY(find_client_names(c));
    for (size_t i = 0; i < c->n_names; i++) {
        *io_match |= lexical_is_within(c->names[i], target);
    }
    return count_if_void(c, c->has_no_ptr);
}

/* Hosts without an address of the client's family are no void look-ups: else three MX hosts without IPv6 would spoil a
 * record for every client of IPv6. */
static enum err match_mx_hosts(struct spf_client *c, const struct spf_term *t, const struct dns_answer *hosts,
                               bool *io_match)
{
    if (hosts->n_records > SPF_HOSTS_MAX) {
        return spf_permerror(c, "more than 10 MX hosts");
    }
    prefetch_hosts(c, hosts);
    for (size_t i = 0; i < hosts->n_records && !*io_match; i++) {
        TRY(host_covers(c, t, host_at(hosts, i), io_match));
    }
    return OK;
}

enum err spf_match(struct spf_client *c, const struct spf_term *t, const char *target, bool *io_match)
{
    if (t->kind == SPF_PTR) {
        return match_ptr(c, target, io_match);
    }
    SCOPED_ARENA(memory, DNS_ANSWER_BYTES_MAX);
    struct dns_answer answer;
    TRY(spf_lookup(c, target, first_question(c, t), &memory, &answer));
    TRY(count_if_void(c, answer.n_records == 0));
    if (t->kind == SPF_MX) {
        return match_mx_hosts(c, t, &answer, io_match);
    }
    *io_match = answer.n_records > 0 && (t->kind == SPF_EXISTS || addresses_cover(c, t, &answer));
    return OK;
}

void spf_term_prefetch(const struct spf_client *c, const struct spf_term *t, const char *domain)
{
    char name[DNS_NAME_BYTES_MAX + 1] = "";
    if (t->kind == SPF_PTR || spf_term_has_macro(t) || t->domain.n >= sizeof(name)) {
        return;
    }
    if (t->domain.n > 0) {
        domain = memcpy(name, t->domain.p, t->domain.n);
    }
    c->dns->prefetch(c->dns, domain, first_question(c, t));
}
