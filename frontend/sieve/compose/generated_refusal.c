/* The disposition notification of a reject (RFC 5429, 2.2.1; RFC 8098; with an address in UTF-8, RFC 6533). */
#include "frontend/sieve/compose/generated.h"
#include "frontend/sieve/sieve_notice.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "proto/message/message.h"
#include "proto/message/utf8.h"

#define BOUNDARY "=_refusal" /* which no line of quoted-printable has */
#define RETURNED_BYTES_MAX (32 * 1024)
#define REASON_BYTES_MAX (64 * 1024)

struct refusal {
    const struct sieve_facts *facts;
    struct slice header; /* as it came, whatever editheader has done (RFC 5293, 7) */
    struct slice reason;
    const char *opening; /* The words before the recipient's address in the text. */
    bool hides_owner;
    struct sieve_given_address author;
    struct sieve_given_address sender;
    struct sieve_given_address recipient; /* as the sender named it: the account behind an alias is not told */
    struct slice recipient_ascii;
};

static const char *notification_type(const struct refusal *r)
{
    if (utf8_is_ascii(r->recipient_ascii)) {
        return "disposition-notification";
    }
    return "global-disposition-notification";
}

static enum err put_refusal_header(struct buf *out, const struct refusal *r)
{
    SCOPED_BUF(subject, GENERATED_BYTES_MAX);
    TRY(buf_append_str(&subject, "Rejected: "));
    TRY(generated_put_decoded(&subject, generated_field_find(r->header, "Subject")));
    const struct generated_head head = {.facts = r->facts,
                                        .kind = "reject",
                                        .from = r->author,
                                        .subject = buf_slice(&subject),
                                        .submitted = "auto-replied"};
    TRY(generated_put_head(out, &head));
    TRY(generated_put_addresses(out, "To", &r->sender, 1));
    TRY(generated_put_thread(out, r->header));
    return buf_printf(out, "Content-Type: multipart/report; report-type=%s;\r\n boundary=\"" BOUNDARY "\"\r\n",
                      notification_type(r));
}

static enum err put_refusal_text(struct buf *out, const struct refusal *r)
{
    SCOPED_BUF(text, GENERATED_BYTES_MAX);
    TRY(buf_printf(&text, "%s %s was rejected by the recipient's mail filter:\r\n\r\n", r->opening,
                   r->recipient.address));
    TRY(buf_append_slice(&text, slice_sub(r->reason, 0, REASON_BYTES_MAX)));
    TRY(buf_append_str(out, "\r\n--" BOUNDARY "\r\n"));
    return generated_put_body(out, "plain", buf_slice(&text));
}

static enum err put_disposition(struct buf *out, const struct refusal *r)
{
    struct slice id = generated_message_id(r->header);
    struct slice to = r->recipient_ascii;
    TRY(buf_printf(out, "\r\n--" BOUNDARY "\r\nContent-Type: message/%s\r\n", notification_type(r)));
    if (utf8_is_ascii(to)) {
        TRY(buf_append_str(out, "\r\nFinal-Recipient: rfc822; "));
    } else {
        TRY(buf_append_str(out, "Content-Transfer-Encoding: 8bit\r\n\r\nFinal-Recipient: utf-8; "));
    }
    TRY(buf_printf(out, "%.*s\r\n", (int)to.n, (const char *)to.p));
    if (id.n > 0) {
        TRY(buf_printf(out, "Original-Message-ID: %.*s\r\n", (int)id.n, (const char *)id.p));
    }
    return buf_append_str(out, "Disposition: automatic-action/MDN-sent-automatically; deleted\r\n");
}

/* Only the header goes back, since untrusted content would leave in our name. */
static enum err put_returned_header(struct buf *out, const struct refusal *r)
{
    struct slice rest = r->header;
    struct slice name, value, line;
    SCOPED_BUF(fields, RETURNED_BYTES_MAX);
    while (msg_header_next(&rest, &name, &value, &line) && r->header.n - rest.n <= RETURNED_BYTES_MAX) {
        if (!slice_ieq_str(name, SIEVE_REDIRECTED_FIELD)) { /* That field may name a private target. */
            TRY(buf_append_slice(&fields, line));
        }
    }
    TRY(buf_append_str(out, "\r\n--" BOUNDARY "\r\n"));
    TRY(generated_put_body(out, "rfc822-headers", buf_slice(&fields)));
    return buf_append_str(out, "\r\n--" BOUNDARY "--\r\n");
}

static enum err find_daemon(struct refusal *r, struct arena *arena)
{
    const char *domain = mail_address_domain(r->facts->owner);
    if (!slice_ieq_str(slice_str(domain), mail_address_domain(r->recipient.address))) {
        domain = r->facts->hostname;
    }
    const char *address = arena_printf(arena, "MAILER-DAEMON@%s", domain);
    TRY_ALLOC(address);
    return sieve_given_address_parse(slice_str(address), arena, &r->author);
}

static enum err find_parties(struct refusal *r, struct arena *arena)
{
    TRY(sieve_given_address_parse(slice_str(r->facts->from), arena, &r->sender));
    enum err e = sieve_given_address_parse(slice_str(r->facts->to), arena, &r->recipient);
    if (e == ERR_INVAL && r->hides_owner) { /* The only recipient without a domain is "postmaster". */
        const char *address = arena_printf(arena, "postmaster@%s", r->facts->hostname);
        TRY_ALLOC(address);
        e = sieve_given_address_parse(slice_str(address), arena, &r->recipient);
    } else if (e == ERR_INVAL) {
        e = sieve_given_address_parse(slice_str(r->facts->owner), arena, &r->recipient);
    }
    TRY(e);
    r->author = r->recipient;
    if (r->hides_owner) {
        TRY(find_daemon(r, arena));
    }
    return generated_address_ascii(slice_str(r->recipient.address), arena, &r->recipient_ascii);
}

static enum err refusal_compose(struct refusal r, struct arena *arena, struct sieve_generated *out)
{
    SCOPED_BUF(text, GENERATED_BYTES_MAX);
    enum err e = find_parties(&r, arena);
    if (e == ERR_INVAL) {
        return ERR_NOTFOUND;
    }
    TRY(e);
    struct sieve_generated generated = {
        .kind = SIEVE_GENERATED_REFUSAL, .reverse_path = "", .author = r.author.address};
    TRY(put_refusal_header(&text, &r));
    TRY(put_refusal_text(&text, &r));
    TRY(put_disposition(&text, &r));
    TRY(put_returned_header(&text, &r));
    TRY(generated_keep(&text, arena, &generated));
    TRY(generated_send_to(r.sender.address, arena, &generated));
    *out = generated;
    return OK;
}

enum err sieve_notice_refusal(const struct sieve_facts *facts, const struct sieve_message *message,
                              const struct sieve_action *reject, struct arena *arena, struct sieve_generated *out)
{
    const struct refusal r = {
        .facts = facts, .header = message->header, .reason = reject->reason, .opening = "Your message to"};
    return refusal_compose(r, arena, out);
}

enum err sieve_notice_hidden_refusal(const struct sieve_facts *facts, const struct sieve_message *message,
                                     const struct sieve_action *reject, struct arena *arena,
                                     struct sieve_generated *out)
{
    const struct refusal r = {.facts = facts,
                              .header = message->header,
                              .reason = reject->reason,
                              .opening = "Your message to",
                              .hides_owner = true};
    TRY(refusal_compose(r, arena, out));
    out->hides_owner = true;
    return OK;
}

enum err sieve_notice_forward_refusal(const struct sieve_facts *facts, const struct sieve_message *message,
                                      const struct sieve_action *reject, struct arena *arena,
                                      struct sieve_generated *out)
{
    const struct refusal r = {.facts = facts,
                              .header = message->header,
                              .reason = reject->reason,
                              .opening = "A message that you forwarded to"};
    return refusal_compose(r, arena, out);
}
