/* Parsers that the fuzzers of sessions do not reach. The first byte chooses one. A value that is accepted is written
 * again, and must read the same. */
#include <string>

extern "C" {
#include "frontend/abuse/dnsbl.h"
#include "frontend/auth/credentials_app.h"
#include "frontend/imap/content/imap_structure.h"
#include "proto/base/networks.h"
#include "frontend/mail/dsn/dsn_foreign.h"
#include "frontend/mail/dsn/dsn_text.h"
#include "proto/base/assert.h"
#include "proto/base/calendar.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/mail/rights.h"
#include "proto/message/attachments.h"
#include "proto/message/detail.h"
#include "proto/message/mail_address.h"
#include "proto/message/orcpt.h"
#include "proto/mail/queue.h"
}

namespace
{

std::string text_of(slice s)
{
    return std::string(s.p, s.p + s.n);
}

void as_recipient(slice text)
{
    const detail_delimiters all = detail_delimiters_possible();
    const size_t first = detail_find_first(&all, text);
    ASSERT(detail_find_before(&all, text, first) == text.n);
    ASSERT(first == text.n || detail_local_has_name(&all, text, slice_sub(text, 0, first)));

    const std::string address = text_of(text);
    char *orcpt, *again, *ascii;
    SCOPED_ARENA(memory, 16 << 20);
    ASSERT(orcpt_address(&memory, address.c_str(), &again) == OK && strlen(again) <= text.n);
    ASSERT(orcpt_of_address(&memory, address.c_str(), &orcpt) == OK && strpbrk(orcpt, " \r\n") == nullptr);
    if (orcpt[0] != '\0') {
        ASSERT(mail_address_to_ascii(&memory, slice_str(address.c_str()), &ascii) == OK);
        ASSERT(orcpt_address(&memory, orcpt, &again) == OK && strcmp(again, ascii) == 0);
    }
}

void as_network(slice text)
{
    network_address address, again;
    networks list;
    dnsbl_set zones;
    char written[INET6_ADDRSTRLEN];
    SCOPED_BUF(why, 1 << 20);
    if (network_address_parse_forwarded(text, &address) == OK) {
        ASSERT(network_address_parse(slice_str(network_address_text(&address, written)), &again) == OK);
        ASSERT(memcmp(address.b, again.b, sizeof(again.b)) == 0);
    }
    ASSERT(dnsbl_set_parse(text_of(text).c_str(), &zones, &why) == OK || why.len > 0);
    ASSERT(networks_parse(text_of(text).c_str(), &list, &why) != OK || networks_within(&list, &list));
}

void as_app_password(slice text)
{
    char once[APP_PASSWORD_BYTES + 1], twice[APP_PASSWORD_BYTES + 1];
    if (app_password_parse(text, once)) {
        ASSERT(app_password_parse(slice_str(once), twice) && strcmp(once, twice) == 0);
    }
}

void as_time(slice text)
{
    constexpr int64_t kYear10000 = 253402300800;
    int64_t s, again;
    char written[CALENDAR_TEXT_BYTES];
    if (calendar_parse_rfc3339(text, &s) && s >= 0 && s < kYear10000) {
        calendar_format(s, CALENDAR_RFC3339, written, sizeof(written));
        ASSERT(calendar_parse(slice_str(written), CALENDAR_RFC3339, &again) && again == s);
    }
}

void as_rights(slice text)
{
    uint32_t rights, again;
    char written[RIGHTS_TEXT_BYTES];
    if (rights_parse(text, &rights)) {
        ASSERT(rights_parse(slice_str(rights_format(rights, false, written)), &again) && again == rights);
    }
}

std::string structure_for_rev1(slice text)
{
    std::string written;
    imap_out out;
    const auto sink = [](void *to, slice bytes) {
        *static_cast<std::string *>(to) += text_of(bytes);
        return OK;
    };
    imap_out_init(&out, sink, &written);
    imap_structure_write(&out, text);
    imap_out_flush(&out);
    imap_out_release(&out);
    return written;
}

/* The frontend that has received a message makes its BODYSTRUCTURE, and another one reads it. */
void as_structure(slice text)
{
    ASSERT(structure_for_rev1(text).size() <= text.n);
}

msg_record record_of(const std::string &message, buf *bytes)
{
    msg_parser *parser;
    msg_record record;
    msg_limits limits = msg_limits_default;
    limits.header_bytes_max = 64 * 1024;
    ASSERT(msg_parser_new(&limits, &parser) == OK);
    ASSERT(msg_parser_feed(parser, slice_make(message.data(), message.size())) == OK);
    ASSERT(msg_parser_finish(parser, bytes) == OK && msg_record_decode(buf_slice(bytes), &record) == OK);
    msg_parser_free(parser);
    return record;
}

/* Each of the first four "~" stands for 32 KiB of lines, which make a part an attachment, or a header too large. */
void as_large_message(slice text)
{
    std::string message = text_of(piece_cut(&text, '~'));
    for (int i = 0; i < 4 && text.n > 0; i++) {
        for (int line = 0; line < 64; line++) {
            message += std::string(512, 'A') + "\r\n ";
        }
        message += text_of(piece_cut(&text, '~'));
    }
    msg_attachments found;
    SCOPED_BUF(bytes, 1 << 20);
    const msg_record record = record_of(message, &bytes);
    ASSERT(msg_attachments_find(&record, &found) == OK);
    for (uint32_t i = 0, end = 0; i < found.n; i++) {
        ASSERT(found.ranges[2 * i] > end && found.ranges[2 * i + 1] >= MSG_ATTACHMENT_BYTES_MIN);
        end = found.ranges[2 * i] + found.ranges[2 * i + 1];
        ASSERT(end <= message.size());
    }
    as_structure(record.bodystructure);
}

/* Whatever is found in another server's bounce lies within it. */
void as_foreign_bounce(slice text)
{
    dsn_foreign found;
    slice named[DSN_FOREIGN_ADDRESSES_MAX];
    if (!dsn_foreign_read(text, &found)) {
        return;
    }
    ASSERT(strspn(found.status, "0123456789.") == strlen(found.status));
    ASSERT(text_of(text).contains(text_of(found.returned)) && text_of(text).contains(text_of(found.envid)));
    for (size_t i = dsn_foreign_recipients(found.returned, "mx", named); i-- > 0;) {
        ASSERT(text_of(found.returned).contains(text_of(named[i])));
    }
}

/* A recipient, its ORCPT, a server's reply and a message, with "|" between them. None adds a field to the notice's
 * header, or a broken line end to its text. */
void as_bounce(slice text)
{
    as_foreign_bounce(text);
    std::string address = text_of(piece_cut(&text, '|'));
    std::string orcpt = text_of(piece_cut(&text, '|'));
    std::string said = text_of(piece_cut(&text, '|'));
    Pb__QueueRcpt rcpt = PB__QUEUE_RCPT__INIT, *rcpts = &rcpt;
    Pb__QueueReply reply = PB__QUEUE_REPLY__INIT;
    Pb__QueueParcel parcel = PB__QUEUE_PARCEL__INIT;
    Pb__QueueMessage message = PB__QUEUE_MESSAGE__INIT;
    Pb__QueueWork work = PB__QUEUE_WORK__INIT, *notices = &work;
    rcpt.address = address.data();
    rcpt.orcpt = orcpt.data();
    reply.text = reply.host = said.data();
    reply.remote = true;
    parcel.rcpts = &rcpts;
    parcel.n_rcpts = 1;
    parcel.reply = &reply;
    work.parcel = &parcel;
    work.message = &message;
    for (const int form : {0, 1, 2}) {
        message.flags = form == 1 ? QUEUE_FLAG_REDIRECTED : 0;
        message.named = orcpt.data();
        const dsn_text dsn = {"mail.test", nullptr,   "a@mail.test", {},        0,     &notices, 1,
                              text,        form == 1, false,         form == 2, false, nullptr};
        SCOPED_BUF(out, 16 << 20);
        ASSERT(dsn_text_write(&dsn, &out) == OK);
        const std::string notice = text_of(buf_slice(&out));
        const std::string own = notice.substr(0, notice.find("\r\n\r\n", notice.find("\r\nAction: ")));
        ASSERT(own.find("\nBcc:") >= own.find("\r\n\r\n"));
        for (size_t i = 1; i < own.size(); i++) {
            ASSERT(own[i] != '\0' && (own[i] == '\n') == (own[i - 1] == '\r'));
        }
    }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const uses[])(slice) = {as_recipient, as_network,   as_app_password,  as_time,
                                          as_rights,    as_structure, as_large_message, as_bounce};
    if (size > 0) {
        uses[data[0] % std::size(uses)](slice_make(data + 1, size - 1));
    }
    return 0;
}
