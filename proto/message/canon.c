#include "proto/message/canon.h"

#include <pthread.h>
#include <utf8proc.h>

#include "proto/message/lanes.h"
#include "proto/message/utf8.h"

#define PLANE_CHARACTERS 0x10000
/* NFC makes a text three times as long at most (UAX 15). */
#define GROWTH_MAX 3
#define DECOMPOSED_MAX 4 /* code points of a canonical decomposition */
/* A character with its marks. A longer one stays as it is, since each mark costs as much as the whole cluster. */
#define CLUSTER_BYTES_MAX (MSG_CANON_PENDING_BYTES - 4)
#define CLUSTER_POINTS_MAX (DECOMPOSED_MAX * CLUSTER_BYTES_MAX)
#define NFC (UTF8PROC_STABLE | UTF8PROC_COMPOSE)

enum canon_kind {
    CANON_KEPT,
    CANON_BLANK,
    CANON_DROPPED,
    CANON_REPLACED, /* a letter for which NFC has another spelling */
    CANON_MARK,     /* it may have to change places with the mark before it */
    CANON_COMPOSING /* it may join the character before it */
};

static const struct {
    uint16_t first;
    uint16_t last;
    uint8_t kind;
} unseen[] = {
    {0x09, 0x0d, CANON_BLANK},       {0x20, 0x20, CANON_BLANK},     {0x85, 0x85, CANON_BLANK},
    {0xa0, 0xa0, CANON_BLANK},       {0xad, 0xad, CANON_DROPPED},   {0x34f, 0x34f, CANON_DROPPED},
    {0x61c, 0x61c, CANON_DROPPED},   {0x1680, 0x1680, CANON_BLANK}, {0x2000, 0x200a, CANON_BLANK},
    {0x200b, 0x200f, CANON_DROPPED}, {0x2028, 0x2029, CANON_BLANK}, {0x202a, 0x202e, CANON_DROPPED},
    {0x202f, 0x202f, CANON_BLANK},   {0x205f, 0x205f, CANON_BLANK}, {0x2060, 0x2064, CANON_DROPPED},
    {0x2066, 0x2069, CANON_DROPPED}, {0x3000, 0x3000, CANON_BLANK}, {0xfeff, 0xfeff, CANON_DROPPED},
};

static uint8_t kinds[PLANE_CHARACTERS]; /* enum canon_kind */
static pthread_once_t kinds_once = PTHREAD_ONCE_INIT;

static void kinds_note_decomposition(utf8proc_int32_t c)
{
    utf8proc_int32_t parts[DECOMPOSED_MAX];
    int boundary = 0;
    utf8proc_ssize_t n = utf8proc_decompose_char(c, parts, DECOMPOSED_MAX, NFC, &boundary);
    if (n < 1 || n > DECOMPOSED_MAX || parts[0] == c) {
        return;
    }
    for (utf8proc_ssize_t i = 1; i < n; i++) {
        if (parts[i] < PLANE_CHARACTERS) {
            kinds[parts[i]] = CANON_COMPOSING;
        }
    }
    if (utf8proc_get_property(parts[0])->combining_class != 0) {
        kinds[c] = CANON_COMPOSING;
    } else if (kinds[c] == CANON_KEPT && (utf8proc_normalize_utf32(parts, n, NFC) != 1 || parts[0] != c)) {
        kinds[c] = CANON_REPLACED;
    }
}

static void kinds_fill(void)
{
    for (utf8proc_int32_t c = 0x80; c < PLANE_CHARACTERS; c++) {
        if (kinds[c] == CANON_KEPT && utf8proc_get_property(c)->combining_class != 0) {
            kinds[c] = CANON_MARK;
        }
        kinds_note_decomposition(c);
    }
    for (size_t i = 0; i < sizeof(unseen) / sizeof(unseen[0]); i++) {
        memset(kinds + unseen[i].first, unseen[i].kind, unseen[i].last + 1u - unseen[i].first);
    }
}

static inline bool continues(uint8_t octet)
{
    return (octet & 0xc0) == 0x80;
}

/* The kind of the character at p. Characters beyond the table and broken ones are kept, octet by octet. */
static inline enum canon_kind kind_at(const uint8_t *p, const uint8_t *end, size_t *out_bytes)
{
    *out_bytes = 1;
    if (p[0] < 0x80) {
        return kinds[p[0]];
    }
    if (p[0] >= 0xc2 && p[0] < 0xe0 && end - p >= 2 && continues(p[1])) {
        *out_bytes = 2;
        return kinds[(p[0] & 0x1f) << 6 | (p[1] & 0x3f)];
    }
    if ((p[0] & 0xf0) == 0xe0 && end - p >= 3 && continues(p[1]) && continues(p[2]) && (p[0] > 0xe0 || p[1] >= 0xa0)) {
        *out_bytes = 3;
        return kinds[(p[0] & 0x0f) << 12 | (p[1] & 0x3f) << 6 | (p[2] & 0x3f)];
    }
    return CANON_KEPT;
}

/* Where the character before `at` begins. */
static const uint8_t *character_before(const uint8_t *start, const uint8_t *at)
{
    const uint8_t *p = at - 1;
    while (p > start && at - p < 4 && continues(*p)) {
        p--;
    }
    return p;
}

/* The length of the last character with its marks, as far as they can be held. */
static size_t cluster_bytes(const uint8_t *start, const uint8_t *end)
{
    const uint8_t *at = end;
    size_t bytes;
    while (at > start && end - at <= CLUSTER_BYTES_MAX) {
        at = character_before(start, at);
        if (kind_at(at, end, &bytes) < CANON_MARK) {
            break;
        }
    }
    return (size_t)(end - at);
}

/* Brings the text's last cluster into NFC, and returns the new end. */
static uint8_t *cluster_compose(const uint8_t *start, uint8_t *end)
{
    utf8proc_int32_t points[CLUSTER_POINTS_MAX];
    uint8_t *to = end - cluster_bytes(start, end);
    if (end - to > CLUSTER_BYTES_MAX) {
        return end;
    }
    utf8proc_ssize_t n = utf8proc_decompose(to, end - to, points, CLUSTER_POINTS_MAX, NFC);
    if (n < 0 || n > CLUSTER_POINTS_MAX) {
        return end;
    }
    n = utf8proc_normalize_utf32(points, n, NFC);
    for (utf8proc_ssize_t i = 0; i < n; i++) {
        to += utf8_put(to, (uint32_t)points[i]);
    }
    return to;
}

static bool ends_in_mark(const uint8_t *start, const uint8_t *end)
{
    size_t bytes;
    return end > start && kind_at(character_before(start, end), end, &bytes) >= CANON_MARK;
}

/* Writes a character that is more than kept to the text from start to `to`, and returns the new end. */
static inline uint8_t *put_character(const uint8_t *start, uint8_t *to, enum canon_kind kind, struct slice character)
{
    if (kind == CANON_BLANK && (to == start || to[-1] != ' ')) {
        *to++ = ' ';
    }
    if (kind < CANON_REPLACED) {
        return to;
    }
    memcpy(to, character.p, character.n);
    if (kind == CANON_MARK && !ends_in_mark(start, to)) {
        return to + character.n;
    }
    return cluster_compose(start, to + character.n);
}

static inline lanes lanes_within(lanes v, uint8_t first, uint8_t last)
{
    return (v >= (int8_t)first) & (v <= (int8_t)last);
}

/* Octets that begin no character, or only characters that are kept: of Latin, Cyrillic, Han and most of Hangul. */
static inline lanes lanes_kept(lanes v)
{
    return ((v <= (int8_t)0xcb) & (v != (int8_t)0xc2)) | lanes_within(v, 0xcf, 0xd1) | lanes_within(v, 0xe4, 0xe9) |
           lanes_within(v, 0xeb, 0xed);
}

/* Copies the words with single spaces at the front, and returns their length. The octet before p must have been kept.
 */
static inline size_t copy_words(const uint8_t *p, const uint8_t *end, uint8_t *to)
{
    size_t n = 0;
    for (size_t whole = (size_t)(end - p) / LANES * LANES; n < whole; n += LANES) {
        lanes v = lanes_at(p + n);
        lanes stops = (v < ' ') | ((v == ' ') & (lanes_at(p + n - 1) == ' '));
        memcpy(to + n, &v, sizeof(v));
        size_t words = lanes_before(stops);
        if (__builtin_expect(words == LANES, 1)) {
            continue;
        }
        if (p[n + words] >= 0x80) {
            words = lanes_before(stops & ~lanes_kept(v));
        }
        if (words < LANES) {
            return n + words;
        }
    }
    return n;
}

static uint8_t *canon_run(struct slice utf8, const uint8_t *start, uint8_t *to)
{
    const uint8_t *p = utf8.p;
    const uint8_t *end = p + utf8.n;
    while (p < end) {
        size_t n;
        enum canon_kind kind = kind_at(p, end, &n);
        if (kind != CANON_KEPT) {
            to = put_character(start, to, kind, slice_make(p, n));
        } else {
            to[0] = p[0];
            to[n / 2] = p[n / 2];
            to[n - 1] = p[n - 1];
            if (p[0] <= 0xd1 || p[0] >= 0xe4) {
                n += copy_words(p + n, end, to + n);
            }
            to += n;
            if (end - p > (ptrdiff_t)n + 1 && p[n] == '\r' && p[n + 1] == '\n') {
                *to = ' '; /* the usual blank */
                to += to[-1] != ' ';
                n += 2;
            }
        }
        p += n;
    }
    return to;
}

enum err msg_canon_finish(struct msg_canon *f, struct slice utf8, struct buf *out)
{
    uint8_t *start;
    (void)pthread_once(&kinds_once, kinds_fill);
    TRY(buf_reserve(out, sizeof(f->pending) + GROWTH_MAX * utf8.n, &start));
    memcpy(start, f->pending, sizeof(f->pending));
    uint8_t *end = start + f->pending_n;
    if (utf8.n > 0) {
        end = canon_run(utf8, start, end);
    }
    buf_commit(out, (size_t)(end - start));
    f->pending_n = 0;
    return OK;
}

enum err msg_canon_feed(struct msg_canon *f, struct slice utf8, struct buf *out)
{
    size_t before = out->len;
    TRY(msg_canon_finish(f, utf8, out));
    struct slice added = slice_sub(buf_slice(out), before, out->len);
    if (added.n > 0) {
        f->pending_n = cluster_bytes(added.p, added.p + added.n);
        memcpy(f->pending, added.p + added.n - f->pending_n, f->pending_n);
        buf_truncate(out, out->len - f->pending_n);
    }
    return OK;
}

enum err msg_canon_text(struct slice utf8, struct buf *out)
{
    struct msg_canon f = {0};
    return msg_canon_finish(&f, utf8, out);
}

size_t msg_canon_gap_bytes(struct slice utf8)
{
    size_t at = 0;
    (void)pthread_once(&kinds_once, kinds_fill);
    for (size_t n; at < utf8.n; at += n) {
        enum canon_kind kind = kind_at(utf8.p + at, utf8.p + utf8.n, &n);
        if (kind != CANON_BLANK && kind != CANON_DROPPED) {
            break;
        }
    }
    return at;
}
