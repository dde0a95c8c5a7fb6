#include "deploy/admin/verbs/domains/zone.h"

#include <stdio.h>

#include "deploy/admin/verbs/context/wording.h"
#include "deploy/admin/zone/zone_summary.h"
#include "deploy/config/connections/routing.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"

#define STRING_BYTES_MAX 255  /* of each string of a TXT record */
#define CUSTOMER_DNS_MS 15000 /* for all lookups of a run: the name servers are the customer's, and may be slow */
#define TARGET_BYTES 300      /* two numbers and a name */

const struct verb_cell verb_zone_cells[] = {
    {"purpose", CELL_TEXT, "Purpose of the DNS record, such as MX, SPF or DKIM."},
    {"name", CELL_TEXT, "Owner name of the DNS record."},
    {"type", CELL_TEXT, "Type of the DNS record."},
    {"value", CELL_TEXT, "Data of the DNS record. Has no value if there is no record to publish."},
    {"note", CELL_TEXT, "Advice about the DNS record, or the reason why there is no record to publish.", .coded = true},
    {"status", CELL_TEXT, "After a DNS check: how the published record compares with the expected one."},
    {"reason", CELL_TEXT, "After a DNS check: what is wrong with the published record, or a remark about it.",
     .coded = true},
    {"published", CELL_TEXT,
     "After a DNS check: the data that DNS currently returns. It is filled in only for a wrong record and for the "
     "DMARC record, and is empty otherwise.",
     .only = FORM_DATA},
    {"summary", CELL_TEXT, "One sentence that explains the purpose of the DNS record or, after a DNS check, its state.",
     .only = FORM_DATA},
    {NULL},
};

/* Of an MX, SRV or CNAME record. */
static const char *target_text(const struct zone_record *r, char out[TARGET_BYTES])
{
    if (r->type == DNS_SRV) {
        snprintf(out, TARGET_BYTES, "%u 1 %u %s.", r->preference, r->port, r->value);
    } else if (r->type == DNS_CNAME) {
        snprintf(out, TARGET_BYTES, "%s.", r->value);
    } else {
        snprintf(out, TARGET_BYTES, "%u %s.", r->preference, r->value);
    }
    return out;
}

/* Our texts have no quotes or backslashes. */
static enum err data_describe(const void *of, struct buf *out)
{
    const struct zone_record *r = of;
    const struct slice text = slice_str(r->value);
    char target[TARGET_BYTES];
    if (r->type != DNS_TXT) {
        return buf_append_str(out, target_text(r, target));
    }
    for (size_t at = 0; at < text.n; at += STRING_BYTES_MAX) {
        const struct slice string = slice_sub(text, at, at + STRING_BYTES_MAX);
        TRY(buf_printf(out, " \"%.*s\"", (int)string.n, (const char *)string.p));
    }
    return OK;
}

enum err verb_zone_say(struct verb *v, const struct zone_record *r)
{
    const char *data = verb_text_of(&v->arena, data_describe, r);
    TRY_ALLOC(data);
    verb_say(v, CODED("dns.record name type data", "%s. IN %s %s"), r->name, zone_type_name(r->type), data);
    return OK;
}

static const char *or_empty(const char *text)
{
    if (text == NULL) {
        return "";
    }
    return text;
}

void verb_zone_row(struct verb *v, const struct zone_record *r, const struct zone_verdict *verdict)
{
    char target[TARGET_BYTES];
    const char *value = r->value;
    if (value != NULL && r->type != DNS_TXT) {
        value = target_text(r, target);
    }
    char summary[ZONE_SUMMARY_BYTES];
    char worded[3][VERB_WORDING_BYTES];
    struct verb_value row[9] = {
        {"purpose", .text = zone_purpose_name(r->purpose)},
        {"name", .text = or_empty(r->name)},
        {"type", .text = zone_type_name(r->type)},
        {"value", .text = value},
        {"note", .text = verb_wording(v, or_empty(phrase_text(r->note)), worded[0]), .phrase = r->note}};
    size_t n = 5;
    if (verdict != NULL) {
        const struct phrase *why = phrase_in(&verdict->why);
        row[n++] = (struct verb_value){"status", .text = zone_status_name(verdict->status)};
        row[n++] = (struct verb_value){"reason", .text = verb_wording(v, phrase_text(why), worded[1]), .phrase = why};
        row[n++] = (struct verb_value){"published", .text = verdict->published};
    }
    row[n++] = (struct verb_value){"summary", .text = verb_wording(v, zone_summary(r, verdict, summary), worded[2])};
    verb_row(v, row, n);
}

struct timed_resolver {
    struct dns *client;
    uint64_t until_ms;
};

static enum err resolver_lookup(void *user, const char *name, enum dns_type type, struct arena *arena,
                                struct dns_answer *out)
{
    const struct timed_resolver *r = user;
    if (clock_mono_ms(clock_system()) >= r->until_ms) {
        return ERR_TIMEOUT;
    }
    return dns_lookup(r->client, name, type, arena, out);
}

enum err verb_zone_dns_open(struct verb *v, const struct config *config, struct zone_dns *out)
{
    struct dns_config cfg = routing_dns_config(config);
    struct timed_resolver *r = mem_zalloc(sizeof(*r));
    SCOPED_BUF(why, 4096);
    if (r == NULL) {
        return verb_report(v, ERR_NOMEM, NULL);
    }
    r->until_ms = UINT64_MAX;
    if (verb_is_scoped(v)) {
        r->until_ms = clock_mono_ms(clock_system()) + CUSTOMER_DNS_MS;
    }
    enum err e = dns_open(&cfg, &r->client, &why);
    if (e != OK) {
        const struct slice text = why.len > 0 ? buf_slice(&why) : slice_str(err_text(e));
        mem_free(r);
        return verb_fail_plain(v, e, NULL, CODED("dns.failure diagnosis", "DNS: %.*s"), (int)text.n,
                               (const char *)text.p);
    }
    *out = (struct zone_dns){.lookup = resolver_lookup, .user = r, .arena = &v->arena};
    return OK;
}

void verb_zone_dns_close(struct zone_dns *dns)
{
    struct timed_resolver *r = dns->user;
    if (r != NULL) {
        dns_close(r->client);
        mem_free(r);
    }
}
