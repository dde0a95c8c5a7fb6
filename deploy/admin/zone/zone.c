#include "deploy/admin/zone/zone.h"

#include <inttypes.h>

#include "frontend/route/sts_policy.h"
#include "frontend/sign/dkim_key.h"
#include "frontend/sign/dkim_ring.h"
#include "proto/base/hash.h"
#include "proto/base/scope.h"

#define KEY_RECORD_BYTES_MAX 1024
#define MX_PREFERENCE 10

/* Implicit TLS goes before STARTTLS, and IMAP before POP3. */
const struct zone_service_info zone_services[ZONE_SERVICES] = {
    [ZONE_SUBMISSIONS] = {"submissions", "_submissions._tcp", 465, 0},
    [ZONE_SUBMISSION] = {"submission", "_submission._tcp", 587, 10},
    [ZONE_IMAPS] = {"imaps", "_imaps._tcp", 993, 0},
    [ZONE_IMAP] = {"imap", "_imap._tcp", 143, 10},
    [ZONE_POP3S] = {"pop3s", "_pop3s._tcp", 995, 20},
    [ZONE_POP3] = {"pop3", "_pop3._tcp", 110, 30},
    [ZONE_SIEVE] = {"managesieve", "_sieve._tcp", 4190, 0},
};

const char *zone_purpose_name(enum zone_purpose purpose)
{
    static const char *const names[] = {
        [ZONE_ADDRESS] = "address", [ZONE_MX] = "MX",
        [ZONE_SPF] = "SPF",         [ZONE_DKIM] = "DKIM",
        [ZONE_DMARC] = "DMARC",     [ZONE_MTA_STS] = "MTA-STS",
        [ZONE_TLS_RPT] = "TLS-RPT", [ZONE_AUTOCONFIG] = "autoconfig",
        [ZONE_CLAIM] = "claim",
    };
    return names[purpose];
}

const char *zone_type_name(enum dns_type type)
{
    static const char *const names[] = {
        [DNS_A] = "A", [DNS_CNAME] = "CNAME", [DNS_MX] = "MX", [DNS_TXT] = "TXT", [DNS_SRV] = "SRV"};
    return names[type];
}

/* Takes a text that was just allocated. */
static enum err keep(const char *text, const char **out)
{
    TRY_ALLOC(text);
    *out = text;
    return OK;
}

/* A record that is left out for a reason which only the operator can change. */
static bool is_operators(const struct zone *z, const struct zone_record *r)
{
    return z->facts->for_customer && r->value == NULL && r->purpose != ZONE_SPF && r->purpose != ZONE_DKIM &&
           r->purpose != ZONE_TLS_RPT;
}

/* The note for this reader. */
static const struct phrase *note_for(const struct zone *z, const struct phrase *operators,
                                     const struct phrase *customers)
{
    if (z->facts->for_customer) {
        return customers;
    }
    return operators;
}

static enum err add(struct zone *z, struct zone_record r)
{
    if (is_operators(z, &r)) {
        return OK;
    }
    if (z->n == ZONE_RECORDS_MAX) {
        return ERR_LIMIT;
    }
    z->records[z->n++] = r;
    return OK;
}

static enum err add_below(struct zone *z, struct arena *a, const char *label, struct zone_record r)
{
    TRY(keep(arena_printf(a, "%s.%s", label, z->facts->domain), &r.name));
    return add(z, r);
}

enum err zone_claim_record(const char *domain, const char *token, struct arena *arena, struct zone_record *out)
{
    struct zone_record r = {.purpose = ZONE_CLAIM, .type = DNS_TXT};
    TRY(keep(arena_printf(arena, "_pillarbox-claim.%s", domain), &r.name));
    TRY(keep(arena_printf(arena, "pillarbox-claim=%s", token), &r.value));
    *out = r;
    return OK;
}

static enum err add_claim(struct zone *z, struct arena *a)
{
    struct zone_record r;
    if (z->facts->claim_token == NULL) {
        return OK;
    }
    TRY(zone_claim_record(z->facts->domain, z->facts->claim_token, a, &r));
    r.note = PHRASE("dns.claim",
                    "the domain is pending until this record proves ownership. The record may be deleted afterwards.");
    return add(z, r);
}

static enum err add_address(struct zone *z, struct arena *a)
{
    struct zone_record r = {.purpose = ZONE_ADDRESS, .name = z->facts->host, .type = DNS_A};
    r.note =
        phrase_new(a,
                   CODED("dns.addresses host",
                         "the public IP addresses of %s are not known to this server. Publish A and AAAA records, and "
                         "a PTR record for each address."),
                   r.name);
    return add(z, r);
}

static enum err add_mx(struct zone *z)
{
    struct zone_record r = {.purpose = ZONE_MX, .name = z->facts->domain, .type = DNS_MX, .preference = MX_PREFERENCE};
    if (z->facts->n_mx == 0) {
        r.note =
            z->facts->public_ports
                ? PHRASE(
                      "dns.no_public_smtp",
                      "public.ports does not list smtp. Use --mx to name the servers that receive the domain's mail.")
                : PHRASE("dns.smtp_off",
                         "smtp.listen is off. Use --mx to name the servers that receive the domain's mail.");
        return add(z, r);
    }
    if (z->facts->mx_needs_mapping) {
        r.note =
            note_for(z,
                     PHRASE("dns.smtp_port",
                            "before you publish this, make sure that the host's public port 25 leads to smtp.listen."),
                     NULL);
    }
    for (size_t i = 0; i < z->facts->n_mx; i++) {
        r.value = z->facts->mx[i];
        TRY(add(z, r));
    }
    return OK;
}

/* "~all", since some receivers refuse forwarded mail on "-all" before they have seen its signature. */
static enum err add_spf(struct zone *z, struct arena *a)
{
    struct zone_record r = {.purpose = ZONE_SPF, .name = z->facts->domain, .type = DNS_TXT};
    if (z->facts->for_customer && (z->facts->spf_unknown != NULL || z->facts->spf_sources_unknown)) {
        r.note = PHRASE("dns.ask", "ask your provider for this record.");
        return add(z, r);
    }
    if (z->facts->spf_unknown != NULL) { /* a record without the smarthost would do harm */
        r.note =
            phrase_new(a,
                       CODED("dns.relay_term host",
                             "outgoing mail is relayed through %s. Add the SPF term that its operator specifies, as "
                             "in --spf include:NAME."),
                       z->facts->spf_unknown);
        return add(z, r);
    }
    if (z->facts->spf_sources_unknown) {
        r.note = PHRASE("dns.spf_sources_hint",
                        "set public.spf to the IP addresses from which mail is sent, as in ip4:192.0.2.7.");
        return add(z, r);
    }
    TRY(keep(arena_printf(a, "v=spf1 %s ~all", z->facts->spf_terms), &r.value));
    r.note = PHRASE("dns.spf_merge",
                    "a domain must have only one SPF record. If it has one already, add these terms to that record.");
    return add(z, r);
}

enum err zone_dkim_record(const char *domain, const Pb__DkimKey *key, struct arena *arena, struct zone_record *out)
{
    struct zone_record r = {.purpose = ZONE_DKIM, .type = DNS_TXT};
    SCOPED_BUF(text, KEY_RECORD_BYTES_MAX);
    if (!dkim_selector_valid(key->selector)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(dkim_key_record(key, &text));
    TRY(keep(arena_printf(arena, "%s._domainkey.%s", key->selector, domain), &r.name));
    TRY(keep(arena_slice_str(arena, buf_slice(&text)), &r.value));
    *out = r;
    return OK;
}

static enum err add_key(struct zone *z, struct arena *a, const Pb__DkimKey *key)
{
    struct zone_record r;
    TRY(zone_dkim_record(z->facts->domain, key, a, &r));
    switch (dkim_state_of(key, z->facts->now_s)) {
    case DKIM_PENDING:
        r.note = note_for(z,
                          PHRASE("dns.key_new_hint",
                                 "a new key. Once it is published, run `pillarbox ctl dkim activate` to sign with it."),
                          PHRASE("dns.key_new", "a new key. When it is published, activate it."));
        break;
    case DKIM_SIGNING:
        break;
    case DKIM_RETIRED:
        r.note = PHRASE("dns.key_old", "an old key. Mail that it signed may still be in transit.");
        break;
    case DKIM_EXPIRED:
        r.value = NULL;
        r.note = phrase_new(a, CODED("dns.key_expired name", "%s has expired. Delete its record."), key->selector);
        break;
    }
    return add(z, r);
}

static enum err add_dkim(struct zone *z, struct arena *a)
{
    const struct zone_facts *f = z->facts;
    struct zone_record none = {.purpose = ZONE_DKIM, .type = DNS_TXT};
    for (size_t i = 0; i < f->ring->n_keys; i++) {
        TRY(add_key(z, a, f->ring->keys[i]));
    }
    if (dkim_ring_count(f->ring, DKIM_SIGNING, f->now_s) + dkim_ring_count(f->ring, DKIM_PENDING, f->now_s) > 0) {
        return OK;
    }
    none.note = phrase_new(
        a,
        CODED("dns.unsigned_hint _", "the domain's mail is not signed. `pillarbox ctl dkim rotate %s` creates keys."),
        f->domain);
    none.note =
        note_for(z, none.note, PHRASE("dns.unsigned", "the domain's mail is not signed, since it has no keys."));
    return add_below(z, a, "_domainkey", none);
}

static enum err add_dmarc(struct zone *z, struct arena *a)
{
    struct zone_record r = {.purpose = ZONE_DMARC, .type = DNS_TXT, .value = "v=DMARC1; p=none"};
    r.note = PHRASE("dns.dmarc_no_reports",
                    "this record requests no reports, because neither dmarc-reports nor postmaster receives mail.");
    if (z->facts->dmarc_reports != NULL) {
        TRY(keep(arena_printf(a, "%s; rua=mailto:%s", r.value, z->facts->dmarc_reports), &r.value));
        r.note =
            PHRASE("dns.dmarc_tighten",
                   "change to p=quarantine or p=reject when the reports show that all of the domain's mail passes.");
    }
    return add_below(z, a, "_dmarc", r);
}

/* Why the domain must not announce our policy; NULL: it may. */
static const struct phrase *sts_obstacle(const struct zone_facts *f)
{
    const struct sts_policy policy = {.text = slice_str(f->sts_policy)};
    bool covered = f->n_mx > 0;
    if (f->sts_policy == NULL) {
        return PHRASE("dns.no_policy", "This server serves no MTA-STS policy over HTTPS.");
    }
    for (size_t i = 0; i < f->n_mx; i++) {
        covered = covered && sts_policy_covers(&policy, f->mx[i]);
    }
    if (!covered) {
        return PHRASE("dns.other_hosts",
                      "the MTA-STS policy does not name this domain's MX hosts. It names the hosts in public.mx.");
    }
    return NULL;
}

/* The id is a hash of the policy, so it changes when that does. */
static enum err add_sts(struct zone *z, struct arena *a)
{
    const struct slice policy = slice_str(z->facts->sts_policy);
    struct zone_record id = {.purpose = ZONE_MTA_STS, .type = DNS_TXT, .note = sts_obstacle(z->facts)};
    if (id.note == NULL) {
        id.note = PHRASE("dns.sts_order", "publish the TXT record last, and again when its id has changed.");
        const struct zone_record host = {
            .purpose = ZONE_MTA_STS, .type = DNS_CNAME, .value = z->facts->host, .note = id.note};
        TRY(add_below(z, a, "mta-sts", host));
        TRY(keep(arena_printf(a, "v=STSv1; id=%016" PRIx64, hash_stable(policy.p, policy.n)), &id.value));
    }
    return add_below(z, a, "_mta-sts", id);
}

static enum err add_tls_reports(struct zone *z, struct arena *a)
{
    struct zone_record reports = {.purpose = ZONE_TLS_RPT, .type = DNS_TXT};
    if (z->facts->tls_reports != NULL) {
        TRY(keep(arena_printf(a, "v=TLSRPTv1; rua=mailto:%s", z->facts->tls_reports), &reports.value));
    } else {
        reports.note =
            PHRASE("dns.no_reports",
                   "there is no address for TLS reports, because neither tls-reports nor postmaster receives mail.");
    }
    return add_below(z, a, "_smtp._tls", reports);
}

static enum err add_service(struct zone *z, struct arena *a, size_t service)
{
    struct zone_record r = {.purpose = ZONE_AUTOCONFIG,
                            .type = DNS_SRV,
                            .value = z->facts->host,
                            .preference = zone_services[service].priority,
                            .port = z->facts->ports[service]};
    if (r.port == 0) {
        r.value = NULL;
        r.note = z->facts->public_ports
                     ? PHRASE("dns.srv_unlisted", "SRV records of services that public.ports does not list.")
                     : PHRASE("dns.srv_off", "SRV records of listeners that are off or on loopback only. Behind a "
                                             "proxy, add --standard-ports.");
    } else if (z->facts->standard_ports) {
        r.port = zone_services[service].standard_port;
    } else if (!z->facts->public_ports && r.port != zone_services[service].standard_port) {
        r.note = note_for(
            z,
            PHRASE(
                "dns.own_ports",
                "these are the listeners' own ports. If the standard ports are mapped to them, add --standard-ports."),
            NULL);
    }
    return add_below(z, a, zone_services[service].label, r);
}

static enum err add_autoconfig(struct zone *z, struct arena *a)
{
    struct zone_record r = {.purpose = ZONE_AUTOCONFIG, .type = DNS_CNAME};
    for (size_t i = 0; i < ZONE_SERVICES; i++) {
        TRY(add_service(z, a, i));
    }
    if (z->facts->sts_policy == NULL) {
        r.note = PHRASE("dns.no_autoconfig", "This server serves no autoconfig or autodiscover XML.");
        return add_below(z, a, "autoconfig", r);
    }
    r.value = z->facts->host;
    r.note = note_for(z,
                      PHRASE("dns.https_port",
                             "the host's public port 443 must lead to https.listen, or to a proxy for http.listen."),
                      NULL);
    TRY(add_below(z, a, "autoconfig", r));
    TRY(add_below(z, a, "autodiscover", r));
    r.type = DNS_SRV;
    r.port = ZONE_HTTPS_PORT;
    return add_below(z, a, "_autodiscover._tcp", r);
}

enum err zone_make(const struct zone_facts *facts, struct arena *arena, struct zone *out)
{
    out->facts = facts;
    out->n = 0;
    TRY(add_claim(out, arena));
    TRY(add_address(out, arena));
    TRY(add_mx(out));
    TRY(add_spf(out, arena));
    TRY(add_dkim(out, arena));
    TRY(add_dmarc(out, arena));
    TRY(add_sts(out, arena));
    TRY(add_tls_reports(out, arena));
    return add_autoconfig(out, arena);
}
