/* Converts Dovecot's allow_nets to the networks of an access restriction. The result never allows an address that
 * Dovecot would refuse. */
#include "deploy/admin/account_files/reader.h"
#include "proto/base/scope.h"
#include "proto/mail/access_rules.h"

#define NETWORKS_WHY_BYTES 8192
#define IPV4_MAPPED_BITS 96

/* Appends one network without the brackets that Dovecot accepts around an IPv6 address. */
static enum err network_append(struct slice network, struct buf *out)
{
    if (out->len > 0) {
        TRY(buf_append_u8(out, ','));
    }
    for (size_t i = 0; i < network.n; i++) {
        if (network.p[i] != '[' && network.p[i] != ']') {
            TRY(buf_append_u8(out, network.p[i]));
        }
    }
    return OK;
}

/* An IPv6 network such as ::/0 includes all IPv4 addresses here, but none in Dovecot. */
static bool adds_ipv4(const struct networks *all)
{
    const struct network_address ipv4 = {{[10] = 0xff, [11] = 0xff}};
    bool implied = false;
    for (size_t i = 0; i < all->n; i++) {
        const struct networks one = {.list = {all->list[i]}, .n = 1};
        if (all->list[i].bits <= IPV4_MAPPED_BITS && networks_have(&one, &ipv4)) {
            if (all->list[i].bits == IPV4_MAPPED_BITS) { /* This is 0.0.0.0/0. */
                return false;
            }
            implied = true;
        }
    }
    return implied;
}

enum err import_networks(struct import_set *s, struct slice cell, const char **out)
{
    struct networks parsed;
    SCOPED_BUF(list, IMPORT_FILE_BYTES_MAX);
    SCOPED_BUF(why, NETWORKS_WHY_BYTES);
    while (cell.n > 0) {
        const size_t n = import_find_any(cell, ", \t\n");
        const struct slice network = slice_sub(cell, 0, n);
        if (n > 0 && !slice_eq_str(network, "local")) { /* Dovecot's `local` allows only logins without an address. */
            TRY(network_append(network, &list));
        }
        cell = slice_sub(cell, n + 1, cell.n);
    }
    const char *text = arena_slice_str(&s->scratch, buf_slice(&list));
    TRY_ALLOC(text);
    const bool valid = list.len <= ACCESS_NETWORKS_BYTES_MAX && networks_parse(text, &parsed, &why) == OK &&
                       parsed.n > 0 && !adds_ipv4(&parsed);
    *out = valid ? text : NULL;
    return OK;
}
