#include "deploy/program/ctl_zone.h"

#include <stdio.h>

#include "deploy/program/ctl_list.h"
#include "deploy/program/routing.h"
#include "proto/base/scope.h"

#define STRING_BYTES_MAX 255 /* of each string of a TXT record */

/* Our texts have no quotes or backslashes. */
static void print_strings(struct slice text)
{
    for (size_t at = 0; at < text.n; at += STRING_BYTES_MAX) {
        struct slice part = slice_sub(text, at, at + STRING_BYTES_MAX);
        printf(" \"%.*s\"", (int)part.n, (const char *)part.p);
    }
}

/* Of an MX or SRV record. */
static void print_target(const struct zone_record *r)
{
    printf("%u ", r->preference);
    if (r->type == DNS_SRV) {
        printf("1 %u ", r->port);
    }
    printf("%s.", r->value);
}

void ctl_zone_print_record(const struct zone_record *r)
{
    printf("%s. IN %s", r->name, zone_type_name(r->type));
    if (r->type == DNS_TXT) {
        print_strings(slice_str(r->value));
    } else {
        putchar(' ');
        print_target(r);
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

void ctl_zone_print(const struct zone *z)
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
            ctl_zone_print_record(r);
        }
    }
}

static void print_json_value(const struct zone_record *r)
{
    fputs(",\"value\":", stdout);
    if (r->value == NULL) {
        fputs("null", stdout);
    } else if (r->type == DNS_TXT) {
        ctl_json_string(r->value);
    } else {
        putchar('"');
        print_target(r);
        putchar('"');
    }
}

void ctl_zone_print_json(const struct zone *z, const struct zone_verdict *verdicts)
{
    for (size_t i = 0; i < z->n; i++) {
        const struct zone_record *r = &z->records[i];
        ctl_json_next(true, i);
        printf("{\"purpose\":\"%s\"", zone_purpose_name(r->purpose));
        ctl_json_field("name", r->name);
        ctl_json_field("type", zone_type_name(r->type));
        print_json_value(r);
        ctl_json_field("note", r->note);
        if (verdicts != NULL) {
            ctl_json_field("status", zone_status_name(verdicts[i].status));
            ctl_json_field("reason", verdicts[i].why);
        }
        putchar('}');
    }
    ctl_json_end(true, z->n);
}

static enum err ask_resolver(void *user, const char *name, enum dns_type type, struct arena *arena,
                             struct dns_answer *out)
{
    return dns_lookup(user, name, type, arena, out);
}

bool ctl_zone_dns_open(struct ctl *c, const struct config *config, struct zone_dns *out)
{
    struct dns_config cfg = routing_dns_config(config);
    struct dns *client;
    SCOPED_BUF(why, 4096);
    enum err e = dns_open(&cfg, &client, &why);
    if (e != OK) {
        ctl_fail_why("DNS", buf_slice(&why), e);
        return false;
    }
    *out = (struct zone_dns){.lookup = ask_resolver, .user = client, .arena = &c->arena};
    return true;
}

void ctl_zone_dns_close(struct zone_dns *dns)
{
    dns_close(dns->user);
}
