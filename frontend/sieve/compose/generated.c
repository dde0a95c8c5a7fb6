#include "frontend/sieve/compose/generated.h"

#include <inttypes.h>

#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/message/compose.h"
#include "proto/message/cut.h"
#include "proto/message/mail_address.h"
#include "proto/message/message.h"
#include "proto/message/utf8.h"

#define LINE_BYTES_MAX (4 * GENERATED_LINE_CHARACTERS_MAX)
#define ENCODED_BYTES_MAX (16 * LINE_BYTES_MAX) /* so much of a field's value has more than a line of text */
#define DECODED_BYTES_MAX (8 * ENCODED_BYTES_MAX)
#define DOMAIN_ARENA_BYTES 16384
#define MESSAGE_ID_BYTES_MAX 900
#define REFERENCES_MAX 20

/* --- the original message --- */

struct slice generated_field_find(struct slice header, const char *name)
{
    struct slice found, value, line;
    while (msg_header_next(&header, &found, &value, &line)) {
        if (slice_ieq_str(found, name)) {
            return slice_trim(value);
        }
    }
    return slice_str("");
}

enum err generated_put_decoded(struct buf *out, struct slice value)
{
    SCOPED_BUF(decoded, DECODED_BYTES_MAX);
    TRY(msg_header_decode(msg_cut_header(value, ENCODED_BYTES_MAX), &decoded));
    return msg_compose_line(out, buf_slice(&decoded), GENERATED_LINE_CHARACTERS_MAX);
}

enum err generated_put_summary(struct buf *out, struct slice header)
{
    static const char *const names[] = {"From", "Subject", "Date"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        struct slice value = generated_field_find(header, names[i]);
        if (value.n > 0) {
            TRY(buf_printf(out, "    %s: ", names[i]));
            TRY(generated_put_decoded(out, value));
            TRY(buf_append_str(out, "\r\n"));
        }
    }
    return OK;
}

/* --- addresses --- */

enum err generated_address_ascii(struct slice address, struct arena *arena, struct slice *out)
{
    char *ascii;
    *out = address;
    if (utf8_is_ascii(mail_address_split(address).domain)) {
        return OK;
    }
    enum err e = mail_address_to_ascii(arena, address, &ascii);
    if (e == ERR_INVAL) {
        return OK;
    }
    TRY(e);
    *out = slice_str(ascii);
    return OK;
}

/* Scripts and messages both have names that are encoded already. */
static enum err put_mailbox(struct buf *out, const struct sieve_given_address *mailbox)
{
    SCOPED_ARENA(arena, DOMAIN_ARENA_BYTES);
    SCOPED_BUF(word, LINE_BYTES_MAX);
    struct slice address;
    TRY(generated_put_decoded(&word, mailbox->name));
    TRY(msg_compose_phrase(out, buf_slice(&word)));
    TRY(generated_address_ascii(slice_str(mailbox->address), &arena, &address));
    buf_reset(&word);
    TRY(buf_printf(&word, "<%.*s>", (int)address.n, (const char *)address.p));
    return msg_compose_word(out, buf_slice(&word));
}

enum err generated_put_addresses(struct buf *out, const char *name, const struct sieve_given_address *list, size_t n)
{
    if (n == 0) {
        return OK;
    }
    TRY(buf_printf(out, "%s:", name));
    TRY(put_mailbox(out, &list[0]));
    for (size_t i = 1; i < n; i++) {
        TRY(buf_append_u8(out, ','));
        TRY(put_mailbox(out, &list[i]));
    }
    return buf_append_str(out, "\r\n");
}

/* --- other fields --- */

enum err generated_put_field(struct buf *out, const char *name, struct slice text)
{
    SCOPED_BUF(line, LINE_BYTES_MAX);
    TRY(msg_compose_line(&line, text, GENERATED_LINE_CHARACTERS_MAX));
    TRY(buf_printf(out, "%s:", name));
    TRY(msg_compose_text(out, buf_slice(&line)));
    return buf_append_str(out, "\r\n");
}

/* The recipients of one message may share `unique`, so the id has a hash of the owner too. */
static enum err put_generated_id(struct buf *out, const struct generated_head *head)
{
    SCOPED_ARENA(arena, DOMAIN_ARENA_BYTES);
    const struct sieve_facts *facts = head->facts;
    struct slice author;
    TRY(generated_address_ascii(slice_str(head->from.address), &arena, &author));
    struct slice domain = mail_address_split(author).domain;
    return buf_printf(out, "Message-ID: <%s.%s%" PRIu32 ".%" PRIx64 "@%.*s>\r\n", facts->unique, head->kind,
                      head->number, hash_stable(facts->owner, strlen(facts->owner)), (int)domain.n,
                      (const char *)domain.p);
}

enum err generated_put_head(struct buf *out, const struct generated_head *head)
{
    char date[40];
    msg_date_format(head->facts->now_s, date);
    TRY(generated_put_addresses(out, "From", &head->from, 1));
    TRY(generated_put_field(out, "Subject", head->subject));
    TRY(put_generated_id(out, head));
    return buf_printf(out, "Date: %s\r\nAuto-Submitted: %s\r\nX-Auto-Response-Suppress: All\r\nMIME-Version: 1.0\r\n",
                      date, head->submitted);
}

/* --- the thread (RFC 5322, 3.6.4) --- */

static bool is_id_character(uint8_t c)
{
    return c > ' ' && c < 0x7f && c != '<' && c != '>';
}

/* The next id with its brackets; empty at the end. Ids that cannot be written as they are get passed over. */
static struct slice take_message_id(struct slice *io_value)
{
    while (io_value->n > 0) {
        struct slice rest = slice_sub(*io_value, slice_find(*io_value, '<'), io_value->n);
        size_t n = 1;
        while (n < rest.n && is_id_character(rest.p[n])) {
            n++;
        }
        *io_value = slice_sub(rest, n, rest.n);
        if (n > 1 && n < rest.n && n < MESSAGE_ID_BYTES_MAX && rest.p[n] == '>') {
            return slice_sub(rest, 0, n + 1);
        }
    }
    return slice_str("");
}

/* Of a long thread the first id and the last ones stay. */
static enum err put_ancestors(struct buf *out, struct slice value)
{
    size_t n = 0;
    for (struct slice rest = value; take_message_id(&rest).n > 0;) {
        n++;
    }
    for (size_t i = 0; i < n; i++) {
        struct slice id = take_message_id(&value);
        if (i == 0 || n - i < REFERENCES_MAX) {
            TRY(msg_compose_word(out, id));
        }
    }
    return OK;
}

struct slice generated_message_id(struct slice header)
{
    struct slice value = generated_field_find(header, "Message-ID");
    return take_message_id(&value);
}

enum err generated_put_thread(struct buf *out, struct slice header)
{
    struct slice id = generated_message_id(header);
    struct slice ancestors = generated_field_find(header, "References");
    if (id.n == 0) {
        return OK;
    }
    if (ancestors.n == 0) {
        struct slice value = generated_field_find(header, "In-Reply-To");
        ancestors = take_message_id(&value);
    }
    TRY(buf_printf(out, "In-Reply-To: %.*s\r\nReferences:", (int)id.n, (const char *)id.p));
    TRY(put_ancestors(out, ancestors));
    TRY(msg_compose_word(out, id));
    return buf_append_str(out, "\r\n");
}

/* --- the body --- */

enum err generated_put_body(struct buf *out, const char *subtype, struct slice text)
{
    TRY(buf_printf(out, "Content-Type: text/%s; charset=utf-8\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n",
                   subtype));
    return msg_compose_quoted_printable(out, text);
}

enum err generated_keep(const struct buf *written, struct arena *arena, struct sieve_generated *io_generated)
{
    const void *copy = arena_dup(arena, buf_slice(written).p, written->len);
    TRY_ALLOC(copy);
    io_generated->text = slice_make(copy, written->len);
    return OK;
}

enum err generated_send_to(const char *address, struct arena *arena, struct sieve_generated *io_generated)
{
    io_generated->to = arena_dup(arena, &address, sizeof(address));
    TRY_ALLOC(io_generated->to);
    io_generated->n_to = 1;
    return OK;
}
