#include "deploy/ldap/ldapd_config.h"

#include <arpa/inet.h>
#include <ldap.h>
#include <stddef.h>
#include <yaml.h>

#include "deploy/ldap/ldapd_filter.h"
#include "proto/base/explain.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define PROBE_INTERVAL_S_MAX 86400
#define AT(member) offsetof(struct ldapd_config, member)

static const struct ldapd_key {
    const char *name;
    size_t offset;
    const char *otherwise; /* NULL: it is required */
} keys[] = {
    {"listen", AT(listen), "127.0.0.1:8389"},
    {"token", AT(token), ""},
    {"url", AT(url), NULL},
    {"tls", AT(tls), "verify"},
    {"ca_file", AT(ca_file), ""},
    {"bind_dn", AT(bind_dn), ""},
    {"bind_password", AT(bind_password), ""},
    {"base", AT(base), NULL},
    {"filter", AT(filter), "(mail=%u)"},
    {"domains", AT(domains), ""},
    {"probe_interval", AT(probe_interval), "60"},
};
#define N_KEYS (sizeof(keys) / sizeof(keys[0]))

static const char **key_value(struct ldapd_config *c, const struct ldapd_key *key)
{
    return (const char **)(void *)((char *)c + key->offset);
}

/* --- the file --- */

static struct slice scalar_text(const yaml_node_t *node)
{
    return slice_make(node->data.scalar.value, node->data.scalar.length);
}

static enum err pair_store(const yaml_node_t *name, const yaml_node_t *value, struct arena *arena,
                           struct ldapd_config *io, struct buf *why)
{
    const size_t line = name->start_mark.line + 1;
    if (name->type != YAML_SCALAR_NODE || value->type != YAML_SCALAR_NODE ||
        slice_find(scalar_text(value), '\0') < value->data.scalar.length) {
        return EXPLAIN(why, ERR_INVAL, "line %zu: the value of a key must be a single string", line);
    }
    for (const struct ldapd_key *key = keys; key < keys + N_KEYS; key++) {
        if (slice_eq_str(scalar_text(name), key->name) && *key_value(io, key) == NULL) {
            *key_value(io, key) = arena_slice_str(arena, scalar_text(value));
            if (*key_value(io, key) == NULL) {
                return ERR_NOMEM;
            }
            return OK;
        }
    }
    return EXPLAIN(why, ERR_INVAL, "line %zu: this key is unknown or appears twice in the configuration", line);
}

static enum err document_store(yaml_document_t *document, struct arena *arena, struct ldapd_config *io, struct buf *why)
{
    const yaml_node_t *root = yaml_document_get_root_node(document);
    if (root == NULL || root->type != YAML_MAPPING_NODE) {
        return EXPLAIN(why, ERR_INVAL, "the configuration must consist of lines of the form 'key: value'");
    }
    for (const yaml_node_pair_t *p = root->data.mapping.pairs.start; p < root->data.mapping.pairs.top; p++) {
        TRY(pair_store(yaml_document_get_node(document, p->key), yaml_document_get_node(document, p->value), arena, io,
                       why));
    }
    return OK;
}

static enum err yaml_store(struct slice yaml, struct arena *arena, struct ldapd_config *io, struct buf *why)
{
    yaml_document_t document;
    SCOPED(yaml_parser_delete) yaml_parser_t parser = {.error = YAML_NO_ERROR};
    if (!yaml_parser_initialize(&parser)) {
        return ERR_NOMEM;
    }
    if (yaml.n == 0) {
        yaml = slice_str("\n");
    }
    yaml_parser_set_input_string(&parser, yaml.p, yaml.n);
    if (!yaml_parser_load(&parser, &document)) {
        return EXPLAIN(why, ERR_INVAL, "line %zu: invalid YAML", parser.problem_mark.line + 1);
    }
    enum err e = document_store(&document, arena, io, why);
    yaml_document_delete(&document);
    return e;
}

/* --- the values --- */

/* Requests have passwords and no TLS, so they stay on this machine. */
static enum err listen_parse(struct ldapd_config *c, struct arena *arena)
{
    struct sockaddr_in *v4 = (struct sockaddr_in *)(void *)&c->address;
    struct sockaddr_in6 *v6 = (struct sockaddr_in6 *)(void *)&c->address;
    const char *colon = strrchr(c->listen, ':');
    uint64_t port;
    if (colon == NULL || slice_u64(slice_str(colon + 1), &port) != OK || port == 0 || port > UINT16_MAX) {
        return ERR_INVAL;
    }
    const char *host = arena_slice_str(arena, slice_make(c->listen, (size_t)(colon - c->listen)));
    if (host != NULL && strcmp(host, "[::1]") == 0) {
        *v6 = (struct sockaddr_in6){
            .sin6_family = AF_INET6, .sin6_port = htons((uint16_t)port), .sin6_addr = in6addr_loopback};
        return OK;
    }
    *v4 = (struct sockaddr_in){.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    if (host == NULL || inet_pton(AF_INET, host, &v4->sin_addr) != 1 ||
        ntohl(v4->sin_addr.s_addr) >> IN_CLASSA_NSHIFT != IN_LOOPBACKNET) {
        return ERR_INVAL;
    }
    return OK;
}

static bool urls_split(struct ldapd_config *c, struct arena *arena)
{
    for (struct slice rest = slice_str(c->url); rest.n > 0;) {
        const char *url = arena_slice_str(arena, piece_cut(&rest, ' '));
        if (url == NULL || !ldap_is_ldap_url(url) || strstr(url, ",") != NULL || c->n_urls == LDAPD_SERVERS_MAX) {
            return false;
        }
        c->urls[c->n_urls++] = url;
    }
    return true;
}

static enum err probe_interval_parse(struct ldapd_config *c, struct buf *why)
{
    uint64_t seconds = 0;
    if (slice_u64(slice_str(c->probe_interval), &seconds) != OK || seconds == 0 || seconds > PROBE_INTERVAL_S_MAX) {
        return EXPLAIN(why, ERR_INVAL, "probe_interval must be a number of seconds from 1 to 86400");
    }
    c->probe_interval_ms = seconds * 1000;
    return OK;
}

static enum err values_check(struct ldapd_config *c, struct arena *arena, struct buf *why)
{
    if (listen_parse(c, arena) != OK) {
        return EXPLAIN(why, ERR_INVAL, "listen must be a loopback address and a port, such as 127.0.0.1:8389");
    }
    if (!urls_split(c, arena)) {
        return EXPLAIN(why, ERR_INVAL,
                       "url must be a space-separated list of up to 256 ldap://, ldaps:// or ldapi:// URLs");
    }
    if (strcmp(c->tls, "verify") != 0 && strcmp(c->tls, "off") != 0) {
        return EXPLAIN(why, ERR_INVAL, "tls must be `verify` or `off`");
    }
    if ((c->bind_dn[0] == '\0') != (c->bind_password[0] == '\0')) {
        return EXPLAIN(why, ERR_INVAL, "bind_dn and bind_password must be set together");
    }
    if (!ldapd_filter_valid(c->filter)) {
        return EXPLAIN(why, ERR_INVAL,
                       "filter must contain %%u or %%n; the only other placeholders allowed are %%d and %%%%");
    }
    if (ldapd_filter_ignores_domain(c->filter) && c->domains[0] == '\0') {
        return EXPLAIN(why, ERR_INVAL, "the key `domains` must be set if the filter contains %%n but not %%d");
    }
    return probe_interval_parse(c, why);
}

enum err ldapd_config_parse(struct slice yaml, struct arena *arena, struct ldapd_config *out, struct buf *why)
{
    struct ldapd_config c = {.listen = NULL};
    TRY(yaml_store(yaml, arena, &c, why));
    for (const struct ldapd_key *key = keys; key < keys + N_KEYS; key++) {
        const char **value = key_value(&c, key);
        if (*value == NULL || (*value)[0] == '\0') {
            *value = key->otherwise;
        }
        if (*value == NULL) {
            return EXPLAIN(why, ERR_INVAL, "the key %s is required", key->name);
        }
    }
    TRY(values_check(&c, arena, why));
    *out = c;
    return OK;
}

bool ldapd_config_has_domain_of(const struct ldapd_config *c, const char *user)
{
    const struct slice domain = mail_address_split(slice_str(user)).domain;
    for (struct slice rest = slice_str(c->domains); rest.n > 0 && domain.n > 0;) {
        if (slice_ieq(piece_cut(&rest, ' '), domain)) {
            return true;
        }
    }
    return c->domains[0] == '\0';
}
