#include "deploy/ldap/ldapd_directory.h"

#include "deploy/ldap/ldapd_connection.h"
#include "deploy/ldap/ldapd_filter.h"
#include "proto/base/explain.h"
#include "proto/base/scope.h"

#define FILTER_BYTES_MAX (64 * 1024)
#define PROBE_USER "pillarbox-probe@probe.invalid"

static void message_drop(LDAPMessage **message)
{
    ldap_msgfree(*message);
}

static int simple_bind(LDAP *ld, const char *dn, const char *password)
{
    struct berval secret = {.bv_len = strlen(password), .bv_val = (char *)(uintptr_t)password};
    return ldap_sasl_bind_s(ld, dn, LDAP_SASL_SIMPLE, &secret, NULL, NULL, NULL);
}

/* Without a bind_dn the bind is anonymous. */
static enum err server_connect(struct ldapd_connection *io, const struct ldapd_config *c, const char *url,
                               const struct ldapd_address *address, struct buf *why)
{
    TRY(ldapd_connection_open(io, c, url, address, why));
    const int result = simple_bind(io->ld, c->bind_dn, c->bind_password);
    if (result != LDAP_SUCCESS) {
        return ldapd_connection_explain(io, ERR_UNAVAILABLE, "the bind for the search", result, why);
    }
    return OK;
}

/* --- the user --- */

/* *out is for ldap_memfree. */
static enum err entry_find(const struct ldapd_connection *connection, const struct ldapd_config *c, const char *user,
                           char **out, struct buf *why)
{
    LDAP *ld = connection->ld;
    char none[] = LDAP_NO_ATTRS;
    char *attributes[] = {none, NULL};
    struct timeval limit = {.tv_sec = LDAPD_DIALOGUE_S};
    SCOPED_BUF(filter, FILTER_BYTES_MAX);
    SCOPED(message_drop) LDAPMessage *found = NULL;
    TRY(ldapd_filter_write(c->filter, slice_str(user), &filter));
    TRY(buf_append_u8(&filter, '\0'));
    const int result = ldap_search_ext_s(ld, c->base, LDAP_SCOPE_SUBTREE, (const char *)buf_slice(&filter).p,
                                         attributes, 0, NULL, NULL, &limit, 2, &found);
    if (result != LDAP_SUCCESS && result != LDAP_SIZELIMIT_EXCEEDED) {
        return ldapd_connection_explain(connection, ERR_UNAVAILABLE, "the search", result, why);
    }
    const int n = ldap_count_entries(ld, found);
    if (n > 1 || result == LDAP_SIZELIMIT_EXCEEDED) {
        return EXPLAIN(why, ERR_EXISTS,
                       "the search found several entries for the user; the LDAP filter must match exactly one");
    }
    if (n == 0) {
        return EXPLAIN(why, ERR_NOTFOUND, "no entry matches the filter in the LDAP search for the user");
    }
    *out = ldap_get_dn(ld, ldap_first_entry(ld, found));
    if (*out == NULL || (*out)[0] == '\0') {
        return ldapd_connection_explain(connection, ERR_UNAVAILABLE, "the search", LDAP_INVALID_DN_SYNTAX, why);
    }
    return OK;
}

/* The bind for the search has succeeded on this connection, so these results are about the user. */
static bool is_refusal(int result)
{
    static const int refusals[] = {
        LDAP_INVALID_CREDENTIALS,  /* also every state of an account in Active Directory and OpenLDAP */
        LDAP_INAPPROPRIATE_AUTH,   /* the entry has no password */
        LDAP_CONSTRAINT_VIOLATION, /* 389 Directory Server: locked by wrong passwords, or unused for too long */
        LDAP_UNWILLING_TO_PERFORM, /* 389 Directory Server: disabled; FreeIPA: also locked or expired */
        LDAP_INSUFFICIENT_ACCESS,  /* the entry may not bind */
    };
    for (size_t i = 0; i < sizeof(refusals) / sizeof(refusals[0]); i++) {
        if (result == refusals[i]) {
            return true;
        }
    }
    return false;
}

enum err ldapd_directory_check(const struct ldapd_config *c, const char *url, const struct ldapd_address *address,
                               const char *user, const char *password, struct buf *why)
{
    SCOPED(ldapd_connection_close) struct ldapd_connection connection = {.ld = NULL};
    SCOPED(ldapd_text_drop) char *dn = NULL;
    TRY(server_connect(&connection, c, url, address, why));
    TRY(entry_find(&connection, c, user, &dn, why));
    const int result = simple_bind(connection.ld, dn, password);
    if (is_refusal(result)) {
        return ldapd_connection_explain(&connection, ERR_AUTH, "the directory refused the password", result, why);
    }
    if (result != LDAP_SUCCESS) {
        return ldapd_connection_explain(&connection, ERR_UNAVAILABLE, "the user's bind", result, why);
    }
    return OK;
}

enum err ldapd_directory_probe(const struct ldapd_config *c, const char *url, const struct ldapd_address *address,
                               struct buf *why)
{
    SCOPED(ldapd_connection_close) struct ldapd_connection connection = {.ld = NULL};
    SCOPED(ldapd_text_drop) char *dn = NULL;
    TRY(server_connect(&connection, c, url, address, why));
    return entry_find(&connection, c, PROBE_USER, &dn, why);
}
