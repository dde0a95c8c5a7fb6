#include "deploy/admin/zone/zone_public.h"

#include "frontend/dns/endpoint.h"
#include "frontend/verify/spf/spf_record.h"
#include "proto/base/explain.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/domain_name.h"

#define SEPARATORS ", \t\n"
#define VALUE_BYTES_MAX 2000

/* Takes the next item of a list. Empty: there is none. */
static struct slice item_take(const char **io_text)
{
    const char *item = *io_text + strspn(*io_text, SEPARATORS);
    size_t n = strcspn(item, SEPARATORS);
    *io_text = item + n;
    return slice_make(item, n);
}

enum err zone_host_parse(const char *text, struct arena *arena, const char **out)
{
    struct ip ip;
    struct slice ascii;
    struct slice name = slice_str(text);
    if (name.n > 0 && name.p[name.n - 1] == '.') {
        name.n--;
    }
    if (slice_find(name, '.') == name.n || ip_parse(name, &ip) == OK) {
        return ERR_INVAL;
    }
    TRY(domain_name_parse(arena, name, DOMAIN_DNS, &ascii));
    const char *copy = arena_slice_str(arena, ascii);
    TRY_ALLOC(copy);
    *out = copy;
    return OK;
}

/* --- ports --- */

/* Gives the service its port, or with 0 the standard one. False: there is no such service. */
static bool port_set(struct zone_ports *ports, struct slice name, uint16_t port)
{
    bool all = slice_eq_str(name, "standard") && port == 0;
    bool found = all || slice_eq_str(name, "smtp");
    if (found) {
        ports->smtp = port != 0 ? port : ZONE_SMTP_PORT;
    }
    for (size_t i = 0; i < ZONE_SERVICES; i++) {
        if (all || slice_eq_str(name, zone_services[i].name)) {
            ports->services[i] = port != 0 ? port : zone_services[i].standard_port;
            found = true;
        }
    }
    return found;
}

/* service ["=" port] */
static bool port_parse(struct slice item, struct zone_ports *ports)
{
    uint64_t port = 0;
    bool numbered = slice_find(item, '=') < item.n;
    struct slice name = piece_cut(&item, '=');
    if (numbered && (slice_u64(item, &port) != OK || port == 0 || port > UINT16_MAX)) {
        return false;
    }
    return port_set(ports, name, (uint16_t)port);
}

enum err zone_ports_parse(const char *text, struct zone_ports *out, struct buf *why)
{
    struct zone_ports ports = {0};
    for (struct slice item = item_take(&text); item.n > 0; item = item_take(&text)) {
        if (!port_parse(item, &ports)) {
            return EXPLAIN(why, ERR_INVAL,
                           "public.ports must list `standard` or the services smtp, submission, submissions, imap, "
                           "imaps, pop3, pop3s and managesieve, each optionally with =PORT");
        }
    }
    *out = ports;
    return OK;
}

enum err zone_ports_write(const struct zone_ports *ports, struct buf *out)
{
    if (ports->smtp != 0) {
        TRY(buf_printf(out, "smtp=%u ", ports->smtp));
    }
    for (size_t i = 0; i < ZONE_SERVICES; i++) {
        if (ports->services[i] != 0) {
            TRY(buf_printf(out, "%s=%u ", zone_services[i].name, ports->services[i]));
        }
    }
    return OK;
}

/* --- MTA-STS --- */

enum err zone_mx_parse(const char *text, struct arena *arena, struct zone_hosts *out, struct buf *why)
{
    struct zone_hosts hosts = {.n = 0};
    for (struct slice item = item_take(&text); item.n > 0; item = item_take(&text)) {
        const char *name = arena_slice_str(arena, item);
        TRY_ALLOC(name);
        if (hosts.n == ZONE_MX_MAX || zone_host_parse(name, arena, &hosts.list[hosts.n++]) != OK) {
            return EXPLAIN(why, ERR_INVAL, "public.mx must list at most %d fully qualified host names", ZONE_MX_MAX);
        }
    }
    *out = hosts;
    return OK;
}

enum err zone_sts_mode_parse(const char *text, enum sts_mode *out, struct buf *why)
{
    if (text[0] == '\0') {
        *out = STS_MODE_TESTING;
    } else if (sts_mode_parse(slice_str(text), out) != OK) {
        return EXPLAIN(why, ERR_INVAL, "public.mta_sts must be `testing`, `enforce` or `none`");
    }
    return OK;
}

/* --- SPF --- */

static bool spf_term_valid(struct slice text)
{
    struct spf_term t;
    if (spf_term_parse(text, &t) != OK || t.qualifier != VERDICT_PASS) {
        return false;
    }
    if (t.kind == SPF_A || t.kind == SPF_INCLUDE) {
        return domain_name_valid(t.domain, DOMAIN_DNS);
    }
    return t.kind == SPF_IP4 || t.kind == SPF_IP6;
}

enum err zone_spf_terms_parse(const char *key, const char *text, struct buf *out, struct buf *why)
{
    for (struct slice term = item_take(&text); term.n > 0; term = item_take(&text)) {
        if (!spf_term_valid(term)) {
            return EXPLAIN(why, ERR_INVAL,
                           "%s must contain only the terms include:DOMAIN, a:HOST, ip4:NETWORK or ip6:NETWORK", key);
        }
        TRY(buf_printf(out, "%.*s ", (int)term.n, (const char *)term.p));
    }
    return OK;
}

static bool is_blank(const char *text)
{
    return text[0] != '\0' && item_take(&text).n == 0;
}

static enum err web_fields_check(const Pb__PublicProfile *p, struct arena *arena, struct buf *why)
{
    struct zone_hosts mx;
    struct zone_ports ports;
    enum sts_mode mode;
    if (strlen(p->mx) > VALUE_BYTES_MAX || is_blank(p->mx)) {
        return EXPLAIN(why, ERR_INVAL, "public.mx must list at least one host, and must not exceed %d bytes",
                       VALUE_BYTES_MAX);
    }
    if (p->https[0] != '\0' && strcmp(p->https, "on") != 0 && strcmp(p->https, "off") != 0) {
        return EXPLAIN(why, ERR_INVAL, "public.https must be on or off");
    }
    TRY(zone_mx_parse(p->mx, arena, &mx, why));
    TRY(zone_sts_mode_parse(p->mta_sts, &mode, why));
    return zone_ports_parse(p->listeners, &ports, why);
}

enum err zone_public_check(const Pb__PublicProfile *p, struct buf *why)
{
    const char *host;
    struct zone_ports ports;
    SCOPED_ARENA(arena, 64 * 1024);
    SCOPED_BUF(terms, 2 * VALUE_BYTES_MAX);
    if (strlen(p->ports) > VALUE_BYTES_MAX || strlen(p->spf) > VALUE_BYTES_MAX || is_blank(p->ports) ||
        is_blank(p->spf)) {
        return EXPLAIN(why, ERR_INVAL,
                       "public.ports and public.spf must each list at least one item, and must not exceed %d bytes",
                       VALUE_BYTES_MAX);
    }
    if (p->hostname[0] != '\0' && zone_host_parse(p->hostname, &arena, &host) != OK) {
        return EXPLAIN(why, ERR_INVAL, "public.hostname must be a full host name, such as mail.example.org");
    }
    TRY(zone_ports_parse(p->ports, &ports, why));
    TRY(web_fields_check(p, &arena, why));
    if (strcmp(p->spf, ZONE_SPF_UNKNOWN) == 0) {
        return OK;
    }
    return zone_spf_terms_parse("public.spf", p->spf, &terms, why);
}

enum err zone_public_check_whole(const Pb__PublicProfile *p, struct buf *why)
{
    if (strcmp(p->mta_sts, "enforce") == 0 && p->mx[0] == '\0') {
        return EXPLAIN(why, ERR_INVAL, "public.mta_sts is `enforce`, so public.mx must name all MX hosts");
    }
    return zone_public_check(p, why);
}
