#include "frontend/route/route_mx.h"

#include <stdlib.h>

#include "frontend/dns/dns_packet.h"
#include "frontend/dns/endpoint.h"
#include "proto/base/buf.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/domain_name.h"

/* Providers whose customers name different MX hosts, and whose limits count for all of them together. Only mail
 * servers may fit: a domain that names the provider's web server as its MX host would stall the whole site. */
static const struct {
    const char *hosts, *site_name;
} providers[] = {
    {"*.mail.protection.outlook.com", "microsoft-365"},
    {"*.mx.microsoft", "microsoft-365"},
    {"*.olc.protection.outlook.com", "outlook"},
    {"smtp.google.com", "google"},
    {"aspmx.l.google.com", "google"},
    {"*.aspmx.l.google.com", "google"},
    {"gmail-smtp-in.l.google.com", "google"},
    {"*.gmail-smtp-in.l.google.com", "google"},
    {"aspmx2.googlemail.com", "google"},
    {"aspmx3.googlemail.com", "google"},
    {"aspmx4.googlemail.com", "google"},
    {"aspmx5.googlemail.com", "google"},
    {"*.am0.yahoodns.net", "yahoo"},
};

bool route_name_fits(const char *pattern, const char *name)
{
    if (pattern[0] != '*') {
        return strcmp(pattern, name) == 0;
    }
    size_t suffix_bytes = strlen(pattern + 1);
    size_t name_bytes = strlen(name);
    return name_bytes > suffix_bytes && strcmp(pattern + 1, name + name_bytes - suffix_bytes) == 0;
}

bool route_mx_is_address(struct slice host)
{
    struct ip ip;
    return ip_parse(host, &ip) == OK;
}

static const char *provider_or_host(const char *host)
{
    for (size_t i = 0; i < sizeof(providers) / sizeof(providers[0]); i++) {
        if (route_name_fits(providers[i].hosts, host)) {
            return providers[i].site_name;
        }
    }
    return host;
}

static int by_name(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* The hosts in the order of their names, with a provider's name for all of its hosts. */
static enum err name_site(struct route_mx *mx, struct arena *arena)
{
    const char *names[ROUTE_MX_HOSTS_MAX];
    for (size_t i = 0; i < mx->n_hosts; i++) {
        names[i] = provider_or_host(mx->hosts[i].name);
    }
    qsort(names, mx->n_hosts, sizeof(names[0]), by_name);
    SCOPED_BUF(text, ROUTE_MX_HOSTS_MAX * (DNS_NAME_BYTES_MAX + 2));
    for (size_t i = 0; i < mx->n_hosts; i++) {
        if (i == 0 || strcmp(names[i - 1], names[i]) != 0) {
            TRY(buf_printf(&text, ",%s", names[i]));
        }
    }
    mx->site_name = arena_slice_str(arena, slice_sub(buf_slice(&text), 1, text.len));
    TRY_ALLOC(mx->site_name);
    return OK;
}

static enum err add_host(struct route_mx *mx, struct slice name, uint16_t preference, struct arena *arena)
{
    for (size_t i = 0; i < mx->n_hosts; i++) {
        if (slice_eq_str(name, mx->hosts[i].name)) {
            return OK;
        }
    }
    const char *copy = arena_slice_str(arena, name);
    TRY_ALLOC(copy);
    mx->hosts[mx->n_hosts++] = (struct route_mx_host){copy, preference};
    return OK;
}

static enum err no_hosts(struct route_mx *mx, const char *status, const char *text)
{
    mx->refusal = (struct route_refusal){status, text};
    return OK;
}

/* Hosts that are no better than we are would pass the mail back to us. */
static uint32_t own_preference(const struct dns_record *sorted, size_t n, const char *own_hosts)
{
    for (size_t i = 0; i < n; i++) {
        if (route_mx_is_among(sorted[i].data, own_hosts)) {
            return sorted[i].preference;
        }
    }
    return UINT32_MAX;
}

static enum err add_hosts(struct route_mx *mx, const struct dns_record *sorted, size_t n, const char *own_hosts,
                          struct arena *arena)
{
    uint32_t own = own_preference(sorted, n, own_hosts);
    for (size_t i = 0; i < n && sorted[i].preference < own && mx->n_hosts < ROUTE_MX_HOSTS_MAX; i++) {
        if (domain_name_valid(sorted[i].data, DOMAIN_DNS) || route_mx_is_address(sorted[i].data)) {
            TRY(add_host(mx, sorted[i].data, sorted[i].preference, arena));
        }
    }
    if (mx->n_hosts > 0) {
        return name_site(mx, arena);
    }
    if (own != UINT32_MAX) {
        mx->loops = true;
        return no_hosts(mx, "5.4.6", "mail for the domain would come back to this server, which does not have it");
    }
    if (sorted[0].data.n == 0) {
        return no_hosts(mx, "5.1.10", "the domain takes no mail (null MX)");
    }
    return no_hosts(mx, "5.4.4", "the domain's MX records name no valid host");
}

static int by_preference(const void *left, const void *right)
{
    const struct dns_record *a = left, *b = right;
    if (a->preference != b->preference) {
        return a->preference - b->preference;
    }
    return slice_cmp(a->data, b->data);
}

enum err route_mx_from_answer(const char *domain, struct dns_answer *answer, const char *own_hosts, struct arena *arena,
                              struct route_mx *out)
{
    *out = (struct route_mx){.secure = answer->secure};
    if (answer->no_name) {
        return no_hosts(out, "5.1.2", "the domain does not exist");
    }
    if (answer->n_records == 0) {
        const struct dns_record itself = {.data = slice_str(domain)};
        return add_hosts(out, &itself, 1, own_hosts, arena);
    }
    qsort(answer->records, answer->n_records, sizeof(*answer->records), by_preference);
    return add_hosts(out, answer->records, answer->n_records, own_hosts, arena);
}

enum err route_mx_from_literal(const char *literal, struct arena *arena, struct route_mx *out)
{
    struct slice address = slice_sub(slice_str(literal), 1, strcspn(literal, "]"));
    if (slice_istarts_with(address, "IPv6:")) {
        address = slice_sub(address, strlen("IPv6:"), address.n);
    }
    struct ip ip;
    *out = (struct route_mx){.literal = true};
    if (ip_parse(address, &ip) != OK) {
        return no_hosts(out, "5.1.2", "the address literal is no IP address");
    }
    TRY(add_host(out, address, 0, arena));
    return name_site(out, arena);
}

bool route_mx_is_among(struct slice host, const char *hosts)
{
    for (struct slice rest = slice_str(hosts); rest.n > 0 && host.n > 0;) {
        if (slice_ieq(piece_take(&rest, ','), host)) {
            return true;
        }
    }
    return false;
}
