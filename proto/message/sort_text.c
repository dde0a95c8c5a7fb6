#include "proto/message/sort_text.h"

#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "proto/message/message.h"
#include "proto/message/thread.h"
#include "proto/message/utf8.h"

/* Decoding and casemapping can make many bytes of one. */
#define SCRATCH_BYTES_MAX ((size_t)64 * MSG_SORT_VALUE_BYTES_MAX)
#define ID_BYTES_MAX 1000
#define ENVELOPE_SUBJECT_BYTES_WHOLE 1000 /* a record may have cut a longer one */

void msg_sort_scratch_init(struct msg_sort_scratch *s)
{
    buf_init(&s->decoded, SCRATCH_BYTES_MAX);
    buf_init(&s->mapped, SCRATCH_BYTES_MAX);
}

void msg_sort_scratch_fini(struct msg_sort_scratch *s)
{
    buf_fini(&s->decoded);
    buf_fini(&s->mapped);
}

/* --- header fields --- */

static struct slice *field_place(struct msg_sort_fields *f, struct slice name)
{
    enum msg_field id = msg_field_find(name);
    if (id == MSG_FIELD_SUBJECT) {
        return &f->subject;
    }
    if (id == MSG_FIELD_MESSAGE_ID) {
        return &f->message_id;
    }
    if (id == MSG_FIELD_REFERENCES) {
        return &f->references;
    }
    return id == MSG_FIELD_IN_REPLY_TO ? &f->in_reply_to : NULL;
}

/* Most lines are passed by their first letter, which takes half the time of msg_fields_read. */
struct msg_sort_fields msg_sort_fields_read(struct slice block)
{
    struct msg_sort_fields f = {.subject = {0}};
    while (block.n > 0) {
        struct slice name;
        struct slice value;
        struct slice line;
        uint8_t c = ascii_lower(block.p[0]);
        if (c != 's' && c != 'm' && c != 'r' && c != 'i' && c != '\r' && c != '\n') {
            block = slice_sub(block, slice_find(block, '\n') + 1, block.n);
            continue;
        }
        if (!msg_header_next(&block, &name, &value, &line)) {
            break;
        }
        struct slice *place = field_place(&f, name);
        if (place != NULL && place->p == NULL) {
            *place = value;
        }
    }
    return f;
}

/* --- texts --- */

/* Leaves a header value in s->mapped, decoded and casemapped. */
static enum err map_value(struct msg_sort_scratch *s, struct slice value)
{
    buf_reset(&s->mapped);
    if (value.n == 0) {
        return OK;
    }
    bool has_words = slice_find(value, '?') < value.n && memmem(value.p, value.n, "=?", 2) != NULL;
    if (!has_words && utf8_is_ascii(value)) {
        return msg_casemap(value, &s->mapped);
    }
    buf_reset(&s->decoded);
    TRY(msg_header_decode(value, &s->decoded));
    return msg_casemap(buf_slice(&s->decoded), &s->mapped);
}

/* Makes a space of each run of white space or NUL, in place. Other controls stay (NONWSP).
 *
 * RFC 5256 makes one space of a space and the fold behind it. Dovecot makes two if all white space before it was single
 * spaces, and so does this, so that lists keep their order when users come from there. */
static struct slice collapse_subject(struct buf *subject)
{
    if (subject->len == 0) {
        return slice_str("");
    }
    uint8_t *p = subject->base + subject->off;
    size_t n = 0;
    bool single_spaces = true;
    for (size_t i = 0; i < subject->len; i++) {
        uint8_t c = p[i];
        if (c > ' ' || (c != 0 && !msg_is_space(c))) {
            p[n++] = c;
            continue;
        }
        bool begins_run = n == 0 || p[n - 1] != ' ';
        if (begins_run || (single_spaces && (c == '\r' || c == '\n'))) {
            p[n++] = ' ';
        }
        single_spaces = single_spaces && begins_run && c == ' ';
    }
    return slice_make(p, n);
}

/* Casemapping comes first, so that a no-break space is a space and a full-width colon ends a "Re". */
enum err msg_sort_subject(struct msg_sort_scratch *s, struct slice value, struct slice *out, bool *out_reply)
{
    uint8_t bytes[MSG_SORT_VALUE_BYTES_MAX];
    value = slice_sub(msg_trim(value), 0, sizeof(bytes));
    if (slice_find(value, '\n') < value.n) { /* decoding drops line ends, but leaves a CR to mark the fold */
        for (size_t i = 0; i < value.n; i++) {
            bytes[i] = value.p[i] == '\n' ? '\r' : value.p[i];
        }
        value.p = bytes;
    }
    TRY(map_value(s, value));
    *out = msg_subject_base(collapse_subject(&s->mapped), out_reply);
    return OK;
}

/* --- ENVELOPE, as text_out.c writes it --- */

static bool lex_take(struct msg_lex *l, char c)
{
    if (l->p == l->end || *l->p != (uint8_t)c) {
        return false;
    }
    l->p++;
    return true;
}

/* Behind the opening quote. The text keeps its backslashes. */
static struct slice read_quoted(struct msg_lex *l)
{
    const uint8_t *from = l->p;
    const uint8_t *p = from;
    while (p < l->end && *p != '"') {
        p += *p == '\\' && p + 1 < l->end ? 2 : 1;
    }
    l->p = p;
    (void)lex_take(l, '"');
    return slice_make(from, (size_t)(p - from));
}

/* Behind the "{". */
static struct slice read_literal(struct msg_lex *l)
{
    size_t n = 0;
    for (; l->p < l->end && *l->p >= '0' && *l->p <= '9'; l->p++) {
        n = n * 10 + (size_t)(*l->p - '0');
    }
    l->p += size_min(sizeof("}\r\n") - 1, (size_t)(l->end - l->p));
    struct slice text = slice_make(l->p, size_min(n, (size_t)(l->end - l->p)));
    l->p += text.n;
    return text;
}

/* Passes a string, a list or NIL, and the space behind it. */
static void skip_item(struct msg_lex *l)
{
    int depth = 0;
    while (l->p < l->end) {
        uint8_t c = *l->p++;
        if (c == '"') {
            (void)read_quoted(l);
        } else if (c == '{') {
            (void)read_literal(l);
        } else if (c == ' ' && depth == 0) {
            return;
        } else {
            depth += (c == '(') - (c == ')');
        }
    }
}

static struct msg_lex envelope_at(struct slice envelope, enum msg_envelope_item item)
{
    struct msg_lex l = msg_lex_make(envelope);
    (void)lex_take(&l, '(');
    for (int i = 0; i < (int)item; i++) {
        skip_item(&l);
    }
    return l;
}

/* Adds the text of an nstring to out, and passes the space behind it. False for NIL. */
static bool read_nstring(struct msg_lex *l, struct msg_text *out)
{
    bool quoted = lex_take(l, '"');
    if (!quoted && !lex_take(l, '{')) {
        skip_item(l);
        return false;
    }
    struct slice text = quoted ? read_quoted(l) : read_literal(l);
    size_t n = out->n;
    for (size_t i = 0; i < text.n && n < out->cap; i++) {
        if (quoted && text.p[i] == '\\' && i + 1 < text.n) {
            i++;
        }
        out->b[n++] = text.p[i];
    }
    out->n = n;
    (void)lex_take(l, ' ');
    return true;
}

enum err msg_sort_envelope_subject(struct msg_sort_scratch *s, struct slice envelope, struct slice *out)
{
    uint8_t bytes[MSG_SORT_VALUE_BYTES_MAX];
    struct msg_text subject = {.b = bytes, .cap = sizeof(bytes)};
    struct msg_lex l = envelope_at(envelope, MSG_ENVELOPE_SUBJECT);
    const uint8_t *from = l.p;
    bool reply;
    (void)read_nstring(&l, &subject);
    if (l.p - from > ENVELOPE_SUBJECT_BYTES_WHOLE) {
        return ERR_NOTFOUND;
    }
    for (size_t i = 1; i < subject.n; i++) {
        if ((bytes[i - 1] == ' ') & (bytes[i] <= ' ')) {
            return ERR_NOTFOUND;
        }
    }
    return msg_sort_subject(s, msg_text_slice(&subject), out, &reply);
}

/* address = "(" addr-name SP addr-adl SP addr-mailbox SP addr-host ")". The result is at the name of the first one, or
 * empty. */
static struct msg_lex first_address(struct slice envelope, enum msg_envelope_item item)
{
    struct msg_lex l = envelope_at(envelope, item);
    for (int i = 0; i < 2; i++) {
        if (!lex_take(&l, '(')) {
            l.p = l.end;
        }
    }
    return l;
}

static struct slice mapped_text(const struct msg_sort_scratch *s)
{
    struct slice text = buf_slice(&s->mapped);
    return slice_sub(text, 0, slice_find(text, '\0'));
}

static enum err map_address(struct msg_sort_scratch *s, const struct msg_text *address, struct slice *out)
{
    buf_reset(&s->mapped);
    TRY(msg_casemap(msg_text_slice(address), &s->mapped));
    *out = mapped_text(s);
    return OK;
}

enum err msg_sort_mailbox(struct msg_sort_scratch *s, struct slice envelope, enum msg_envelope_item item,
                          struct slice *out)
{
    uint8_t bytes[MSG_SORT_VALUE_BYTES_MAX];
    struct msg_text text = {.b = bytes, .cap = sizeof(bytes)};
    struct msg_lex l = first_address(envelope, item);
    skip_item(&l);
    skip_item(&l);
    (void)read_nstring(&l, &text);
    return map_address(s, &text, out);
}

enum err msg_sort_display(struct msg_sort_scratch *s, struct slice envelope, enum msg_envelope_item item,
                          struct slice *out)
{
    uint8_t bytes[MSG_SORT_VALUE_BYTES_MAX];
    struct msg_text text = {.b = bytes, .cap = sizeof(bytes)};
    struct msg_lex l = first_address(envelope, item);
    (void)read_nstring(&l, &text);
    TRY(map_value(s, msg_text_slice(&text)));
    if (s->mapped.len > 0) {
        *out = mapped_text(s);
        return OK;
    }
    msg_text_clear(&text);
    skip_item(&l);
    (void)read_nstring(&l, &text);
    size_t mailbox_bytes = text.n;
    msg_text_add(&text, '@');
    if (!read_nstring(&l, &text)) {
        text.n = mailbox_bytes; /* a group has no host */
    }
    return map_address(s, &text, out);
}

/* --- message ids --- */

static bool id_is_plain(struct slice id)
{
    bool special = false;
    for (size_t i = 0; i < id.n; i++) {
        special |= id.p[i] <= '('; /* white space, quotes and comments begin with these */
    }
    return !special;
}

static struct slice id_normalize(struct slice id, struct msg_text *out)
{
    struct msg_lex l = msg_lex_make(id);
    for (msg_lex_skip_cfws(&l); l.p < l.end; msg_lex_skip_cfws(&l)) {
        if (*l.p == '"') {
            msg_lex_quoted(&l, out);
        } else {
            msg_text_add(out, *l.p++);
        }
    }
    return msg_text_slice(out);
}

uint64_t msg_sort_id_next(struct slice *io_value)
{
    uint8_t bytes[ID_BYTES_MAX];
    while (io_value->n > 0) {
        struct msg_text normal = {.b = bytes, .cap = sizeof(bytes)};
        struct slice rest = slice_sub(*io_value, slice_find(*io_value, '<') + 1, io_value->n);
        size_t end = slice_find(rest, '>');
        struct slice id = slice_sub(rest, 0, end);
        *io_value = slice_sub(rest, end + 1, rest.n);
        if (!id_is_plain(id)) {
            id = id_normalize(id, &normal);
        }
        if (end < rest.n && slice_find(id, '@') < id.n) {
            return u64_max(hash_stable(id.p, id.n), 1);
        }
    }
    return 0;
}

/* Keeps the first id and the `last` last ones. */
static size_t drop_middle(uint64_t *ids, size_t n, size_t last)
{
    memmove(ids + 1, ids + n - last, last * sizeof(*ids));
    return 1 + last;
}

size_t msg_sort_references(struct slice references, struct slice in_reply_to, uint64_t out[MSG_SORT_REFERENCES_MAX])
{
    size_t n = 0;
    for (uint64_t id = msg_sort_id_next(&references); id != 0; id = msg_sort_id_next(&references)) {
        if (n == MSG_SORT_REFERENCES_MAX) {
            n = drop_middle(out, n, MSG_SORT_REFERENCES_MAX / 2);
        }
        out[n++] = id;
    }
    if (n > 0) {
        return n;
    }
    out[0] = msg_sort_id_next(&in_reply_to);
    return out[0] != 0;
}
