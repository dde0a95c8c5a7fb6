#include "frontend/report/report_to.h"

#include "frontend/dns/dns_packet.h"
#include "frontend/route/sts_policy.h"
#include "frontend/verify/dmarc/dmarc.h"
#include "proto/message/mail_address.h"

/* A name that DNS cannot have has no records. */
static enum err query_txt(struct resolver *dns, const char *name, struct arena *arena, struct dns_answer *out)
{
    TRY_ALLOC(name);
    enum err e = dns->lookup(dns, name, DNS_TXT, arena, out);
    if (e == ERR_INVAL) {
        *out = (struct dns_answer){.n_records = 0};
        return OK;
    }
    return e;
}

static enum err find_for_tls(struct resolver *dns, const char *domain, struct arena *arena, struct report_to *to)
{
    struct dns_answer txt;
    TRY(query_txt(dns, arena_printf(arena, STS_REPORTS_TXT_PREFIX "%s", domain), arena, &txt));
    return report_addresses_parse(sts_report_addresses(&txt), arena, &to->addresses);
}

/* --- DMARC: RFC 9990, "Verifying External Destinations" --- */

static enum err same_organisation(struct resolver *dns, const char *x, const char *y, bool *out)
{
    if (strcmp(x, y) != 0) {
        TRY(dmarc_organisation(dns, x, &x));
        TRY(dmarc_organisation(dns, y, &y));
    }
    *out = strcmp(x, y) == 0;
    return OK;
}

/* The consenting record may name other addresses of the same host. ERR_PERM: it names another host. */
static enum err add_consented(struct slice consent, const char *address, struct arena *arena, struct report_to *to)
{
    struct dmarc_record record = {.rua = ""};
    struct report_addresses instead = {.n = 0};
    if (dmarc_record_parse(consent, arena, &record) == ERR_NOMEM) {
        return ERR_NOMEM;
    }
    TRY(report_addresses_parse(slice_str(record.rua), arena, &instead));
    if (instead.n == 0) {
        report_addresses_add(&instead, address);
    }
    for (size_t i = 0; i < instead.n; i++) {
        if (strcmp(mail_address_domain(instead.list[i]), mail_address_domain(address)) != 0) {
            return ERR_PERM;
        }
    }
    for (size_t i = 0; i < instead.n; i++) {
        report_addresses_add(&to->addresses, instead.list[i]);
    }
    return OK;
}

/* ERR_PERM: the address is another organisation's, which has not agreed. */
static enum err add_verified(struct resolver *dns, const char *domain, const char *address, struct arena *arena,
                             struct report_to *to)
{
    const char *host = mail_address_domain(address);
    struct dns_answer txt;
    bool own;
    TRY(same_organisation(dns, domain, host, &own));
    if (own) {
        report_addresses_add(&to->addresses, address);
        return OK;
    }
    TRY(query_txt(dns, arena_printf(arena, "%s._report._dmarc.%s", domain, host), arena, &txt));
    for (size_t i = 0; i < txt.n_records; i++) {
        if (dmarc_is_record(txt.records[i].data)) {
            return add_consented(txt.records[i].data, address, arena, to);
        }
    }
    return ERR_PERM;
}

static enum err find_for_dmarc(struct resolver *dns, const char *domain, struct arena *arena, struct report_to *to)
{
    struct dmarc_record record;
    struct report_addresses named = {.n = 0};
    enum err e = dmarc_discover(dns, domain, arena, &record);
    if (e == ERR_NOTFOUND || e == ERR_INVAL || (e == OK && strcmp(record.domain, domain) != 0)) {
        return OK; /* the domain has withdrawn its record */
    }
    TRY(e);
    TRY(report_addresses_parse(slice_str(record.rua), arena, &named));
    for (size_t i = 0; i < named.n; i++) {
        e = add_verified(dns, domain, named.list[i], arena, to);
        if (e == ERR_SHUTDOWN) {
            return e;
        }
        to->refused += e == ERR_PERM;
        to->unknown += e != ERR_PERM && e != OK;
    }
    return OK;
}

enum err report_to_find(struct resolver *dns, const Pb__Report *head, struct arena *arena, struct report_to *out)
{
    struct report_to to = {.refused = 0};
    if (!domain_name_valid(slice_str(head->domain),
                           DOMAIN_DNS)) { /* the mail's subject and file name need a host name */
        *out = to;
        return OK;
    }
    if (head->kind == PB__REPORT__KIND__TLS) {
        TRY(find_for_tls(dns, head->domain, arena, &to));
    } else {
        TRY(find_for_dmarc(dns, head->domain, arena, &to));
    }
    *out = to;
    return OK;
}
