#include "frontend/smtp/syntax/smtp_trace.h"

#include <stdio.h>
#include <string.h>

#include "proto/message/message.h"

void smtp_trace_protocol(const struct smtp_trace *t, char out[16])
{
    const char *base = "SMTP";
    if (t->lmtp) {
        base = "LMTP";
    } else if (t->extended && !t->utf8) {
        base = "ESMTP";
    }
    (void)snprintf(out, 16, "%s%s%s%s", t->utf8 ? "UTF8" : "", base, t->tls[0] != '\0' ? "S" : "",
                   t->authenticated ? "A" : "");
}

/* Client-chosen text inside a header: letters, digits and what names, literals and addresses are made of; octets above
 * 127 only when the message is SMTPUTF8. */
static enum err append_safe(struct buf *out, const char *z, bool utf8)
{
    static const char safe[] = "!#$%&'*+-/=?^_`{|}~.@:[]";
    for (; *z != '\0'; z++) {
        uint8_t c = (uint8_t)*z;
        bool word = (c >= '0' && c <= '9') || (ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z');
        bool keep = word || strchr(safe, c) != NULL || (c >= 0x80 && utf8);
        TRY(buf_append_u8(out, keep ? c : '?'));
    }
    return OK;
}

/* TCP-info = address-literal / (Domain FWS address-literal) */
static enum err append_tcp_info(const struct smtp_trace *t, struct buf *out)
{
    TRY(buf_append_str(out, " ("));
    if (t->name != NULL && t->name[0] != '\0') {
        TRY(append_safe(out, t->name, t->utf8));
        TRY(buf_append_str(out, " "));
    }
    return buf_printf(out, "[%s%s])", strchr(t->ip, ':') != NULL ? "IPv6:" : "", t->ip);
}

/* FROM clause. RFC 5321 wants it; on submission it would tell the world where the user sits, so there it is left out.
 */
static enum err append_from(const struct smtp_trace *t, struct buf *out)
{
    if (t->ip == NULL) {
        return OK;
    }
    TRY(buf_append_str(out, " from "));
    TRY(append_safe(out, t->helo[0] != '\0' ? t->helo : "unknown", t->utf8));
    if (t->ip[0] != '\0') {
        TRY(append_tcp_info(t, out));
    }
    return buf_append_str(out, "\r\n\t");
}

/* FOR clause: with one recipient only, so that blind copies stay blind. The mailbox went through the path grammar; a
 * quoted local part is left as it is. */
static enum err append_for(const struct smtp_trace *t, struct buf *out)
{
    if (t->mailbox == NULL) {
        return OK;
    }
    return buf_printf(out, "\r\n\tfor <%s>", t->mailbox);
}

static enum err append_by(const struct smtp_trace *t, struct buf *out)
{
    char protocol[16];
    smtp_trace_protocol(t, protocol);
    TRY(buf_printf(out, "%sby %s with %s", t->ip == NULL ? " " : "", t->hostname, protocol));
    if (t->tls[0] != '\0') {
        TRY(buf_printf(out, " (%s)", t->tls));
    }
    return buf_printf(out, "\r\n\tid %s", t->id);
}

enum err smtp_trace_format(const struct smtp_trace *t, struct buf *out)
{
    char date[40];
    msg_date_format(t->now_s, date);
    TRY(buf_printf(out, "Return-Path: <%s>\r\nReceived:", t->reverse_path));
    TRY(append_from(t, out));
    TRY(append_by(t, out));
    TRY(append_for(t, out));
    return buf_printf(out, ";\r\n\t%s\r\n", date);
}

enum err smtp_trace_date(int64_t now_s, struct buf *out)
{
    char date[40];
    msg_date_format(now_s, date);
    return buf_printf(out, "Date: %s\r\n", date);
}

enum err smtp_trace_message_id(const char *id, const char *hostname, struct buf *out)
{
    return buf_printf(out, "Message-ID: <%s@%s>\r\n", id, hostname);
}
