/* The XML of a DMARC aggregate report (RFC 9990). */
#include <inttypes.h>
#include <stdio.h>

#include "frontend/report/report.h"
#include "proto/mail/report.h"

#define INDENT 2

/* Keeps the first error, so that a document needs one check. */
struct xml {
    struct buf *out;
    int depth;
    enum err err;
};

static void keep_error(struct xml *x, enum err e)
{
    if (x->err == OK) {
        x->err = e;
    }
}

static void begin(struct xml *x, const char *name)
{
    keep_error(x, buf_printf(x->out, "%*s<%s>\n", INDENT * x->depth++, "", name));
}

static void end(struct xml *x, const char *name)
{
    keep_error(x, buf_printf(x->out, "%*s</%s>\n", INDENT * --x->depth, "", name));
}

static enum err put_escaped(struct buf *out, const char *text)
{
    for (;;) {
        size_t plain = strcspn(text, "&<>");
        TRY(report_clean_text(slice_make(text, plain), out));
        text += plain;
        if (*text == '\0') {
            return OK;
        }
        TRY(buf_printf(out, "&#%d;", *text++));
    }
}

static void put_text(struct xml *x, const char *name, const char *text)
{
    keep_error(x, buf_printf(x->out, "%*s<%s>", INDENT * x->depth, "", name));
    keep_error(x, put_escaped(x->out, text));
    keep_error(x, buf_printf(x->out, "</%s>\n", name));
}

static void put_number(struct xml *x, const char *name, uint64_t number)
{
    keep_error(x, buf_printf(x->out, "%*s<%s>%" PRIu64 "</%s>\n", INDENT * x->depth, "", name, number, name));
}

static void put_metadata(struct xml *x, const Pb__Report *head, const struct report_author *by)
{
    char text[REPORT_ID_BYTES];
    report_id(head, by, text);
    begin(x, "report_metadata");
    put_text(x, "org_name", by->organization);
    put_text(x, "email", by->address);
    put_text(x, "report_id", text);
    begin(x, "date_range");
    put_number(x, "begin", report_day_begin_ms(head->day) / 1000);
    put_number(x, "end", report_day_begin_ms(head->day + 1) / 1000 - 1);
    end(x, "date_range");
    if (head->omitted > 0) {
        (void)snprintf(text, sizeof(text), "Too many records: %" PRIu64 " messages are left out.", head->omitted);
        put_text(x, "error", text);
    }
    put_text(x, "generator", "Pillarbox " PB_RELEASE);
    end(x, "report_metadata");
}

static void put_policy(struct xml *x, const Pb__Report *head)
{
    const Pb__DmarcPolicy *policy = head->policy;
    begin(x, "policy_published");
    put_text(x, "domain", head->domain);
    put_text(x, "p", policy->p);
    put_text(x, "sp", policy->sp);
    put_text(x, "np", policy->np);
    put_text(x, "adkim", policy->dkim_strict ? "s" : "r");
    put_text(x, "aspf", policy->spf_strict ? "s" : "r");
    put_text(x, "discovery_method", "treewalk");
    put_text(x, "testing", policy->testing ? "y" : "n");
    end(x, "policy_published");
}

static void put_evaluated(struct xml *x, const Pb__DmarcRow *row)
{
    begin(x, "policy_evaluated");
    put_text(x, "disposition", row->disposition);
    put_text(x, "dkim", row->dkim_aligned ? "pass" : "fail");
    put_text(x, "spf", row->spf_aligned ? "pass" : "fail");
    if (row->reason[0] != '\0') {
        begin(x, "reason");
        put_text(x, "type", row->reason);
        end(x, "reason");
    }
    end(x, "policy_evaluated");
}

static void put_results(struct xml *x, const Pb__DmarcRow *row)
{
    begin(x, "auth_results");
    for (size_t i = 0; i < row->n_signatures; i++) {
        begin(x, "dkim");
        put_text(x, "domain", row->signatures[i]->domain);
        put_text(x, "selector", row->signatures[i]->selector);
        put_text(x, "result", row->signatures[i]->result);
        end(x, "dkim");
    }
    begin(x, "spf");
    put_text(x, "domain", row->spf_domain);
    put_text(x, "scope", "mfrom");
    put_text(x, "result", row->spf_result);
    end(x, "spf");
    end(x, "auth_results");
}

static void put_record(struct xml *x, const Pb__DmarcRow *row)
{
    begin(x, "record");
    begin(x, "row");
    put_text(x, "source_ip", row->ip);
    put_number(x, "count", row->messages);
    put_evaluated(x, row);
    end(x, "row");
    begin(x, "identifiers");
    put_text(x, "header_from", row->header_from);
    put_text(x, "envelope_from", row->envelope_from);
    end(x, "identifiers");
    put_results(x, row);
    end(x, "record");
}

enum err report_write_dmarc(const struct report *r, const struct report_author *by, struct buf *out)
{
    struct xml x = {.out = out};
    TRY(buf_append_str(out, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"));
    begin(&x, "feedback xmlns=\"urn:ietf:params:xml:ns:dmarc-2.0\"");
    put_text(&x, "version", "1.0");
    put_metadata(&x, r->head, by);
    put_policy(&x, r->head);
    for (size_t i = 0; i < r->n_rows; i++) {
        put_record(&x, r->rows[i]);
    }
    end(&x, "feedback");
    return x.err;
}
