#include "frontend/imap/content/imap_section.h"

#include <inttypes.h>

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "proto/message/field_names.h"

/* section-part = nz-number *("." nz-number): stops before the text that may follow a last dot. */
static bool parse_part(struct imap_cursor *c, struct imap_section *sec)
{
    while (imap_is_digit(imap_peek(c))) {
        if (sec->n_part == IMAP_SECTION_DEPTH_MAX) {
            return imap_parse_fail(c, "Section is too deep");
        }
        if (!imap_parse_nz_number(c, &sec->part[sec->n_part])) {
            return false;
        }
        sec->n_part++;
        if (imap_peek(c) == ']') {
            return true;
        }
        if (!imap_parse_char(c, '.')) {
            return false;
        }
    }
    return true;
}

/* header-list = "(" header-fld-name *(SP header-fld-name) ")" */
static bool parse_fields(struct imap_cursor *c, struct imap_section *sec)
{
    if (!imap_parse_sp(c) || !imap_parse_open(c)) {
        return false;
    }
    do {
        sec->names = imap_parse_grow(c, sec->names, sec->n_names, sizeof(*sec->names));
        if (sec->names == NULL || !imap_parse_astring(c, &sec->names[sec->n_names])) {
            return false;
        }
        sec->n_names++;
    } while (imap_take_sp(c));
    if (!imap_parse_close(c)) {
        return false;
    }
    imap_skip_spaces(c);
    return true;
}

/* section-text = section-msgtext / "MIME" */
static bool parse_text(struct imap_cursor *c, struct imap_section *sec)
{
    if (imap_take_word(c, "HEADER.FIELDS.NOT")) {
        sec->kind = IMAP_SECTION_FIELDS_NOT;
        return parse_fields(c, sec);
    }
    if (imap_take_word(c, "HEADER.FIELDS")) {
        sec->kind = IMAP_SECTION_FIELDS;
        return parse_fields(c, sec);
    }
    if (imap_take_word(c, "HEADER")) {
        sec->kind = IMAP_SECTION_HEADER;
    } else if (imap_take_word(c, "TEXT")) {
        sec->kind = IMAP_SECTION_TEXT;
    } else if (imap_take_word(c, "MIME")) {
        sec->kind = IMAP_SECTION_MIME;
        return sec->n_part > 0 || imap_parse_fail(c, "MIME needs a part number");
    } else {
        return imap_parse_fail(c, "Unknown section");
    }
    return true;
}

/* ["<" number64 ["." nz-number64] ">"] (RFC 9051, 9). Without a length, the range goes to the end of the section. */
static bool parse_octet_range(struct imap_cursor *c, struct imap_section *sec)
{
    sec->partial = imap_take(c, '<');
    sec->length = UINT64_MAX;
    if (!sec->partial) {
        return true;
    }
    if (!imap_parse_number63(c, &sec->from) || (imap_take(c, '.') && !imap_parse_number63(c, &sec->length))) {
        return false;
    }
    if (sec->length == 0) {
        return imap_parse_fail(c, "Number must not be zero");
    }
    return imap_parse_char(c, '>');
}

static enum err label_field(struct buf *b, struct slice name)
{
    if (!imap_is_atom(name)) {
        /* A literal can hold whatever the name was written with. */
        TRY(buf_printf(b, "{%zu}\r\n", name.n));
    }
    return buf_append_slice(b, name);
}

static enum err label_fields(struct buf *b, const struct imap_section *sec)
{
    TRY(buf_append_str(b, " ("));
    for (size_t i = 0; i < sec->n_names; i++) {
        if (i > 0) {
            TRY(buf_append_u8(b, ' '));
        }
        TRY(label_field(b, sec->names[i]));
    }
    return buf_append_u8(b, ')');
}

static enum err label_build(struct buf *b, const char *name, const struct imap_section *sec)
{
    static const char *const kinds[] = {"", "HEADER", "HEADER.FIELDS", "HEADER.FIELDS.NOT", "TEXT", "MIME"};
    TRY(buf_printf(b, "%s[", name));
    for (size_t i = 0; i < sec->n_part; i++) {
        TRY(buf_printf(b, "%s%u", i > 0 ? "." : "", sec->part[i]));
    }
    if (sec->n_part > 0 && sec->kind != IMAP_SECTION_ALL) {
        TRY(buf_append_u8(b, '.'));
    }
    TRY(buf_append_str(b, kinds[sec->kind]));
    if (sec->kind == IMAP_SECTION_FIELDS || sec->kind == IMAP_SECTION_FIELDS_NOT) {
        TRY(label_fields(b, sec));
    }
    TRY(buf_append_u8(b, ']'));
    if (!sec->partial) {
        return OK;
    }
    return buf_printf(b, "<%" PRIu64 ">", sec->from);
}

static bool set_label(struct imap_cursor *c, struct imap_fetch_arg *arg, const char *name)
{
    SCOPED_BUF(b, c->arena->limit_bytes);
    if (label_build(&b, name, arg->section) != OK) {
        return imap_parse_nomem(c);
    }
    /* The label repeats the names as the client wrote them, so they can be sorted only now. */
    arg->section->n_names = msg_field_names_prepare(arg->section->names, arg->section->n_names);
    uint8_t *copy = arena_dup(c->arena, buf_slice(&b).p, b.len);
    arg->label = slice_make(copy, b.len);
    return copy != NULL || imap_parse_nomem(c);
}

/* What storage has to send along, so that the section can be found or needs no further call. */
static uint32_t section_columns(const struct imap_section *sec)
{
    if (sec->n_part == 0 && sec->kind == IMAP_SECTION_ALL) {
        return sec->partial ? FETCH_COL_SIZE : FETCH_COL_SIZE | FETCH_COL_CONTENT;
    }
    if (sec->n_part == 0 && sec->kind == IMAP_SECTION_FIELDS && msg_headers_kept(sec->names, sec->n_names)) {
        return FETCH_COL_HEADERS;
    }
    return FETCH_COL_RECORD;
}

/* "[" section "]" [partial] */
static bool parse_section_and_range(struct imap_cursor *c, struct imap_fetch_arg *arg)
{
    struct imap_section *sec = arena_zalloc(c->arena, sizeof(*sec));
    if (sec == NULL) {
        return imap_parse_nomem(c);
    }
    arg->section = sec;
    arg->content = true;
    if (!imap_parse_char(c, '[') || !parse_part(c, sec)) {
        return false;
    }
    bool dot = sec->n_part > 0 && c->p[-1] == '.';
    if ((dot || imap_peek(c) != ']') && !parse_text(c, sec)) {
        return false;
    }
    return imap_parse_char(c, ']') && parse_octet_range(c, sec);
}

bool imap_parse_section(struct imap_cursor *c, struct imap_fetch_arg *arg)
{
    if (!parse_section_and_range(c, arg)) {
        return false;
    }
    arg->columns = section_columns(arg->section);
    return set_label(c, arg, "BODY");
}

bool imap_parse_section_binary(struct imap_cursor *c, struct imap_fetch_arg *arg, const char *name)
{
    if (!parse_section_and_range(c, arg)) {
        return false;
    }
    arg->section->is_binary = true;
    arg->columns = FETCH_COL_RECORD | (section_columns(arg->section) & FETCH_COL_CONTENT);
    return set_label(c, arg, name);
}

bool imap_section_fixed(struct imap_cursor *c, struct imap_fetch_arg *arg, enum imap_section_kind kind)
{
    struct imap_section *sec = arena_zalloc(c->arena, sizeof(*sec));
    if (sec == NULL) {
        return imap_parse_nomem(c);
    }
    sec->kind = kind;
    arg->section = sec;
    arg->label = slice_str(arg->item->name);
    arg->content = true;
    arg->columns = section_columns(sec);
    return true;
}

static struct msg_section_path section_path(const struct imap_section *sec)
{
    static const enum msg_section_kind kinds[] = {
        [IMAP_SECTION_ALL] = MSG_SECTION_ALL,       [IMAP_SECTION_HEADER] = MSG_SECTION_HEADER,
        [IMAP_SECTION_FIELDS] = MSG_SECTION_HEADER, [IMAP_SECTION_FIELDS_NOT] = MSG_SECTION_HEADER,
        [IMAP_SECTION_TEXT] = MSG_SECTION_TEXT,     [IMAP_SECTION_MIME] = MSG_SECTION_MIME};
    return (struct msg_section_path){sec->part, sec->n_part, kinds[sec->kind]};
}

enum err imap_section_find(const struct imap_section *sec, const struct msg_record *record, struct msg_range *out)
{
    return msg_section_range(record, section_path(sec), out);
}

struct msg_range imap_section_clip(const struct imap_section *sec, struct msg_range whole)
{
    if (!sec->partial) {
        return whole;
    }
    return msg_range_clip(whole, sec->from, sec->length);
}

bool imap_section_ask(const struct imap_fetch_arg *arg, Pb__FetchSection *out)
{
    struct imap_section *sec = arg->section;
    struct msg_range range = {0, UINT32_MAX};
    if (sec == NULL || section_columns(sec) == FETCH_COL_HEADERS) {
        return false;
    }
    if (sec->kind != IMAP_SECTION_FIELDS && sec->kind != IMAP_SECTION_FIELDS_NOT) { /* those clip what is picked */
        range = imap_section_clip(sec, range);
    }
    if (sec->is_binary) {
        range.length = (uint32_t)u64_min(IMAP_BINARY_READ_BYTES_MIN + 2 * (uint64_t)range.length, UINT32_MAX);
    }
    pb__fetch_section__init(out);
    out->part = sec->part;
    out->n_part = sec->n_part;
    out->kind = (Pb__FetchSection__Kind)section_path(sec).kind;
    out->offset = range.from;
    out->length = range.length;
    return !sec->is_binary || range.from == 0; /* only the decoder knows where later octets lie */
}
