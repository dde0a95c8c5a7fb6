#include "frontend/smtp/syntax/smtp_repair.h"

#include "frontend/verify/dkim/dkim_coverage.h"
#include "proto/base/scope.h"
#include "proto/message/author.h"
#include "proto/message/lex.h"
#include "proto/message/message.h"
#include "proto/message/word.h"

/* smtp_head.c handles Message-ID and Bcc. */
static const char *const single_names[] = {"Date",
                                           "From",
                                           "Sender",
                                           "Reply-To",
                                           "To",
                                           "Cc",
                                           "Subject",
                                           "In-Reply-To",
                                           "References",
                                           "MIME-Version",
                                           "Content-Type",
                                           "Content-Transfer-Encoding",
                                           "Content-Disposition",
                                           "Content-ID",
                                           "Content-Description",
                                           "Content-Language"};
#define N_SINGLES (sizeof(single_names) / sizeof(single_names[0]))

struct header_field {
    struct slice name, value, line;
};

/* What is known about the fields of one name. */
struct single {
    size_t count;
    bool repairs;
    bool written;
    struct slice written_value;
};

/* A line that is no field ends the header, as it does in smtp_head.c. */
static bool field_next(struct slice *io_rest, struct header_field *out)
{
    struct slice rest = *io_rest;
    if (!msg_header_next(&rest, &out->name, &out->value, &out->line) || out->name.n == 0) {
        return false;
    }
    out->value = slice_trim(out->value);
    *io_rest = rest;
    return true;
}

static struct single *single_find(struct single all[N_SINGLES], struct slice name)
{
    for (size_t i = 0; i < N_SINGLES; i++) {
        if (slice_ieq_str(name, single_names[i])) {
            return &all[i];
        }
    }
    return NULL;
}

static bool is_empty_date(const struct header_field *f)
{
    return f->value.n == 0 && slice_ieq_str(f->name, "Date");
}

static struct slice skip_spaces_and_quotes(struct slice text)
{
    while (text.n > 0 && (msg_is_space(text.p[0]) || text.p[0] == '"')) {
        text = slice_sub(text, 1, text.n);
    }
    return text;
}

/* A script and its mail library often both write a MIME field, and differ in case, white space and quotes. */
static bool has_value(const struct header_field *f, struct slice other)
{
    if (!slice_istarts_with(f->name, "Content-")) {
        return slice_eq(f->value, other);
    }
    struct slice own = skip_spaces_and_quotes(f->value);
    other = skip_spaces_and_quotes(other);
    while (own.n > 0 && other.n > 0 && ascii_lower(own.p[0]) == ascii_lower(other.p[0])) {
        own = skip_spaces_and_quotes(slice_sub(own, 1, own.n));
        other = skip_spaces_and_quotes(slice_sub(other, 1, other.n));
    }
    return own.n + other.n == 0;
}

static void find_faults(struct slice text, struct single all[N_SINGLES])
{
    struct header_field f;
    for (struct slice rest = text; field_next(&rest, &f);) {
        struct single *s = single_find(all, f.name);
        if (s != NULL) {
            s->count++;
            s->repairs = s->count > 1 || is_empty_date(&f);
        }
    }
    for (size_t i = 0; i < N_SINGLES; i++) {
        all[i].repairs = all[i].repairs && !dkim_header_covers(text, slice_str(single_names[i]));
    }
}

/* Writes one field with the addresses of `first` and of the fields of the same name in `rest`. */
static enum err write_merged(const struct header_field *first, struct slice rest, struct buf *out)
{
    struct header_field f;
    struct slice last = first->value;
    TRY(buf_append_slice(out, first->name));
    TRY(buf_append_str(out, ": "));
    TRY(buf_append_slice(out, last));
    while (field_next(&rest, &f)) {
        if (!slice_ieq(f.name, first->name) || f.value.n == 0 || slice_eq(f.value, first->value)) {
            continue;
        }
        if (last.n > 0) {
            TRY(buf_append_str(out, last.p[last.n - 1] == ',' ? "\r\n " : ",\r\n "));
        }
        last = f.value;
        TRY(buf_append_slice(out, last));
    }
    return buf_append_str(out, "\r\n");
}

static enum err write_repaired(struct single *s, const struct header_field *f, struct slice rest, struct buf *out)
{
    const bool merges = slice_ieq_str(f->name, "To") || slice_ieq_str(f->name, "Cc");
    if (is_empty_date(f) || (s->written && (merges || has_value(f, s->written_value)))) {
        return OK;
    }
    s->written = true;
    s->written_value = f->value;
    if (merges) {
        return write_merged(f, rest, out);
    }
    return buf_append_slice(out, f->line);
}

/* --- From --- */

/* Text with an "@" that is no address could be meant to pass for one. */
static bool is_only_name(struct slice value)
{
    char address[MSG_AUTHOR_BYTES];
    SCOPED_BUF(text, 4 * SMTP_REPAIR_BYTES_MAX);
    return msg_header_decode(value, &text) == OK && !mail_address_has_at(buf_slice(&text)) &&
           msg_author_next(&value, address) == ERR_NOTFOUND;
}

/* Returns whether all From fields are only names. Any other field stays, and is checked as it came. */
static bool needs_author(struct slice text)
{
    struct header_field f;
    for (struct slice rest = text; field_next(&rest, &f);) {
        if (slice_ieq_str(f.name, "From") && !is_only_name(f.value)) {
            return false;
        }
    }
    return !dkim_header_covers(text, slice_str("From"));
}

static bool has_letters(struct slice text)
{
    for (size_t i = 0; i < text.n; i++) {
        if (!msg_is_space(text.p[i]) && strchr("\"<>(),:;", text.p[i]) == NULL) {
            return true;
        }
    }
    return false;
}

/* Returns the length of the encoded words at the front. They must not be quoted (RFC 2047, 5). */
static size_t encoded_name_bytes(struct slice text)
{
    size_t bytes = 0;
    struct msg_word word;
    struct slice rest = text;
    while (msg_word_read(rest, &word) && mail_local_scan(slice_sub(rest, 0, word.bytes)) == word.bytes) {
        bytes = (size_t)(rest.p - text.p) + word.bytes;
        rest = slice_trim(slice_sub(rest, word.bytes, rest.n));
    }
    return bytes;
}

static enum err write_quoted_name(struct slice text, struct buf *out)
{
    TRY(buf_append_str(out, " \""));
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] == '\\' && i + 1 < text.n && text.p[i + 1] >= ' ') {
            TRY(buf_append(out, text.p + i, 2));
            i++;
        } else if (strchr("\"\\\r\n", text.p[i]) == NULL) {
            TRY(buf_append_u8(out, text.p[i]));
        }
    }
    return buf_append_u8(out, '"');
}

/* Writes a From field with the author's address, and with the field's old value as the display name. */
static enum err write_author(struct slice name, const char *author, struct buf *out)
{
    const struct mail_address parts = mail_address_split_str(author);
    const struct slice encoded = slice_sub(name, 0, encoded_name_bytes(name));
    const struct slice rest = slice_trim(slice_sub(name, encoded.n, name.n));
    TRY(buf_append_str(out, encoded.n > 0 ? "From: " : "From:"));
    TRY(buf_append_slice(out, encoded));
    if (has_letters(rest)) {
        TRY(write_quoted_name(rest, out));
    }
    TRY(buf_append_str(out, " <"));
    TRY(mail_address_write(parts.local, parts.domain, MAIL_QUOTE_RFC, out));
    return buf_append_str(out, ">\r\n");
}

/* --- the header --- */

/* Returns the length of a leading byte order mark and mbox line. smtp_head.c handles them. */
static size_t file_prefix_bytes(struct slice text)
{
    const size_t mark = slice_istarts_with(text, "\xef\xbb\xbf") ? 3 : 0;
    const struct slice rest = slice_sub(text, mark, text.n);
    if (rest.n > 5 && slice_eq_str(slice_sub(rest, 0, 5), "From ") && rest.p[5] > ' ' && rest.p[5] != ':') {
        return mark + slice_find(rest, '\n') + 1;
    }
    return mark;
}

enum err smtp_repair_header(struct slice text, const char *author, struct buf *out)
{
    struct single all[N_SINGLES] = {{0}};
    struct header_field f;
    const size_t prefix_bytes = file_prefix_bytes(text);
    TRY(buf_append_slice(out, slice_sub(text, 0, prefix_bytes)));
    text = slice_sub(text, prefix_bytes, text.n);
    const bool replaces_from = author != NULL && needs_author(text);
    find_faults(text, all);
    while (field_next(&text, &f)) {
        struct single *s = single_find(all, f.name);
        if (s == NULL || !replaces_from || !slice_ieq_str(f.name, "From")) {
            TRY(s != NULL && s->repairs ? write_repaired(s, &f, text, out) : buf_append_slice(out, f.line));
        } else if (!s->written) {
            s->written = true;
            TRY(write_author(f.value, author, out));
        }
    }
    return buf_append_slice(out, text);
}
