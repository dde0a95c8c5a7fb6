#include "deploy/admin/zone/zone_dns.h"

#include "deploy/admin/zone/zone.h"
#include "proto/message/domain_name.h"

enum err zone_dns_lookup(const struct zone_dns *dns, struct slice name, enum dns_type type, struct dns_answer *out)
{
    char text[DNS_NAME_BYTES_MAX + 1] = "";
    if (name.n > 0 && name.p[name.n - 1] == '.') {
        name.n--;
    }
    if (!domain_name_valid(name, DOMAIN_DNS)) {
        *out = (struct dns_answer){.no_name = true};
        return OK;
    }
    for (size_t i = 0; i < name.n; i++) {
        text[i] = (char)ascii_lower(name.p[i]);
    }
    return dns->lookup(dns->user, text, type, dns->arena, out);
}

static void addresses_add(struct zone_addresses *all, const struct dns_answer *answer)
{
    for (size_t i = 0; i < answer->n_records; i++) {
        struct network_address a = {.b = {[10] = 0xff, [11] = 0xff}};
        struct slice bytes = answer->records[i].data;
        memcpy(a.b + sizeof(a.b) - bytes.n, bytes.p, bytes.n);
        all->list[all->n++] = a;
    }
}

enum err zone_dns_addresses(const struct zone_dns *dns, struct slice host, struct zone_addresses *out)
{
    struct dns_answer v4;
    struct dns_answer v6;
    TRY(zone_dns_lookup(dns, host, DNS_A, &v4));
    TRY(zone_dns_lookup(dns, host, DNS_AAAA, &v6));
    struct zone_addresses all = {.list = arena_calloc(dns->arena, v4.n_records + v6.n_records, sizeof(*all.list))};
    TRY_ALLOC(all.list);
    addresses_add(&all, &v4);
    addresses_add(&all, &v6);
    *out = all;
    return OK;
}

enum err zone_dns_text(const struct zone_dns *dns, struct slice name, bool (*wanted)(struct slice text),
                       struct slice *out)
{
    struct dns_answer answer;
    const struct dns_record *found = NULL;
    TRY(zone_dns_lookup(dns, name, DNS_TXT, &answer));
    for (size_t i = 0; i < answer.n_records; i++) {
        if (!wanted(answer.records[i].data)) {
            continue;
        }
        if (found != NULL) {
            return ERR_EXISTS;
        }
        found = &answer.records[i];
    }
    if (found == NULL) {
        return ERR_NOTFOUND;
    }
    *out = found->data;
    return OK;
}

enum err zone_dns_has_text(const struct zone_dns *dns, const char *name, const char *text, bool *out)
{
    struct dns_answer answer;
    TRY(zone_dns_lookup(dns, slice_str(name), DNS_TXT, &answer));
    *out = false;
    for (size_t i = 0; i < answer.n_records; i++) {
        *out = *out || slice_eq_str(answer.records[i].data, text);
    }
    return OK;
}

enum err zone_dns_same_host(const struct zone_dns *dns, struct slice published, const char *ours, bool *io_same)
{
    struct zone_addresses a;
    struct zone_addresses b;
    *io_same |= slice_ieq_str(published, ours);
    if (*io_same) {
        return OK;
    }
    TRY(zone_dns_addresses(dns, published, &a));
    TRY(zone_dns_addresses(dns, slice_str(ours), &b));
    for (size_t i = 0; i < a.n; i++) {
        for (size_t k = 0; k < b.n; k++) {
            *io_same |= memcmp(&a.list[i], &b.list[k], sizeof(a.list[i])) == 0;
        }
    }
    return OK;
}
