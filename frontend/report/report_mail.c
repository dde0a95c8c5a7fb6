#include "frontend/report/report_mail.h"

#include <inttypes.h>
#define ZLIB_CONST
#include <zlib.h>

#include "proto/base/b64.h"
#include "proto/base/scope.h"
#include "proto/mail/report.h"
#include "proto/message/message.h"

#define GZIP_WINDOW_BITS (MAX_WBITS + 16) /* 16 asks zlib for gzip's header */
#define GZIP_MEMORY_LEVEL 8
#define LINE_OCTETS 57      /* 76 characters of base64 */
#define BOUNDARY "=_report" /* which no line of the text or of base64 begins with */

struct form {
    const char *title;
    const char *multipart;
    const char *media_type;
    const char *extension;
};

static const struct form *form_of(const Pb__Report *head)
{
    static const struct form dmarc = {"DMARC aggregate", "mixed", "gzip", "xml.gz"};
    static const struct form tls = {"TLS", "report; report-type=\"tlsrpt\"", "tlsrpt+gzip", "json.gz"};
    return head->kind == PB__REPORT__KIND__TLS ? &tls : &dmarc;
}

static void stream_end(z_stream *z)
{
    (void)deflateEnd(z);
}

static enum err gzip(struct slice text, struct buf *out)
{
    SCOPED(stream_end) z_stream z = {.next_in = text.p, .avail_in = (uInt)text.n};
    if (deflateInit2(&z, Z_DEFAULT_COMPRESSION, Z_DEFLATED, GZIP_WINDOW_BITS, GZIP_MEMORY_LEVEL, Z_DEFAULT_STRATEGY) !=
        Z_OK) {
        return ERR_NOMEM;
    }
    z.avail_out = (uInt)deflateBound(&z, text.n);
    TRY(buf_reserve(out, z.avail_out, &z.next_out));
    if (deflate(&z, Z_FINISH) != Z_STREAM_END) {
        return ERR_LIMIT;
    }
    buf_commit(out, z.total_out);
    return OK;
}

static enum err put_addresses(const struct report_author *by, const struct report_addresses *to, struct buf *out)
{
    TRY(buf_printf(out, "From: %s\r\nTo:", by->address));
    for (size_t i = 0; i < to->n; i++) {
        TRY(buf_printf(out, " %s%s\r\n", to->list[i], i + 1 < to->n ? "," : ""));
    }
    return OK;
}

static enum err put_fields(const Pb__Report *head, const struct report_author *by, uint64_t now_ms, struct buf *out)
{
    char date[40];
    char id[REPORT_ID_BYTES];
    msg_date_format((int64_t)(now_ms / 1000), date);
    report_id(head, by, id);
    TRY(buf_printf(out, "Subject: Report Domain: %s\r\n Submitter: %s\r\n Report-ID: <%s>\r\n", head->domain,
                   by->domain, id));
    TRY(buf_printf(out, "Date: %s\r\nMessage-ID: <%s>\r\nAuto-Submitted: auto-generated\r\n", date, id));
    if (head->kind == PB__REPORT__KIND__TLS) {
        TRY(buf_printf(out, "TLS-Report-Domain: %s\r\nTLS-Report-Submitter: %s\r\nTLS-Required: No\r\n", head->domain,
                       by->domain));
    }
    return buf_printf(out, "MIME-Version: 1.0\r\nContent-Type: multipart/%s;\r\n boundary=\"" BOUNDARY "\"\r\n\r\n",
                      form_of(head)->multipart);
}

static enum err put_note(const Pb__Report *head, const struct report_author *by, struct buf *out)
{
    char day[REPORT_DAY_BYTES];
    report_day_text(head->day, day);
    return buf_printf(out,
                      "--" BOUNDARY "\r\nContent-Type: text/plain; charset=us-ascii\r\n\r\n"
                      "This is the %s report of %s for %s on %s (UTC).\r\n\r\n",
                      form_of(head)->title, by->domain, head->domain, day);
}

static enum err put_attachment(const Pb__Report *head, const struct report_author *by, struct slice file,
                               struct buf *out)
{
    TRY(buf_printf(out,
                   "--" BOUNDARY "\r\nContent-Type: application/%s\r\nContent-Transfer-Encoding: base64\r\n"
                   "Content-Disposition: attachment;\r\n filename=\"%s!%s!%" PRIu64 "!%" PRIu64 ".%s\"\r\n\r\n",
                   form_of(head)->media_type, by->domain, head->domain, report_day_begin_ms(head->day) / 1000,
                   report_day_begin_ms(head->day + 1) / 1000 - 1, form_of(head)->extension));
    for (size_t at = 0; at < file.n; at += LINE_OCTETS) {
        TRY(b64_encode(out, slice_sub(file, at, at + LINE_OCTETS)));
        TRY(buf_append_str(out, "\r\n"));
    }
    return buf_append_str(out, "--" BOUNDARY "--\r\n");
}

enum err report_mail_write(const struct report *r, const struct report_author *by, const struct report_addresses *to,
                           uint64_t now_ms, struct buf *out)
{
    SCOPED_BUF(document, REPORT_DOCUMENT_BYTES);
    SCOPED_BUF(file, 2 * REPORT_DOCUMENT_BYTES);
    TRY(report_write(r, by, &document));
    TRY(gzip(buf_slice(&document), &file));
    TRY(put_addresses(by, to, out));
    TRY(put_fields(r->head, by, now_ms, out));
    TRY(put_note(r->head, by, out));
    return put_attachment(r->head, by, buf_slice(&file), out);
}
