#include "deploy/ldap/ldapd_address.h"

#include <ldap.h>
#include <netdb.h>
#include <stdio.h>

#include "proto/base/explain.h"
#include "proto/base/scope.h"

bool ldapd_address_same(const struct ldapd_address *a, const struct ldapd_address *b)
{
    return a->socket.any.sa_family == b->socket.any.sa_family && strcmp(a->text, b->text) == 0;
}

bool ldapd_addresses_have(const struct ldapd_addresses *all, const struct ldapd_address *a)
{
    for (size_t i = 0; i < all->n; i++) {
        if (ldapd_address_same(&all->list[i], a)) {
            return true;
        }
    }
    return false;
}

static void address_add(const struct addrinfo *found, struct ldapd_addresses *io)
{
    struct ldapd_address a = {.text = ""};
    if (found->ai_addrlen > sizeof(a.socket) || io->n == LDAPD_ADDRESSES_MAX) {
        return;
    }
    memcpy(&a.socket, found->ai_addr, found->ai_addrlen);
    (void)getnameinfo(found->ai_addr, found->ai_addrlen, a.text, sizeof(a.text), NULL, 0, NI_NUMERICHOST);
    if (!ldapd_addresses_have(io, &a)) {
        io->list[io->n++] = a;
    }
}

static void url_drop(LDAPURLDesc **url)
{
    ldap_free_urldesc(*url);
}

enum err ldapd_addresses_resolve(const char *url, struct ldapd_addresses *out, struct buf *why)
{
    static const struct addrinfo hints = {.ai_flags = AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    char port[16];
    SCOPED(url_drop) LDAPURLDesc *parts = NULL;
    if (ldap_url_parse(url, &parts) != LDAP_URL_SUCCESS) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "the LDAP server's URL is malformed");
    }
    if (strcmp(parts->lud_scheme, "ldapi") == 0) {
        *out = (struct ldapd_addresses){.n = 1, .list = {{.socket.any.sa_family = AF_UNIX}}};
        return OK;
    }
    const char *host = "localhost";
    if (parts->lud_host != NULL && parts->lud_host[0] != '\0') {
        host = parts->lud_host;
    }
    (void)snprintf(port, sizeof(port), "%d", parts->lud_port);
    const int result = getaddrinfo(host, port, &hints, &found);
    if (result != 0) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "cannot resolve the host name of the LDAP server: %s",
                       gai_strerror(result));
    }
    out->n = 0;
    for (const struct addrinfo *each = found; each != NULL; each = each->ai_next) {
        address_add(each, out);
    }
    freeaddrinfo(found);
    return OK;
}
