#include "frontend/sieve/mail/mail.h"

#include "frontend/sieve/mail/mail_internal.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/charset.h"
#include "proto/message/delivery_fields.h"
#include "proto/message/lex.h"
#include "proto/message/utf8.h"

/* For each byte of a value. */
#define PLAIN_STEPS 2
#define DECODE_STEPS 15
#define ADDRESS_STEPS 20
/* For each encoded word, and for each field of a header that is joined. */
#define WORD_STEPS 1000
#define COPY_FIELD_STEPS 10

enum err sieve_mail_new(const struct sieve_message *message, struct arena *arena, struct sieve_budget *budget,
                        struct sieve_mail **out)
{
    struct sieve_mail *mail = arena_alloc(arena, sizeof(*mail));
    TRY_ALLOC(mail);
    *mail = (struct sieve_mail){
        .message = message,
        .arena = arena,
        .budget = budget,
        .steps_to_grant = SIEVE_MAIL_STEPS_PER_BODY_BYTE * message->body_bytes,
        .fields = {.arena = arena, .budget = budget},
        .header_bytes = message->header.n,
        .header = message->header,
    };
    arena_init(&mail->part_headers, SIEVE_ARENA_BYTES);
    arena_init(&mail->part_bodies, SIEVE_ARENA_BYTES);
    buf_init(&mail->scratch, SIEVE_PIECE_BYTES);
    *out = mail;
    return OK;
}

void sieve_mail_free(struct sieve_mail **mail)
{
    if (*mail == NULL) {
        return;
    }
    arena_fini(&(*mail)->part_headers);
    arena_fini(&(*mail)->part_bodies);
    buf_fini(&(*mail)->scratch);
    *mail = NULL;
}

/* --- fields --- */

static enum err own_fields_read(struct sieve_mail *mail)
{
    if (mail->fields.buckets != NULL) {
        return OK;
    }
    TRY(sieve_fields_read(&mail->fields, mail->message->header));
    return sieve_fields_add_detached(&mail->fields, mail->message->delivery_fields);
}

enum err sieve_mail_field(struct sieve_mail *mail, uint32_t part, struct slice name, struct sieve_field **out)
{
    struct sieve_fields *fields = &mail->fields;
    if (part == SIEVE_PART_TOP) {
        TRY(own_fields_read(mail));
    } else {
        TRY(sieve_mail_part_fields(mail, part, &fields));
    }
    return sieve_fields_find(fields, name, out);
}

struct sieve_field *sieve_field_next(const struct sieve_field *field)
{
    return field->next;
}

struct slice sieve_field_name(const struct sieve_field *field)
{
    return slice_make(field->line, field->name_bytes);
}

struct slice sieve_field_raw(const struct sieve_field *field)
{
    return slice_make(field->line + field->value_off, field->value_bytes);
}

static struct arena *arena_of_field(struct sieve_mail *mail, const struct sieve_field *field)
{
    if (field->in_part) {
        return &mail->part_headers;
    }
    return mail->arena;
}

static enum err field_forms_make(struct sieve_mail *mail, struct sieve_field *field)
{
    if (field->forms == NULL) {
        field->forms = arena_zalloc(arena_of_field(mail, field), sizeof(*field->forms));
    }
    TRY_ALLOC(field->forms);
    return OK;
}

/* The position of the next "=?", or the end. */
static size_t encoded_word_find(struct slice raw, size_t from)
{
    for (size_t i = from; i + 1 < raw.n; i++) {
        if (raw.p[i] == '=' && raw.p[i + 1] == '?') {
            return i;
        }
    }
    return raw.n;
}

/* Each change of the charset opens a converter. The words are paid for. */
static enum err converters_count(struct sieve_mail *mail, struct slice raw, uint64_t *io_n)
{
    struct slice last = {NULL, 0};
    for (size_t at = encoded_word_find(raw, 0); at < raw.n; at = encoded_word_find(raw, at + 2)) {
        struct slice charset = slice_sub(raw, at + 2, raw.n);
        charset.n = slice_find(charset, '?');
        TRY(sieve_budget_spend(mail->budget, WORD_STEPS));
        *io_n += !slice_ieq(charset, last) && msg_charset_needs_iconv(charset);
        last = charset;
    }
    return OK;
}

/* Mailers and lists fold with a tab where the author has written a space. As in Dovecot, it is that space again. */
static enum err value_unfold(struct slice raw, struct buf *out)
{
    while (raw.n > 0) {
        struct slice line = piece_cut(&raw, '\n');
        if (line.n > 0 && line.p[line.n - 1] == '\r') {
            line.n--;
        }
        TRY(buf_append_slice(out, line));
        if (slice_istarts_with(raw, "\t")) {
            TRY(buf_append_u8(out, ' '));
            raw = slice_sub(raw, 1, raw.n);
        }
    }
    return OK;
}

enum err sieve_mail_words_decode(struct sieve_mail *mail, struct slice raw, struct buf *out)
{
    SCOPED_BUF(line, SIEVE_MAIL_NO_LIMIT);
    uint64_t n_converters = 0;
    TRY(sieve_budget_spend(mail->budget, DECODE_STEPS * raw.n));
    TRY(converters_count(mail, raw, &n_converters));
    TRY(value_unfold(raw, &line));
    if (mail->n_converters + n_converters > SIEVE_MAIL_CONVERTERS_MAX) {
        struct msg_charset utf8;
        msg_charset_open_utf8(&utf8);
        TRY(msg_charset_feed(&utf8, buf_slice(&line), out));
        return msg_charset_finish(&utf8, out);
    }
    mail->n_converters += n_converters;
    TRY(sieve_budget_spend(mail->budget, SIEVE_CONVERTER_STEPS * n_converters));
    return msg_header_decode(buf_slice(&line), out);
}

static enum err field_text_make(struct sieve_mail *mail, struct sieve_field *field)
{
    struct slice raw = sieve_field_raw(field);
    TRY(sieve_budget_spend(mail->budget, PLAIN_STEPS * raw.n));
    if (utf8_is_ascii(raw) && slice_find(raw, '\n') == raw.n && encoded_word_find(raw, 0) == raw.n) {
        field->forms->text = raw;
        return OK;
    }
    SCOPED_BUF(text, SIEVE_MAIL_NO_LIMIT);
    TRY(sieve_mail_words_decode(mail, raw, &text));
    return sieve_mail_keep(arena_of_field(mail, field), msg_trim(buf_slice(&text)), &field->forms->text);
}

enum err sieve_field_text(struct sieve_mail *mail, struct sieve_field *field, struct slice *out)
{
    TRY(field_forms_make(mail, field));
    if (field->forms->text.p == NULL) {
        TRY(field_text_make(mail, field));
    }
    *out = field->forms->text;
    return OK;
}

enum err sieve_field_addresses(struct sieve_mail *mail, struct sieve_field *field, struct sieve_mail_addresses *out)
{
    TRY(field_forms_make(mail, field));
    if (field->forms->addresses.p == NULL) {
        SCOPED_BUF(packed, SIEVE_MAIL_NO_LIMIT);
        TRY(sieve_budget_spend(mail->budget, (uint64_t)ADDRESS_STEPS * field->value_bytes));
        TRY(sieve_mail_addresses_pack(sieve_field_raw(field), &packed));
        TRY(sieve_mail_keep(arena_of_field(mail, field), buf_slice(&packed), &field->forms->addresses));
    }
    out->rest = field->forms->addresses;
    return OK;
}

/* --- the header as it is now --- */

static enum err header_join(struct sieve_mail *mail, struct buf *out)
{
    for (const struct sieve_field *field = mail->fields.top; field != NULL; field = field->below) {
        TRY(sieve_budget_spend(mail->budget, COPY_FIELD_STEPS + field->line_bytes / 8));
        if (!field->deleted) {
            TRY(buf_append(out, field->line, field->line_bytes));
        }
    }
    return OK;
}

/* Fields that were given out before are given out at the same place, so that the caller stores them once. */
static enum err header_version_choose(struct sieve_mail *mail, struct slice header)
{
    if (slice_eq(header, mail->message->header)) {
        mail->header = mail->message->header;
        return OK;
    }
    for (const struct sieve_mail_version *v = mail->versions; v != NULL; v = v->older) {
        TRY(sieve_budget_spend(mail->budget, COPY_FIELD_STEPS + header.n / 8));
        if (slice_eq(header, v->header)) {
            mail->header = v->header;
            return OK;
        }
    }
    struct sieve_mail_version *version = arena_alloc(mail->arena, sizeof(*version));
    TRY_ALLOC(version);
    TRY(sieve_mail_keep(mail->arena, header, &version->header));
    version->older = mail->versions;
    mail->versions = version;
    mail->header = version->header;
    return OK;
}

enum err sieve_mail_header(struct sieve_mail *mail, struct slice *out)
{
    if (mail->header_is_stale) {
        SCOPED_BUF(joined, SIEVE_MAIL_NO_LIMIT);
        TRY(header_join(mail, &joined));
        TRY(header_version_choose(mail, buf_slice(&joined)));
        mail->header_is_stale = false;
    }
    *out = mail->header;
    return OK;
}

size_t sieve_mail_header_bytes(const struct sieve_mail *mail)
{
    return mail->header_bytes;
}

uint64_t sieve_mail_bytes(const struct sieve_mail *mail)
{
    if (!mail->message->has_body) {
        return mail->header_bytes;
    }
    return mail->header_bytes + strlen("\r\n") + mail->message->body_bytes;
}

/* --- changes --- */

/* A first line that begins with white space stays first too: it would continue a field that is put above it. */
static bool stays_first(const struct sieve_field *field)
{
    return slice_ieq_str(sieve_field_name(field), "Return-Path") || msg_is_space(field->line[0]);
}

/* A stored copy's delivery fields stay directly below its Return-Path, where a redirect finds and omits them. */
static struct sieve_field *skip_delivery_fields(const struct sieve_mail *mail, struct sieve_field *top)
{
    static const char *const names[] = {"X-Original-To", "Delivered-To"};
    const struct slice stored = mail->message->header;
    if (delivery_fields_scan(slice_sub(stored, top->line_bytes, top->line_bytes + DELIVERY_FIELDS_BYTES_MAX + 1)) ==
        0) {
        return top;
    }
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (top->below != NULL && slice_ieq_str(sieve_field_name(top->below), names[i])) {
            top = top->below;
        }
    }
    return top;
}

enum err sieve_mail_prepend(struct sieve_mail *mail, struct slice field)
{
    TRY(own_fields_read(mail));
    TRY(sieve_mail_keep(mail->arena, field, &field));
    struct sieve_field *above = mail->fields.top;
    if (above != NULL) {
        above = stays_first(above) ? skip_delivery_fields(mail, above) : NULL;
    }
    TRY(sieve_fields_insert(&mail->fields, above, field));
    mail->header_bytes += field.n;
    mail->header_is_stale = true;
    return OK;
}

enum err sieve_mail_append(struct sieve_mail *mail, struct slice field)
{
    TRY(own_fields_read(mail));
    TRY(sieve_mail_keep(mail->arena, field, &field));
    TRY(sieve_fields_append(&mail->fields, field));
    mail->header_bytes += field.n;
    mail->header_is_stale = true;
    return OK;
}

enum err sieve_mail_delete(struct sieve_mail *mail, struct sieve_field *field)
{
    if (field->detached) {
        return OK;
    }
    TRY(sieve_fields_remove(&mail->fields, field));
    mail->header_bytes -= field->line_bytes;
    mail->header_is_stale = true;
    return OK;
}
