#include "deploy/program/verbs/domains/zone.h"

#include <stdio.h>

#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/routing.h"
#include "proto/base/scope.h"

#define STRING_BYTES_MAX 255 /* of each string of a TXT record */
#define TARGET_BYTES 300     /* two numbers and a name */

/* Our texts have no quotes or backslashes. */
static void print_strings(struct slice text)
{
    for (size_t at = 0; at < text.n; at += STRING_BYTES_MAX) {
        struct slice part = slice_sub(text, at, at + STRING_BYTES_MAX);
        printf(" \"%.*s\"", (int)part.n, (const char *)part.p);
    }
}

/* Of an MX or SRV record. */
static const char *target_text(const struct zone_record *r, char out[TARGET_BYTES])
{
    if (r->type == DNS_SRV) {
        snprintf(out, TARGET_BYTES, "%u 1 %u %s.", r->preference, r->port, r->value);
    } else {
        snprintf(out, TARGET_BYTES, "%u %s.", r->preference, r->value);
    }
    return out;
}

void verb_zone_print_record(const struct zone_record *r)
{
    char target[TARGET_BYTES];
    printf("%s. IN %s", r->name, zone_type_name(r->type));
    if (r->type == DNS_TXT) {
        print_strings(slice_str(r->value));
    } else {
        printf(" %s", target_text(r, target));
    }
    putchar('\n');
}

static void print_note(const struct zone_record *r)
{
    printf("; %s", zone_purpose_name(r->purpose));
    if (r->value == NULL) {
        fputs(", left out", stdout);
    }
    if (r->note != NULL) {
        printf(": %s", r->note);
    }
    putchar('\n');
}

void verb_zone_print(const struct zone *z)
{
    for (size_t i = 0; i < z->n; i++) {
        const struct zone_record *r = &z->records[i];
        if (i > 0 && r->purpose != r[-1].purpose) {
            putchar('\n');
        }
        if (i == 0 || r->purpose != r[-1].purpose || !slice_eq_str(slice_str(r->note), r[-1].note)) {
            print_note(r);
        }
        if (r->value != NULL) {
            verb_zone_print_record(r);
        }
    }
}

static const char *or_empty(const char *text)
{
    if (text == NULL) {
        return "";
    }
    return text;
}

static void record_row(struct verb *v, const struct zone_record *r, const struct zone_verdict *verdict)
{
    char target[TARGET_BYTES];
    const char *value = r->value;
    if (value != NULL && r->type != DNS_TXT) {
        value = target_text(r, target);
    }
    struct ctl_cell cells[7] = {{CTL_TEXT("purpose", zone_purpose_name(r->purpose))},
                                {CTL_TEXT("name", or_empty(r->name))},
                                {CTL_TEXT("type", zone_type_name(r->type))},
                                {CTL_TEXT("value", value)},
                                {CTL_TEXT("note", or_empty(r->note))}};
    size_t n = 5;
    if (verdict != NULL) {
        cells[n++] = (struct ctl_cell){CTL_TEXT("status", zone_status_name(verdict->status))};
        cells[n++] = (struct ctl_cell){CTL_TEXT("reason", or_empty(verdict->why))};
    }
    ctl_out_row(v, cells, n);
}

void verb_zone_print_json(struct verb *v, const struct zone *z, const struct zone_verdict *verdicts)
{
    ctl_out_list(v, NULL);
    for (size_t i = 0; i < z->n; i++) {
        record_row(v, &z->records[i], verdicts != NULL ? &verdicts[i] : NULL);
    }
    ctl_out_end(v);
}

static enum err ask_resolver(void *user, const char *name, enum dns_type type, struct arena *arena,
                             struct dns_answer *out)
{
    return dns_lookup(user, name, type, arena, out);
}

bool verb_zone_dns_open(struct verb *v, const struct config *config, struct zone_dns *out)
{
    struct dns_config cfg = routing_dns_config(config);
    struct dns *client;
    SCOPED_BUF(why, 4096);
    enum err e = dns_open(&cfg, &client, &why);
    if (e != OK) {
        old_fail_why("DNS", buf_slice(&why), e);
        return false;
    }
    *out = (struct zone_dns){.lookup = ask_resolver, .user = client, .arena = &v->arena};
    return true;
}

void verb_zone_dns_close(struct zone_dns *dns)
{
    dns_close(dns->user);
}
