#include "frontend/imap/session/imap_flag.h"

#include "proto/base/scope.h"
#include "proto/mail/flags.h"

#define SYSTEM_ROOM 64

static const struct {
    const char *text;
    size_t n;
} names[] = {
    {"\\Answered ", 10}, {"\\Flagged ", 9}, {"\\Deleted ", 9}, {"\\Seen ", 6}, {"\\Draft ", 7},
};

static uint8_t *flag_put(uint8_t *p, const char *text, size_t n)
{
    memcpy(p, text, n);
    return p + n;
}

static void out_keyword(struct imap_out *o, const struct imap_view *v, uint32_t i, bool *io_first)
{
    struct slice name = imap_view_keyword(v, i);
    if (name.n == 0) {
        return; /* the next sync brings the keyword's name */
    }
    if (!*io_first) {
        imap_out_char(o, ' ');
    }
    *io_first = false;
    imap_out_slice(o, name);
}

static void out_keywords(struct imap_out *o, const struct imap_view *v, uint64_t bits, const uint8_t *overflow,
                         bool first)
{
    for (; bits != 0; bits &= bits - 1) {
        out_keyword(o, v, (uint32_t)__builtin_ctzll(bits), &first);
    }
    for (uint32_t j = 0; overflow != NULL && j < 8 * IMAP_OVERFLOW_BYTES; j++) {
        if ((overflow[j / 8] >> (j % 8) & 1) != 0) {
            out_keyword(o, v, FLAG_KEYWORDS_MAX + j, &first);
        }
    }
}

/* Each word with a space after it; the last space becomes the parenthesis. */
void imap_out_flags(struct imap_out *o, const struct imap_view *v, uint64_t flags, const uint8_t *overflow, bool recent)
{
    uint8_t *at = imap_out_room(o, SYSTEM_ROOM);
    if (at == NULL) {
        return;
    }
    uint8_t *p = flag_put(at, "(", 1);
    for (unsigned i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if ((flags >> i & 1) != 0) {
            p = flag_put(p, names[i].text, names[i].n);
        }
    }
    if (recent) {
        p = flag_put(p, "\\Recent ", 8);
    }
    if (p[-1] == ' ') {
        p--;
    }
    uint64_t keywords = (flags & ~FLAG_OVERFLOW) >> FLAG_KEYWORD_SHIFT;
    if (keywords == 0 && overflow == NULL) {
        p = flag_put(p, ")", 1);
        imap_out_commit(o, (size_t)(p - at));
        return;
    }
    bool first = p[-1] == '(';
    imap_out_commit(o, (size_t)(p - at));
    out_keywords(o, v, keywords, overflow, first);
    imap_out_char(o, ')');
}

enum err imap_overflow_next(struct imap_overflow *o, uint64_t flags, const uint8_t **out)
{
    *out = NULL;
    if ((flags & FLAG_OVERFLOW) == 0) {
        return OK;
    }
    if (o->rest.n < FLAG_OVERFLOW_BYTES || (o->more.n > 0 && o->more.n < FLAG_OVERFLOW_MORE_BYTES)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    size_t more = o->more.n > 0 ? FLAG_OVERFLOW_MORE_BYTES : 0;
    memset(o->bits, 0, sizeof(o->bits));
    memcpy(o->bits, o->rest.p, FLAG_OVERFLOW_BYTES);
    if (more > 0) {
        memcpy(o->bits + FLAG_OVERFLOW_BYTES, o->more.p, more);
    }
    o->rest = slice_sub(o->rest, FLAG_OVERFLOW_BYTES, o->rest.n);
    o->more = slice_sub(o->more, more, o->more.n);
    *out = o->bits;
    return OK;
}

static void out_system(struct imap_out *o, uint64_t flags)
{
    const char *space = "";
    for (unsigned i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if ((flags >> i & 1) != 0) {
            imap_out_str(o, space);
            imap_out_bytes(o, names[i].text, names[i].n - 1);
            space = " ";
        }
    }
}

static void out_table(struct imap_out *o, const struct imap_view *v)
{
    for (uint32_t i = 0; i < v->keywords.n; i++) {
        imap_out_char(o, ' ');
        imap_out_slice(o, imap_view_keyword(v, i));
    }
}

void imap_out_flag_tables(struct imap_out *o, const struct imap_view *v)
{
    imap_out_str(o, "* FLAGS (");
    out_system(o, FLAG_SYSTEM_MASK);
    out_table(o, v);
    imap_out_str(o, ")\r\n* OK [PERMANENTFLAGS (");
    if (!imap_view_allows(v, RIGHT_SEEN | RIGHT_WRITE | RIGHT_MARK_DELETED)) {
        imap_out_str(o, ")] No permanent flags permitted\r\n");
        return;
    }
    out_system(o, rights_flags(v->rights));
    if (imap_view_allows(v, RIGHT_WRITE)) {
        out_table(o, v);
        /* \* stands there even when the table is full: a new keyword replaces one that no message has. */
        imap_out_str(o, " \\*");
    }
    imap_out_str(o, ")] Flags permitted\r\n");
}

static bool row_has_keyword(uint64_t bits, const uint8_t *overflow, size_t number)
{
    if (number < FLAG_KEYWORDS_MAX) {
        return (bits >> (FLAG_KEYWORD_SHIFT + number) & 1) != 0;
    }
    size_t j = number - FLAG_KEYWORDS_MAX;
    return (bits & FLAG_OVERFLOW) != 0 && j / 8 < IMAP_OVERFLOW_BYTES && (overflow[j / 8] >> (j % 8) & 1) != 0;
}

enum err imap_flags_of(uint64_t bits, const uint8_t *overflow, struct imap_flags table, struct arena *arena,
                       struct imap_flags *out)
{
    struct imap_flags flags = {.system = bits & FLAG_SYSTEM_MASK};
    flags.keywords = arena_calloc(arena, table.n_keywords + 1, sizeof(*flags.keywords));
    TRY_ALLOC(flags.keywords);
    for (size_t i = 0; i < table.n_keywords; i++) {
        if (row_has_keyword(bits, overflow, i)) {
            flags.keywords[flags.n_keywords++] = table.keywords[i];
        }
    }
    *out = flags;
    return OK;
}

enum err imap_flags_text(const struct imap_flags *flags, struct arena *arena, const char **out)
{
    SCOPED_BUF(words, SIZE_MAX / 2);
    for (unsigned i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if ((flags->system >> i & 1) != 0) {
            TRY(buf_append_str(&words, names[i].text));
        }
    }
    for (size_t i = 0; i < flags->n_keywords; i++) {
        TRY(buf_printf(&words, "%s ", flags->keywords[i]));
    }
    const char *text = arena_slice_str(arena, slice_trim(buf_slice(&words)));
    TRY_ALLOC(text);
    *out = text;
    return OK;
}
