/* What smtp_fuzz and lmtp_fuzz share: oracles for the parsers, and sessions against scripted storage. */
#pragma once

#include <cstdlib>

extern "C" {
#include "proto/base/networks.h"
#include "frontend/smtp/smtp.h"
#include "proto/message/author.h"
#include "frontend/smtp/message/smtp_binary.h"
#include "frontend/smtp/syntax/smtp_dot.h"
#include "frontend/smtp/syntax/smtp_head.h"
#include "frontend/smtp/syntax/smtp_path.h"
#include "frontend/smtp/syntax/smtp_repair.h"
#include "frontend/smtp/session/smtp_session.h"
#include "proto/base/log.h"
#include "proto/cluster/level.h"
#include "proto/mail/queue.h"
}

#include "tests/unit/frontend/smtp/fake_frontend.hh"

inline void must(bool x)
{
    if (!x) {
        abort();
    }
}

inline std::string text_of(slice s)
{
    return std::string(reinterpret_cast<const char *>(s.p), s.n);
}

/* The content up to CRLF.CRLF by searching, unstuffed by lines; then each LF has its CR. */
inline std::string unstuff(const std::string &in, bool *ended)
{
    std::string all = "\r\n" + in;
    size_t end = all.find("\r\n.\r\n");
    *ended = end != std::string::npos;
    std::string body = *ended ? all.substr(0, end + 2) : all;
    for (size_t at = body.find("\r\n."); at != std::string::npos; at = body.find("\r\n.", at + 2)) {
        body.erase(at + 2, 1);
    }
    std::string out;
    for (size_t i = 2; i < body.size(); i++) {
        out += body[i] == '\n' && body[i - 1] != '\r' ? "\r\n" : std::string(1, body[i]);
    }
    return out;
}

inline void fuzz_dot(slice in, size_t piece)
{
    smtp_dot d = {};
    d.policy = SMTP_BARE_KEEP;
    std::string got;
    buf out;
    buf_init(&out, size_t{1} << 20);
    for (size_t at = 0; at < in.n && !smtp_dot_ended(&d); at += piece) {
        size_t used = 0;
        buf_reset(&out);
        must(smtp_dot_feed(&d, slice_sub(in, at, at + piece), &out, &used) == OK);
        got += text_of(buf_slice(&out));
    }
    buf_fini(&out);
    bool ended = false;
    std::string want = unstuff(text_of(in), &ended);
    must(smtp_dot_ended(&d) == ended);
    must(ended ? got == want : want.compare(0, got.size(), got) == 0 && want.size() - got.size() <= 2);
}

inline std::string normalize_chunks(slice in, size_t piece)
{
    smtp_dot d = {};
    d.policy = SMTP_BARE_NORMALIZE;
    d.chunked = true;
    std::string got;
    for (size_t at = 0; !smtp_dot_ended(&d); at += piece) {
        buf out;
        size_t used = 0;
        const slice some = slice_sub(in, at, at + piece);
        buf_init(&out, SMTP_DOT_OUT_BYTES(some.n > 0 ? some.n : 2));
        must((some.n > 0 ? smtp_dot_feed(&d, some, &out, &used) : smtp_dot_finish(&d, &out)) == OK);
        got += text_of(buf_slice(&out));
        buf_fini(&out);
    }
    return got;
}

/* The repair changes only line ends and spaces, leaves nothing to repair, and does not depend on the split. */
inline void fuzz_line_ends(slice in, size_t piece)
{
    const auto visible = [](const std::string &text) {
        std::string kept;
        for (char c : text) {
            if (c != '\r' && c != '\n' && c != ' ') {
                kept += c;
            }
        }
        return kept;
    };
    const std::string lines = normalize_chunks(in, piece);
    must(lines == normalize_chunks(in, 65536));
    must(lines == normalize_chunks(slice_make(lines.data(), lines.size()), piece));
    must(visible(lines) == visible(text_of(in)));
}

/* Empty: it is refused. */
inline std::string convert_binary(slice in, size_t piece, smtp_bare policy)
{
    smtp_binary b;
    buf out;
    bool good = true;
    must(smtp_binary_init(&b, policy) == OK);
    buf_init(&out, size_t{1} << 26);
    for (size_t at = 0; at < in.n && good; at += piece) {
        good = smtp_binary_feed(&b, slice_sub(in, at, at + piece), &out).code == 250;
    }
    good = good && smtp_binary_finish(&b, &out).code == 250;
    std::string converted = good ? text_of(buf_slice(&out)) : "";
    buf_fini(&out);
    smtp_binary_fini(&b);
    return converted;
}

/* A binary message is refused or becomes lines, however it is split. */
inline void fuzz_binary(slice in, size_t piece)
{
    for (smtp_bare policy : {SMTP_BARE_REJECT, SMTP_BARE_NORMALIZE}) {
        const std::string lines = convert_binary(in, piece, policy);
        must(lines == convert_binary(in, 65536, policy));
        must(lines.empty() || lines.back() == '\n');
        for (size_t i = 0; i < lines.size(); i++) {
            must((lines[i] == '\n') == (i > 0 && lines[i - 1] == '\r'));
        }
    }
}

inline void fuzz_unchanged_head(slice in, size_t piece)
{
    smtp_head h;
    buf out;
    smtp_head_init(&h);
    buf_init(&out, size_t{1} << 20);
    for (size_t at = 0; at < in.n; at += piece) {
        must(smtp_head_feed(&h, slice_sub(in, at, at + piece), &out) == OK);
    }
    must(smtp_head_finish(&h, &out) == OK);
    must(slice_eq(buf_slice(&out), in));
    char from[TRACE_FROM_BYTES_MAX + 1];
    smtp_head_from(&h, from);
    must(from[0] == '\0' || (strchr(from, '@') != nullptr && strpbrk(from, "\r\n") == nullptr));
    smtp_head_fini(&h);
    buf_fini(&out);
}

inline std::string head_with_repaired_id(slice in, size_t piece)
{
    smtp_head h;
    buf out;
    smtp_head_init(&h);
    h.checks_id = true;
    h.add_message_id = slice_str("Message-ID: <new@id>\r\n");
    buf_init(&out, size_t{1} << 20);
    for (size_t at = 0; at < in.n; at += piece) {
        must(smtp_head_feed(&h, slice_sub(in, at, at + piece), &out) == OK);
    }
    must(smtp_head_finish(&h, &out) == OK);
    const slice bytes = buf_slice(&out);
    const std::string result(bytes.p, bytes.p + bytes.n);
    smtp_head_fini(&h);
    buf_fini(&out);
    return result;
}

inline void fuzz_head(slice in, size_t piece)
{
    fuzz_unchanged_head(in, piece);
    must(head_with_repaired_id(in, piece) == head_with_repaired_id(in, in.n + 1));
}

/* What is accepted parses to the same again. */
inline void fuzz_path(slice in, bool null)
{
    smtp_path p;
    slice rest;
    if (smtp_path_parse(in, null, &p, &rest) != OK) {
        return;
    }
    must(rest.n < in.n);
    smtp_path again;
    std::string wire = "<" + std::string(p.mailbox) + ">";
    must(smtp_path_parse(slice_make(wire.data(), wire.size()), null, &again, &rest) == OK && rest.n == 0);
    must(strcmp(p.mailbox, again.mailbox) == 0 && strcmp(p.lookup, again.lookup) == 0);
    slice keyword;
    slice value;
    while (smtp_param_next(&rest, &keyword, &value) == OK) {
        must(keyword.n > 0);
    }
}

inline void must_be_one_line(const std::string &text)
{
    must(text.find_first_of("\r\n") == std::string::npos);
}

inline void fuzz_options(slice in)
{
    const smtp_offer offer = {~0u, 1795251600000};
    smtp_mail_options mail;
    smtp_rcpt_options rcpt;
    if (smtp_options_parse_mail(in, &offer, &mail).code == 250) {
        must_be_one_line(mail.envid);
        must(mail.release_ms <= offer.now_ms + uint64_t{1000} * SMTP_RELEASE_DELAY_S_MAX);
    }
    if (smtp_options_parse_rcpt(in, &offer, &rcpt).code == 250) {
        must_be_one_line(text_of(rcpt.orcpt));
    }
}

inline void fuzz_authors(slice in)
{
    char address[MSG_AUTHOR_BYTES];
    while (msg_author_next(&in, address) == OK) {
        must(domain_name_valid(mail_address_split_str(address).domain, DOMAIN_SMTP_OR_LITERAL));
    }
}

/* A repair at most doubles the header and adds an address, and never touches the body. */
inline void fuzz_repair(slice in)
{
    const std::string body = "\r\nTo: a\r\nTo: a\r\n";
    const std::string text = std::string(in.p, in.p + in.n) + "\r\n" + body;
    buf out;
    buf_init(&out, 2 * text.size() + 16);
    must(smtp_repair_header(slice_make(text.data(), text.size()), "a@b", &out) == OK);
    must(slice_eq_str(slice_sub(buf_slice(&out), out.len - body.size(), out.len), body.c_str()));
    buf_fini(&out);
}

inline void fuzz_parsers(uint8_t how, slice in)
{
    size_t piece = 1 + (how >> 1) % 16;
    fuzz_dot(in, piece);
    fuzz_line_ends(in, piece);
    fuzz_binary(in, piece);
    fuzz_head(in, piece);
    fuzz_repair(in);
    fuzz_path(in, (how & 1) != 0);
    fuzz_options(in);
    fuzz_authors(in);
    (void)domain_name_valid(in, DOMAIN_SMTP_OR_LITERAL);
}

/* Without a login, mail leaves only for the alias's target. */
inline void fuzz_check_mail(const Pb__QueueMail &mail)
{
    must_be_one_line(mail.message->reverse_path);
    for (size_t i = 0; i < mail.n_parcels; i++) {
        const Pb__QueueParcel &parcel = *mail.parcels[i];
        must(parcel.n_rcpts > 0 && parcel.n_rcpts <= QUEUE_PARCEL_RCPTS_MAX);
        for (size_t k = 0; k < parcel.n_rcpts; k++) {
            must_be_one_line(parcel.rcpts[k]->address);
            must(mail.limits != nullptr || strcmp(parcel.rcpts[k]->address, "x@y") == 0);
        }
    }
}

/* Takes every message; what a RCPT expands to depends on the address, so that all plans happen. */
inline err fuzz_storage(const backend_request &r, std::string *meta, std::string *)
{
    if (r.call.method == METHOD_ACCOUNT) {
        Pb__ReadAccountResult a = PB__READ_ACCOUNT_RESULT__INIT;
        *meta = pack(a);
        return OK;
    }
    if (r.call.method == METHOD_SEND) {
        const auto *send = reinterpret_cast<const Pb__OpSend *>(r.call.request);
        must(send->n_mails > 0 && send->mails[0]->message->skip < r.attach.n);
        std::for_each(send->mails, send->mails + send->n_mails, [](auto *mail) { fuzz_check_mail(*mail); });
        return OK;
    }
    const auto *op = reinterpret_cast<const Pb__OpDeliver *>(r.call.request);
    must(op->n_recipients + op->n_handoffs > 0 && op->body->size == r.attach.n);
    return (r.account.v & 1) != 0 ? OK : ERR_UNAVAILABLE;
}

inline void fuzz_session(const struct conn_proto &proto, uint8_t how, slice in)
{
    log_set_level(LOG_LEVEL_ERROR);
    fake() = fake_backend();
    fake().directory["a@b"] = {{1, 10, "", "", ""}};
    fake().directory["c@b"] = {{2, 20, "", "", ""}, {3, 10, "", "", ""}, {1, 10, "", "", ""}};
    fake().directory["away@b"] = {{0, 0, "", "", "x@y", "away@b"}};
    fake().level = LEVEL_NOW;
    fake().domain = "b";
    fake().password = "p";
    fake().call = fuzz_storage;
    smtp_server_config cfg;
    smtp_server_config_init(&cfg);
    cfg.error_delay_ms = 0; /* no timer runs here */
    cfg.backend = reinterpret_cast<backend *>(&cfg);
    cfg.auth = reinterpret_cast<auth *>(&cfg);
    cfg.submit.signer = reinterpret_cast<dkim_signer *>(&cfg);
    cfg.message_bytes_max = 4096;
    cfg.recipients_max = 8;
    networks proxies;
    must(networks_parse("192.0.2.0/24", &proxies, nullptr) == OK);
    cfg.xclient_networks = &proxies;
    cfg.pipelining_strict = (how & 2) != 0; /* off: the input gets further */
    Session s(proto, &cfg);
    s.c.tls_listener = true;
    s.open();
    size_t piece = 1 + (how >> 2);
    std::vector<std::string> pieces;
    for (size_t at = 0; at < in.n; at += piece) {
        pieces.push_back(text_of(slice_sub(in, at, at + piece)));
    }
    s.talk(pieces);
    s.close();
    must(fake().uploads_open == 0);
}
