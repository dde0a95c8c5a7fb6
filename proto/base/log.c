#include "proto/base/log.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/bidi.h"
#include "proto/base/bytes.h"
#include "proto/base/calendar.h"
#include "proto/base/clock.h"
#include "proto/base/hex.h"
#include "proto/base/log_out.h"
#include "proto/base/minmax.h"

#define LINE_ROOM (LOG_LINE_BYTES_MAX - 2) /* "}\n" always fits */
#define VALUE_BYTES_MAX 1024
#define ORIGIN_BYTES_MAX 256
#define UNIT_BYTES_MAX 8
#define CUT_MARK "..."
#define CUT_MARK_BYTES 3

struct line {
    char *b; /* LOG_LINE_BYTES_MAX */
    size_t n;
    bool full; /* the field being written does not fit */
};

static int level_min = LOG_LEVEL_INFO; /* atomic */
static bool to_journal;

static const char *const level_names[] = {
    [LOG_LEVEL_DEBUG] = "debug",
    [LOG_LEVEL_INFO] = "info",
    [LOG_LEVEL_WARN] = "warn",
    [LOG_LEVEL_ERROR] = "error",
};

static struct log_field log_field(enum log_field_type type, const char *key)
{
    struct log_field f = {.type = key == NULL ? LOG_FIELD_END : type, .key = key};
    return f;
}

struct log_field log_field_str(const char *key, const char *v)
{
    struct log_field f = log_field(LOG_FIELD_STR, key);
    f.str = v;
    return f;
}

struct log_field log_field_slice(const char *key, struct slice v)
{
    struct log_field f = log_field(LOG_FIELD_SLICE, key);
    f.slice = v;
    return f;
}

struct log_field log_field_u64(const char *key, uint64_t v)
{
    struct log_field f = log_field(LOG_FIELD_U64, key);
    f.u64 = v;
    return f;
}

struct log_field log_field_i64(const char *key, int64_t v)
{
    struct log_field f = log_field(LOG_FIELD_I64, key);
    f.i64 = v;
    return f;
}

struct log_field log_field_u64_err(const char *key, enum err v)
{
    struct log_field f = log_field(LOG_FIELD_ERR, key);
    f.u64 = (uint64_t)v;
    return f;
}

void log_set_level(enum log_level min)
{
    __atomic_store_n(&level_min, (int)min, __ATOMIC_RELAXED);
}

enum err log_level_parse(struct slice name, enum log_level *out)
{
    for (size_t i = 0; i < sizeof(level_names) / sizeof(level_names[0]); i++) {
        if (slice_eq_str(name, level_names[i])) {
            *out = (enum log_level)i;
            return OK;
        }
    }
    return ERR_INVAL;
}

int log_enabled(enum log_level level)
{
    return (int)level >= __atomic_load_n(&level_min, __ATOMIC_RELAXED);
}

/* The variable is inherited by processes whose stderr is something else, so it names the stream's device and inode. */
void log_journal_detect(void)
{
    char own[2 * U64_DEC_BYTES_MAX + 2];
    struct stat st;
    const char *stream = getenv("JOURNAL_STREAM");
    if (stream != NULL && fstat(STDERR_FILENO, &st) == 0) {
        (void)snprintf(own, sizeof(own), "%llu:%llu", (unsigned long long)st.st_dev, (unsigned long long)st.st_ino);
        to_journal = strcmp(stream, own) == 0;
    }
}

const char *log_priority(enum log_level level)
{
    static const char *const priorities[] = {
        [LOG_LEVEL_DEBUG] = "<7>", [LOG_LEVEL_INFO] = "<6>", [LOG_LEVEL_WARN] = "<4>", [LOG_LEVEL_ERROR] = "<3>"};
    if (!to_journal) {
        return "";
    }
    return priorities[level];
}

static void log_put(struct line *l, const char *p, size_t n)
{
    if (n > LINE_ROOM - l->n) {
        l->full = true;
        return;
    }
    memcpy(l->b + l->n, p, n);
    l->n += n;
}

static void put_str(struct line *l, const char *z)
{
    log_put(l, z, strlen(z));
}

static void put_u64(struct line *l, uint64_t v)
{
    uint8_t digits[U64_DEC_BYTES_MAX];
    log_put(l, (const char *)digits, u64_dec_put(digits, v));
}

static void put_i64(struct line *l, int64_t v)
{
    if (v < 0) {
        put_str(l, "-");
        put_u64(l, 0 - (uint64_t)v);
        return;
    }
    put_u64(l, (uint64_t)v);
}

static bool is_continuation(uint8_t c)
{
    return (c & 0xc0) == 0x80;
}

/* Bytes of the character that begins with c, which is not ASCII; 0 when none does. */
static size_t utf8_bytes(uint8_t c)
{
    if (c >= 0xc2 && c <= 0xdf) {
        return 2;
    }
    if (c >= 0xe0 && c <= 0xef) {
        return 3;
    }
    if (c >= 0xf0 && c <= 0xf4) {
        return 4;
    }
    return 0;
}

/* Length of the well-formed UTF-8 character at the front (RFC 3629, 4), 0 when there is none. */
static size_t utf8_char(struct slice s)
{
    uint8_t c = s.p[0];
    if (c < 0x80) {
        return 1;
    }
    size_t n = utf8_bytes(c);
    if (n == 0 || s.n < n) {
        return 0;
    }
    for (size_t i = 1; i < n; i++) {
        if (!is_continuation(s.p[i])) {
            return 0;
        }
    }
    bool overlong = (c == 0xe0 && s.p[1] < 0xa0) || (c == 0xf0 && s.p[1] < 0x90);
    bool surrogate = c == 0xed && s.p[1] > 0x9f;
    bool past_end = c == 0xf4 && s.p[1] > 0x8f;
    if (overlong || surrogate || past_end) {
        return 0;
    }
    return n;
}

static size_t put_hex(char *out, const char *prefix, uint8_t c)
{
    size_t n = strlen(prefix);
    memcpy(out, prefix, n);
    out[n] = hex_lower(c >> 4);
    out[n + 1] = hex_lower(c);
    return n + 2;
}

/* The front of s (one character or one bad byte) as it stands in a JSON string; *out_taken bytes of s. Control
 * characters, C1 and those of bidi.h too, are escaped: a log is read on terminals. */
static size_t escape_unit(struct slice s, char out[UNIT_BYTES_MAX], size_t *out_taken)
{
    uint8_t c = s.p[0];
    size_t n = utf8_char(s);
    *out_taken = size_max(n, 1);
    if (n == 0) {
        return put_hex(out, "\\\\x", c);
    }
    if (c == '"' || c == '\\') {
        out[0] = '\\';
        out[1] = (char)c;
        return 2;
    }
    if (c < 0x20 || c == 0x7f) {
        return put_hex(out, "\\u00", c);
    }
    if (c == 0xc2 && s.p[1] < 0xa0) {
        return put_hex(out, "\\u00", s.p[1]);
    }
    uint32_t bidi = n == 1 ? 0 : bidi_control(slice_sub(s, 0, n));
    if (bidi != 0) {
        size_t high = put_hex(out, "\\u", (uint8_t)(bidi >> 8));
        return high + put_hex(out + high, "", (uint8_t)bidi);
    }
    memcpy(out, s.p, n);
    return n;
}

/* How many of the first bytes need no escape. Most values consist of them. */
static size_t plain_bytes(struct slice s)
{
    size_t n = 0;
    while (n < s.n && s.p[n] >= ' ' && s.p[n] < 0x7f && s.p[n] != '"' && s.p[n] != '\\') {
        n++;
    }
    return n;
}

static void put_quoted(struct line *l, struct slice s)
{
    size_t room = size_min(LINE_ROOM - l->n, VALUE_BYTES_MAX);
    if (room < CUT_MARK_BYTES + 2) {
        l->full = true;
        return;
    }
    size_t end = l->n + room - 1; /* the closing quote stands here at the latest */
    put_str(l, "\"");
    size_t plain = plain_bytes(slice_sub(s, 0, end - CUT_MARK_BYTES - l->n));
    if (plain > 0) {
        log_put(l, (const char *)s.p, plain);
    }
    size_t cut = l->n;
    for (size_t i = plain; i < s.n;) {
        char unit[UNIT_BYTES_MAX];
        size_t taken;
        size_t n = escape_unit(slice_sub(s, i, s.n), unit, &taken);
        if (n > end - l->n) {
            l->n = cut;
            put_str(l, CUT_MARK);
            break;
        }
        log_put(l, unit, n);
        i += taken;
        if (l->n + CUT_MARK_BYTES <= end) {
            cut = l->n;
        }
    }
    put_str(l, "\"");
}

static void put_value(struct line *l, const struct log_field *f)
{
    switch (f->type) {
    case LOG_FIELD_END:
        break;
    case LOG_FIELD_STR:
        if (f->str == NULL) {
            put_str(l, "null");
        } else {
            put_quoted(l, slice_str(f->str));
        }
        break;
    case LOG_FIELD_SLICE:
        put_quoted(l, f->slice);
        break;
    case LOG_FIELD_U64:
        put_u64(l, f->u64);
        break;
    case LOG_FIELD_I64:
        put_i64(l, f->i64);
        break;
    case LOG_FIELD_ERR:
        put_quoted(l, slice_str(err_name((enum err)f->u64)));
        break;
    }
}

/* The whole field or nothing. */
static void put_field(struct line *l, struct log_field f)
{
    size_t before = l->n;
    if (f.type == LOG_FIELD_END) {
        return;
    }
    l->full = false;
    if (l->b[l->n - 1] != '{') {
        put_str(l, ",");
    }
    put_quoted(l, slice_str(f.key));
    put_str(l, ":");
    put_value(l, &f);
    if (l->full) {
        l->n = before;
    }
}

static void put_origin(struct line *l, struct err_origin origin)
{
    char place[ORIGIN_BYTES_MAX];
    if (origin.file != NULL) {
        (void)snprintf(place, sizeof(place), "%s:%d", origin.file, origin.line);
        put_field(l, log_field_str(origin.received ? "err_via" : "err_at", place));
    }
}

/* RFC 3339 in UTC. */
static void format_time(char out[25], uint64_t ms)
{
    calendar_format((int64_t)(ms / 1000), "%Y-%m-%dT%H:%M:%S.000Z", out, 25);
    out[20] = (char)('0' + ms / 100 % 10);
    out[21] = (char)('0' + ms / 10 % 10);
    out[22] = (char)('0' + ms % 10);
}

size_t log_line_make(char out[LOG_LINE_BYTES_MAX], enum log_level level, const char *event, const char *text,
                     const struct log_field *fields, size_t n)
{
    struct line l = {.b = out};
    char ts[25];
    format_time(ts, clock_wall_ms(clock_system()));
    put_str(&l, log_priority(level));
    put_str(&l, "{");
    put_field(&l, log_field_str("ts", ts));
    put_field(&l, log_field_str("level", level_names[level]));
    put_field(&l, log_field_str("event", event));
    put_field(&l, log_field_str("msg", text));
    for (size_t i = 0; i < n; i++) {
        put_field(&l, fields[i]);
        if (fields[i].type == LOG_FIELD_ERR) {
            put_origin(&l, err_origin_of((enum err)fields[i].u64));
        }
    }
    l.b[l.n] = '}';
    l.b[l.n + 1] = '\n';
    return l.n + 2;
}

void log_write(enum log_level level, const char *event, const char *text, const struct log_field *fields, size_t n)
{
    int saved_errno = errno;
    char line[LOG_LINE_BYTES_MAX];
    log_out(level, line, log_line_make(line, level, event, text, fields, n));
    errno = saved_errno;
}
