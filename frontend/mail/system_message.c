#include "frontend/mail/system_message.h"

#include "frontend/mail/brand.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/compose.h"
#include "proto/message/mail_address.h"
#include "proto/message/message.h"

#define SUBJECT_CHARACTERS_MAX 200
#define SUBJECT_BYTES_MAX 1024

static enum err header_put(const struct system_message *m, struct slice subject, struct buf *out)
{
    char date[40];
    const struct mail_address to = mail_address_split_str(m->to);
    SCOPED_BUF(line, SUBJECT_BYTES_MAX);
    msg_date_format(m->date_s, date);
    TRY(brand_put_from(out, m->brand, "Mail System"));
    TRY(buf_printf(out, " <%s@%s>\r\nTo: <", m->from_local, m->from_domain));
    TRY(mail_address_write(to.local, to.domain, MAIL_QUOTE_RFC, out));
    TRY(buf_append_str(out, ">\r\nSubject:"));
    TRY(msg_compose_line(&line, subject, SUBJECT_CHARACTERS_MAX));
    TRY(msg_compose_text(out, buf_slice(&line)));
    return buf_printf(
        out,
        "\r\nDate: %s\r\nMessage-ID: <%s@%s>\r\nAuto-Submitted: auto-generated\r\n"
        "X-Auto-Response-Suppress: All\r\nMIME-Version: 1.0\r\nContent-Type: text/plain; charset=utf-8\r\n"
        "Content-Transfer-Encoding: quoted-printable\r\n\r\n",
        date, m->id, m->from_domain);
}

enum err system_message_write(const struct system_message *m, struct buf *io_text, struct buf *out)
{
    TRY(brand_put_signature(io_text, m->brand));
    struct slice body = buf_slice(io_text);
    TRY(header_put(m, piece_take(&body, '\n'), out));
    return msg_compose_quoted_printable(out, body);
}
