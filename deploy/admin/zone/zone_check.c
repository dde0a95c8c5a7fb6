#include "deploy/admin/zone/zone_check.h"

#include <stdarg.h>
#include <stdio.h>

#include "deploy/admin/zone/zone_spf.h"
#include "frontend/route/sts_policy.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"

struct check {
    const struct zone_dns *dns;
    const struct zone_facts *facts;
    const struct zone_record *record;
    struct zone_verdict verdict;
    char further_hosts[380];
};

/* The first of the worst findings is the verdict. */
__attribute__((format(printf, 3, 4))) static void found(struct check *c, enum zone_status status, const char *fmt, ...)
{
    if (status > c->verdict.status) {
        va_list args;
        va_start(args, fmt);
        phrase_vformat(&c->verdict.why, fmt, args);
        va_end(args);
        c->verdict.status = status;
    }
}

/* --- hosts --- */

static enum err check_address(struct check *c)
{
    struct zone_addresses all;
    TRY(zone_dns_addresses(c->dns, slice_str(c->record->name), &all));
    if (all.n == 0) {
        return ERR_NOTFOUND;
    }
    return OK;
}

/* An MX or SRV record names our host, and our port. */
static enum err check_target(struct check *c, struct dns_answer *out)
{
    bool ours = false;
    TRY(zone_dns_lookup(c->dns, slice_str(c->record->name), c->record->type, out));
    if (out->n_records == 0) {
        return ERR_NOTFOUND;
    }
    for (size_t i = 0; i < out->n_records; i++) {
        if (out->records[i].port == c->record->port) {
            TRY(zone_dns_same_host(c->dns, out->records[i].data, c->record->value, &ours));
        }
    }
    if (!ours && c->record->type == DNS_SRV) {
        found(c, ZONE_WRONG, CODED("dns.port port host", "the record does not point to port %u of %s"), c->record->port,
              c->record->value);
    } else if (!ours) {
        found(c, ZONE_WRONG, CODED("dns.target host", "the record does not point to %s"), c->record->value);
    }
    return OK;
}

/* Address records do as well as a CNAME. */
static enum err check_cname(struct check *c)
{
    bool ours = false;
    TRY(check_address(c));
    TRY(zone_dns_same_host(c->dns, slice_str(c->record->name), c->record->value, &ours));
    if (!ours) {
        found(c, ZONE_WRONG, CODED("dns.target host", "the record does not point to %s"), c->record->value);
    }
    return OK;
}

static enum err check_service(struct check *c)
{
    struct dns_answer answer;
    if (c->record->type == DNS_CNAME) {
        return check_cname(c);
    }
    return check_target(c, &answer);
}

/* Appends to a text as far as it has room. What is not printable ASCII becomes a question mark. */
static void printable_append(char *io, size_t bytes, struct slice text)
{
    size_t n = strlen(io);
    for (size_t i = 0; i < text.n && n + 1 < bytes; i++, n++) {
        io[n] = '?';
        if (text.p[i] >= ' ' && text.p[i] <= '~') {
            io[n] = (char)text.p[i];
        }
    }
    io[n] = '\0';
}

static void further_mx_remark(struct check *c, struct slice host)
{
    if (c->further_hosts[0] != '\0') {
        printable_append(c->further_hosts, sizeof(c->further_hosts), slice_str(", "));
    }
    printable_append(c->further_hosts, sizeof(c->further_hosts), host);
    phrase_format(&c->verdict.why, CODED("dns.also hosts", "mail may also go to %s"), c->further_hosts);
}

/* Other hosts may stand behind ours, as backups. Often they are those of an earlier provider, so they are named. */
static enum err check_mx(struct check *c)
{
    struct dns_answer mx;
    uint32_t first = UINT16_MAX;
    struct zone_addresses addresses;
    TRY(check_target(c, &mx));
    TRY(zone_dns_addresses(c->dns, slice_str(c->record->value), &addresses));
    if (addresses.n == 0) {
        found(c, ZONE_WRONG, CODED("dns.no_address host", "%s has no address"), c->record->value);
    }
    for (size_t i = 0; i < mx.n_records; i++) {
        first = u32_min(first, mx.records[i].preference);
    }
    for (size_t i = 0; i < mx.n_records; i++) {
        const bool further = mx.records[i].preference > first;
        bool fine = false;
        for (size_t k = 0; k < c->facts->n_mx; k++) {
            const enum err e = zone_dns_same_host(c->dns, mx.records[i].data, c->facts->mx[k], &fine);
            if (!further) { /* a backup's name server may be silent */
                TRY(e);
            }
        }
        if (further) {
            if (!fine && c->verdict.status == ZONE_OK) {
                further_mx_remark(c, mx.records[i].data);
            }
        } else if (!fine && c->facts->for_customer) {
            found(c, ZONE_WRONG, CODED("dns.elsewhere host", "mail goes to %s"), mx.records[i].data.p);
        } else if (!fine) {
            found(
                c, ZONE_WRONG,
                CODED("dns.elsewhere_meant host", "mail goes to %s; if that is intended, list all MX hosts with --mx"),
                mx.records[i].data.p);
        }
    }
    return OK;
}

/* --- SPF --- */

static enum err evaluate(struct check *c, const struct spf_term *sender, struct zone_spf_result *out)
{
    const struct phrase *why;
    enum err e = zone_spf_evaluate(c->dns, c->record->name, sender, out, &why);
    if (e == ERR_PROTOCOL) {
        found(c, ZONE_WRONG, "%p", NESTED(why));
    }
    return e;
}

static enum err check_sender(struct check *c, struct spf_term sender, struct slice text)
{
    struct zone_spf_result result;
    TRY(evaluate(c, &sender, &result));
    if (!result.pass && result.unsure) {
        found(c, ZONE_UNKNOWN,
              CODED("dns.macro host",
                    "whether the SPF record covers %.*s depends on a macro, or on a `ptr` or `exists` term"),
              (int)text.n, text.p);
    } else if (!result.pass) {
        found(c, ZONE_WRONG, CODED("dns.uncovered host", "the SPF record does not cover %.*s"), (int)text.n, text.p);
    }
    return OK;
}

static enum err check_spf_term(struct check *c, struct slice text)
{
    struct spf_term term;
    struct zone_addresses all;
    TRY(spf_term_parse(text, &term));
    if (term.kind != SPF_A) {
        return check_sender(c, term, text);
    }
    TRY(zone_dns_addresses(c->dns, term.domain, &all));
    if (all.n == 0) {
        found(c, ZONE_WRONG, CODED("dns.no_address host", "%.*s has no address"), (int)term.domain.n, term.domain.p);
    }
    for (size_t i = 0; i < all.n; i++) {
        TRY(check_sender(c, zone_spf_sender(all.list[i]), text));
    }
    return OK;
}

static enum err check_spf(struct check *c)
{
    struct zone_spf_result stranger;
    TRY(evaluate(c, &(struct spf_term){.kind = SPF_ALL}, &stranger));
    if (stranger.pass) {
        found(c, ZONE_WRONG, CODED("dns.everybody", "the SPF record allows any server to send mail for the domain"));
    }
    for (struct slice rest = slice_str(c->facts->spf_terms); rest.n > 0;) {
        TRY(check_spf_term(c, piece_take(&rest, ' ')));
    }
    if (c->facts->spf_unknown != NULL) {
        found(c, ZONE_UNKNOWN,
              CODED("dns.spf_relay host", "outgoing mail is relayed through %s; specify its SPF term with --spf"),
              c->facts->spf_unknown);
    }
    if (c->facts->spf_sources_unknown) {
        found(c, ZONE_UNKNOWN, CODED("dns.spf_sources", "set public.spf to the IP addresses from which mail is sent"));
    }
    return OK;
}

/* --- lists of tags (RFC 6376, 3.2) --- */

static struct slice tag(struct slice list, const char *name, const char *absent)
{
    while (list.n > 0) {
        struct slice item = piece_take(&list, ';');
        if (slice_eq_str(piece_take(&item, '='), name)) {
            return slice_trim(item);
        }
    }
    return slice_str(absent);
}

static bool has_version(struct slice list, const char *version)
{
    return slice_eq_str(tag(piece_take(&list, ';'), "v", ""), version);
}

/* Whether it is among the items, which colons separate. */
static bool has_item(struct slice items, struct slice item)
{
    while (items.n > 0) {
        if (slice_ieq(piece_take(&items, ':'), item)) {
            return true;
        }
    }
    return false;
}

/* What is published may have white space in it. */
static bool same_base64(struct slice published, struct slice ours)
{
    size_t n = 0;
    for (size_t i = 0; i < published.n; i++) {
        bool space = slice_trim(slice_sub(published, i, i + 1)).n == 0;
        if (!space && (n == ours.n || published.p[i] != ours.p[n++])) {
            return false;
        }
    }
    return n == ours.n;
}

/* Verifiers take any one record of a selector, so each one counts. */
static bool is_dkim(struct slice text)
{
    (void)text;
    return true;
}

static enum err check_dkim(struct check *c)
{
    struct slice ours = slice_str(c->record->value);
    struct slice text;
    TRY(zone_dns_text(c->dns, slice_str(c->record->name), is_dkim, &text));
    struct slice services = tag(text, "s", "*");
    if (!same_base64(tag(text, "p", ""), tag(ours, "p", ""))) {
        found(c, ZONE_WRONG, CODED("dns.other_key", "p= contains a different key, or is truncated"));
    }
    if (tag(text, "v", "").n > 0 && !has_version(text, "DKIM1")) {
        found(c, ZONE_WRONG, CODED("dns.dkim_version", "the DKIM record must begin with v=DKIM1"));
    }
    if (!slice_ieq(tag(text, "k", "rsa"), tag(ours, "k", ""))) {
        found(c, ZONE_WRONG, CODED("dns.dkim_type", "k= does not name the key's type"));
    }
    if (!has_item(tag(text, "h", "sha256"), slice_str("sha256"))) {
        found(c, ZONE_WRONG, CODED("dns.dkim_hash", "h= does not allow sha256"));
    }
    if (!has_item(services, slice_str("*")) && !has_item(services, slice_str("email"))) {
        found(c, ZONE_WRONG, CODED("dns.dkim_service", "s= does not allow email"));
    }
    return OK;
}

static bool is_dmarc(struct slice text)
{
    return has_version(text, "DMARC1");
}

/* A domain without a record has the policy of a domain above it, but not that of a top-level domain. */
static enum err find_dmarc(const struct check *c, struct slice *out)
{
    struct slice domain = slice_str(strchr(c->record->name, '.') + 1);
    enum err e;
    do {
        char name[2 * DNS_NAME_BYTES_MAX];
        snprintf(name, sizeof(name), "_dmarc.%.*s", (int)domain.n, domain.p);
        e = zone_dns_text(c->dns, slice_str(name), is_dmarc, out);
        (void)piece_take(&domain, '.');
    } while (e == ERR_NOTFOUND && slice_find(domain, '.') < domain.n);
    return e;
}

static enum err check_dmarc(struct check *c)
{
    struct slice text;
    TRY(find_dmarc(c, &text));
    if (!has_item(slice_str("none:quarantine:reject"), tag(text, "p", ""))) {
        found(c, ZONE_WRONG, CODED("dns.dmarc_policy", "p= must be none, quarantine or reject"));
    }
    return OK;
}

static bool is_tls_rpt(struct slice text)
{
    return has_version(text, "TLSRPTv1");
}

static enum err check_tls_rpt(struct check *c)
{
    struct slice text;
    TRY(zone_dns_text(c->dns, slice_str(c->record->name), is_tls_rpt, &text));
    struct slice rua = tag(text, "rua", "");
    if (!slice_istarts_with(rua, "mailto:") && !slice_istarts_with(rua, "https://")) {
        found(c, ZONE_WRONG, CODED("dns.rua", "rua= must be a mailto: or https: address"));
    }
    return OK;
}

/* --- MTA-STS. The policy is not fetched: the check connects to no address that a domain names --- */

static bool is_sts(struct slice text)
{
    return has_version(text, "STSv1");
}

/* Senders compare names, so another name of our address does not do. */
static enum err check_sts_hosts(struct check *c, enum zone_status status)
{
    struct dns_answer mx;
    const struct sts_policy policy = {.text = slice_str(c->facts->sts_policy)};
    TRY(zone_dns_lookup(c->dns, slice_str(c->facts->domain), DNS_MX, &mx));
    for (size_t i = 0; i < mx.n_records; i++) {
        const char *host = (const char *)mx.records[i].data.p;
        if (!sts_policy_covers(&policy, host)) {
            found(c, status,
                  CODED("dns.sts_host host",
                        "the policy does not name the MX host %s, so this record can block mail to that host"),
                  host);
        }
    }
    return OK;
}

static enum err check_sts_id(struct check *c, struct slice text)
{
    struct zone_addresses addresses;
    bool ours = false;
    const char *policy_host = c->record->name + strlen("_");
    TRY(zone_dns_addresses(c->dns, slice_str(policy_host), &addresses));
    TRY(zone_dns_same_host(c->dns, slice_str(policy_host), c->facts->host, &ours));
    if (addresses.n == 0) {
        found(c, ZONE_WRONG,
              CODED("dns.sts_address host", "the record announces an MTA-STS policy, but %s has no address"),
              policy_host);
    } else if (!ours) {
        found(c, ZONE_SKIPPED, CODED("dns.sts_elsewhere", "another server hosts the domain's MTA-STS policy"));
        return OK;
    }
    TRY(check_sts_hosts(c, ZONE_WRONG));
    if (!slice_eq(tag(text, "id", ""), tag(slice_str(c->record->value), "id", ""))) {
        found(c, ZONE_WRONG,
              CODED("dns.sts_id", "id= is not the ID of the current policy, so senders may keep using an old policy"));
    }
    return OK;
}

static enum err check_sts(struct check *c)
{
    struct slice text;
    if (c->record->type == DNS_CNAME) {
        return check_cname(c);
    }
    const enum err e = zone_dns_text(c->dns, slice_str(c->record->name), is_sts, &text);
    if (e == ERR_NOTFOUND) {
        TRY(check_sts_hosts(c, ZONE_OPTIONAL));
    }
    TRY(e);
    return check_sts_id(c, text);
}

/* --- the proof of a pending domain --- */

/* The name may have records of other claims too. */
static enum err check_claim(struct check *c)
{
    bool there;
    TRY(zone_dns_has_text(c->dns, c->record->name, c->record->value, &there));
    return there ? OK : ERR_NOTFOUND;
}

/* --- all --- */

/* A check gives ERR_NOTFOUND when there is no record, and ERR_EXISTS when there are several. */
static const struct {
    enum err (*run)(struct check *c);
    enum zone_status absent;
} checks[] = {
    [ZONE_ADDRESS] = {check_address, ZONE_MISSING},  [ZONE_MX] = {check_mx, ZONE_MISSING},
    [ZONE_SPF] = {check_spf, ZONE_MISSING},          [ZONE_DKIM] = {check_dkim, ZONE_MISSING},
    [ZONE_DMARC] = {check_dmarc, ZONE_MISSING},      [ZONE_MTA_STS] = {check_sts, ZONE_OPTIONAL},
    [ZONE_TLS_RPT] = {check_tls_rpt, ZONE_OPTIONAL}, [ZONE_AUTOCONFIG] = {check_service, ZONE_OPTIONAL},
    [ZONE_CLAIM] = {check_claim, ZONE_MISSING},
};

static void published_add(struct check *c, const struct dns_record *r)
{
    char *all = c->verdict.published;
    char numbers[32] = "";
    if (all[0] != '\0') {
        printable_append(all, sizeof(c->verdict.published), slice_str(" | "));
    }
    if (c->record->type == DNS_MX) {
        snprintf(numbers, sizeof(numbers), "%u ", r->preference);
    } else if (c->record->type == DNS_SRV) {
        snprintf(numbers, sizeof(numbers), "port %u of ", r->port);
    }
    printable_append(all, sizeof(c->verdict.published), slice_str(numbers));
    printable_append(all, sizeof(c->verdict.published), r->data);
}

/* A domain's own name has other TXT records than SPF too. */
static void published_read(struct check *c)
{
    const struct zone_record *r = c->record;
    struct dns_answer answer;
    if ((r->type != DNS_TXT && r->type != DNS_MX && r->type != DNS_SRV) ||
        zone_dns_lookup(c->dns, slice_str(r->name), r->type, &answer) != OK) {
        return;
    }
    for (size_t i = 0; i < answer.n_records; i++) {
        if (r->purpose != ZONE_SPF || slice_istarts_with(answer.records[i].data, "v=spf1")) {
            published_add(c, &answer.records[i]);
        }
    }
}

struct zone_verdict zone_check(const struct zone_dns *dns, const struct zone_facts *facts, const struct zone_record *r)
{
    struct check c = {.dns = dns, .facts = facts, .record = r};
    bool always_needed = r->purpose == ZONE_ADDRESS || (r->purpose == ZONE_SPF && !facts->for_customer);
    if (r->value == NULL && !always_needed) {
        found(&c, ZONE_SKIPPED, "%p", NESTED(r->note));
        return c.verdict;
    }
    enum err e = checks[r->purpose].run(&c);
    if (e == ERR_NOTFOUND) {
        found(&c, checks[r->purpose].absent, CODED("dns.absent", "DNS has no such record"));
    } else if (e == ERR_EXISTS) {
        found(&c, ZONE_WRONG, CODED("dns.several", "there are several such records"));
    } else if (e != OK) {
        found(&c, ZONE_UNKNOWN, CODED("dns.no_answer error", "DNS gave no answer: %p"), NESTED_ERR(e));
    }
    if (c.verdict.status == ZONE_WRONG || (c.verdict.status == ZONE_OK && r->purpose == ZONE_DMARC)) {
        published_read(&c);
    }
    return c.verdict;
}

const char *zone_status_name(enum zone_status status)
{
    static const char *const names[] = {
        [ZONE_OK] = "ok",           [ZONE_SKIPPED] = "skipped", [ZONE_OPTIONAL] = "optional",
        [ZONE_UNKNOWN] = "unknown", [ZONE_MISSING] = "missing", [ZONE_WRONG] = "wrong"};
    return names[status];
}
