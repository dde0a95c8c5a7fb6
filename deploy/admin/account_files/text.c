#include "deploy/admin/account_files/reader.h"
#include "proto/base/bom.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/charset.h"
#include "proto/message/utf8.h"

static bool begins(struct slice text, const char *prefix)
{
    return slice_eq_str(slice_sub(text, 0, strlen(prefix)), prefix);
}

/* --- encodings --- */

/* Of the byte at this offset, whatever ends the lines. */
static uint32_t line_at(struct slice text, size_t offset)
{
    uint32_t line = 1;
    for (size_t i = 0; i < offset; i++) {
        line += text.p[i] == '\n' || (text.p[i] == '\r' && text.p[i + 1] != '\n');
    }
    return line;
}

static enum err binary_refuse(struct import_set *s, struct slice file)
{
    if (begins(file, "PK\x03\x04") || begins(file, "\xd0\xcf\x11\xe0")) {
        return import_bad(s, 0, "%p", NESTED(IMPORT_WORKBOOK));
    }
    if (begins(file, "\x1f\x8b") || begins(file, "\x28\xb5\x2f\xfd")) {
        return import_bad(s, 0, CODED("import.compressed", "the file is compressed: unpack it first"));
    }
    return OK;
}

/* By the byte order mark, or by the zeros of its first ASCII characters. NULL: it is not UTF-16. */
static const char *utf16_name(struct slice file)
{
    if (begins(file, "\xff\xfe") || (file.n >= 4 && file.p[0] != 0 && file.p[1] == 0 && file.p[3] == 0)) {
        return "utf-16le";
    }
    if (begins(file, "\xfe\xff") || (file.n >= 4 && file.p[0] == 0 && file.p[1] != 0 && file.p[2] == 0)) {
        return "utf-16be";
    }
    return NULL;
}

static enum err charset_convert(struct import_set *s, const char *name, struct buf *io_file)
{
    struct msg_charset opened;
    enum err e = msg_charset_open(&opened, slice_str(name));
    if (e == ERR_CHARSET) {
        return import_bad(s, 0, CODED("import.unknown_encoding encoding", "the encoding %s is not known"),
                          import_shown(s, slice_str(name)));
    }
    TRY(e);
    SCOPED(msg_charset_close) struct msg_charset charset = opened;
    SCOPED_BUF(text, 3 * IMPORT_FILE_BYTES_MAX);
    TRY(msg_charset_feed(&charset, buf_slice(io_file), &text));
    TRY(msg_charset_finish(&charset, &text));
    struct buf file = *io_file;
    *io_file = text;
    text = file;
    struct slice made = buf_slice(io_file);
    if (made.n == 0) {
        return OK;
    }
    const uint8_t *lost = memmem(made.p, made.n, UTF8_REPLACEMENT, UTF8_REPLACEMENT_BYTES);
    if (lost != NULL) {
        return import_bad(s, line_at(made, (size_t)(lost - made.p)),
                          CODED("import.wrong_encoding encoding",
                                "the text is not valid %s; specify the file's encoding with --encoding"),
                          name);
    }
    return OK;
}

static bool has_utf8_letters(struct slice file)
{
    for (size_t i = 0; i < file.n; i++) {
        if (file.p[i] >= 0xc2 && utf8_character_bytes(slice_sub(file, i, file.n)) > 1) {
            return true;
        }
    }
    return false;
}

static bool is_small_letter(uint8_t c)
{
    return c >= 'a' && c <= 'z';
}

static bool is_small_consonant(uint8_t c)
{
    return is_small_letter(c) && strchr("aeiou", c) == NULL;
}

/* Whether the byte is an accented letter in Mac Roman, and stands where its meaning in Windows-1252 makes no sense.
 * The byte of "ö" is "š" there, which is rare only between consonants. */
static bool is_mac_letter(uint8_t before, uint8_t c, uint8_t after)
{
    if (c == 0x9a) {
        return is_small_consonant(ascii_lower(before)) && is_small_consonant(after);
    }
    return c >= 0x80 && strchr("\x87\x88\x89\x8a\x8c\x8d\x8e\x8f\x90\x9f\xa7", c) != NULL &&
           (is_small_letter(before) || (is_small_letter(ascii_lower(before)) && is_small_letter(after)));
}

/* Excel on a Mac saves CSV in this encoding. The console makes the same guess. */
static bool is_mac_roman(struct slice file)
{
    size_t mac = 0;
    size_t windows = 0;
    for (size_t i = 1; i + 1 < file.n; i++) {
        mac += is_mac_letter(file.p[i - 1], file.p[i], file.p[i + 1]);
        windows += file.p[i] >= 0xdf && file.p[i] <= 0xfc;
    }
    return mac > windows;
}

static enum err encoding_convert(struct import_set *s, struct buf *io_file)
{
    enum utf8_stop stop;
    struct slice file = buf_slice(io_file);
    if (s->options.encoding != NULL) {
        return charset_convert(s, s->options.encoding, io_file);
    }
    if (utf16_name(file) != NULL) {
        return charset_convert(s, utf16_name(file), io_file);
    }
    size_t valid = utf8_valid_bytes(file, &stop);
    if (stop == UTF8_END) {
        return OK;
    }
    if (has_utf8_letters(file)) {
        return import_bad(s, line_at(file, valid),
                          CODED("import.mixed_encoding",
                                "this line is not UTF-8, although other parts of the file are; save the file again, or "
                                "specify its encoding with --encoding"));
    }
    if (s->options.staff && is_mac_roman(file)) {
        TRY(import_note(
            s, line_at(file, valid),
            CODED("import.mac_roman",
                  "the file is not UTF-8 and is read as Mac Roman; use --encoding to specify another encoding")));
        return charset_convert(s, "macintosh", io_file);
    }
    TRY(import_note(
        s, line_at(file, valid),
        CODED("import.windows_1252",
              "the file is not UTF-8 and is read as Windows-1252; use --encoding to specify another encoding")));
    return charset_convert(s, "windows-1252", io_file);
}

/* CRLF, CR CR LF and CR become LF. Byte order marks go, also those of files that were joined, and DOS's end mark. */
static void line_ends_convert(struct buf *io_file)
{
    struct slice rest = buf_slice(io_file);
    uint8_t *to = (uint8_t *)(uintptr_t)rest.p;
    size_t n = 0;
    while (rest.n > 0 && !slice_eq_str(rest, "\x1a")) {
        size_t taken = 1;
        if ((n == 0 || to[n - 1] == '\n') && begins(rest, UTF8_BOM)) {
            taken = strlen(UTF8_BOM);
        } else if (rest.p[0] != '\r') {
            to[n++] = rest.p[0];
        } else if (!begins(rest, "\r\n") && !begins(rest, "\r\r\n")) {
            to[n++] = '\n';
        }
        rest = slice_sub(rest, taken, rest.n);
    }
    buf_truncate(io_file, n);
}

enum err import_text_decode(struct import_set *s, struct buf *io_file)
{
    if (io_file->len > 0) {
        TRY(binary_refuse(s, buf_slice(io_file)));
        TRY(encoding_convert(s, io_file));
    }
    line_ends_convert(io_file);
    struct slice text = buf_slice(io_file);
    size_t zero = slice_find(text, '\0');
    if (zero < text.n) {
        return import_bad(s, line_at(text, zero),
                          CODED("import.binary", "the file contains a NUL byte, so it is not text in UTF-8 or UTF-16"));
    }
    if (import_trim(text).n == 0) {
        return import_bad(s, 0, CODED("import.empty", "the file is empty"));
    }
    if (s->options.may_be_cut && text.p[text.n - 1] != '\n') {
        s->unended_line = line_at(text, text.n - 1);
    }
    return OK;
}

/* --- pieces of text --- */

bool import_line_take(struct import_lines *lines, struct slice *out)
{
    if (lines->rest.n == 0) {
        return false;
    }
    lines->number++;
    *out = piece_cut(&lines->rest, '\n');
    return true;
}

struct slice import_trim(struct slice text)
{
    /* No-break, narrow no-break, zero-width and ideographic spaces, and marks of direction. */
    static const char *const unseen[] = {"\xc2\xa0",     "\xe2\x80\xaf", "\xe2\x80\x8b", UTF8_BOM,
                                         "\xe3\x80\x80", "\xe2\x80\x8e", "\xe2\x80\x8f"};
    for (size_t before = SIZE_MAX; text.n != before;) {
        text = slice_trim(text);
        before = text.n;
        for (size_t i = 0;
             text.n > 0 && (text.p[0] | text.p[text.n - 1]) >= 0x80 && i < sizeof(unseen) / sizeof(*unseen); i++) {
            size_t n = strlen(unseen[i]);
            if (begins(text, unseen[i])) {
                text = slice_sub(text, n, text.n);
            } else if (text.n >= n && begins(slice_sub(text, text.n - n, text.n), unseen[i])) {
                text.n -= n;
            }
        }
    }
    return text;
}

struct slice import_or(struct slice text, struct slice other)
{
    if (text.n == 0) {
        return other;
    }
    return text;
}

bool import_is_comment(struct slice line)
{
    line = import_trim(line);
    return line.n == 0 || line.p[0] == '#';
}

size_t import_find_any(struct slice text, const char *characters)
{
    size_t i = 0;
    while (i < text.n && (text.p[i] == '\0' || strchr(characters, text.p[i]) == NULL)) {
        i++;
    }
    return i;
}

bool import_needs_inner_guard(char before, const char *rest)
{
    return (before == ',' || before == ';') && strspn(rest + strspn(rest, " \""), IMPORT_GUARDED) > 0;
}

bool import_text_is_plain(struct slice text, size_t bytes_max, const char *controls)
{
    enum utf8_stop stop;
    for (size_t i = 0; i < text.n; i++) {
        if ((text.p[i] < ' ' || text.p[i] == 0x7f) && memchr(controls, text.p[i], strlen(controls)) == NULL) {
            return false;
        }
    }
    return text.n <= bytes_max && utf8_valid_bytes(text, &stop) == text.n;
}

const char *import_texts_join(struct arena *a, char *const *texts, size_t n, const char *between)
{
    SCOPED_BUF(joined, IMPORT_FILE_BYTES_MAX);
    for (size_t i = 0; i < n; i++) {
        if ((i > 0 && buf_append_str(&joined, between) != OK) || buf_append_str(&joined, texts[i]) != OK) {
            return NULL;
        }
    }
    return arena_slice_str(a, buf_slice(&joined));
}
