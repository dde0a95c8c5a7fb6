#include "frontend/mail/spool/spooled_message.h"

#include "frontend/net/fiber.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/late_digest.h"
#include "proto/message/authres.h"
#include "proto/message/message.h"

#define ADDED_BYTES_MAX (128 * 1024) /* room for new fields in the longest header */
#define USUAL_HEADER_BYTES 4096
#define NAME_BYTES_MAX 900
#define FIELDS_PER_YIELD 1024

static const char empty_line[] = "\r\n";

void spooled_init(struct spooled_message *h, struct spool_place *place)
{
    h->state = SPOOLED_HEADER;
    buf_init(&h->header, SPOOLED_HEADER_BYTES_MAX + ADDED_BYTES_MAX);
    spool_init(&h->body, place);
}

void spooled_fini(struct spooled_message *h)
{
    buf_fini(&h->header);
    spool_fini(&h->body);
}

/* --- writing --- */

static bool ends_with(struct slice text, const char *end)
{
    size_t n = strlen(end);
    return text.n >= n && memcmp(text.p + text.n - n, end, n) == 0;
}

/* Takes a line of the header from the front of the bytes, or what is there of it. */
static enum err header_line_take(struct spooled_message *h, struct slice *io_bytes)
{
    struct slice line = slice_sub(*io_bytes, 0, slice_find(*io_bytes, '\n') + 1);
    line.n = size_min(line.n, SPOOLED_HEADER_BYTES_MAX - h->header.len);
    TRY(buf_append_slice(&h->header, line));
    *io_bytes = slice_sub(*io_bytes, line.n, io_bytes->n);
    struct slice header = buf_slice(&h->header);
    if (slice_eq_str(header, empty_line) || ends_with(header, "\n\r\n")) {
        buf_truncate(&h->header, header.n - 2);
        h->state = SPOOLED_BODY;
    } else if (header.n == SPOOLED_HEADER_BYTES_MAX) {
        h->state = SPOOLED_CUT;
    }
    return OK;
}

enum err spooled_write(struct spooled_message *h, struct slice bytes, struct slice *out_body)
{
    uint8_t *scratch;
    if (h->header.cap == 0) {
        TRY(buf_reserve(&h->header, USUAL_HEADER_BYTES, &scratch));
    }
    while (h->state == SPOOLED_HEADER && bytes.n > 0) {
        TRY(header_line_take(h, &bytes));
    }
    TRY(spool_write(&h->body, bytes));
    *out_body = slice_sub(bytes, 0, h->state == SPOOLED_BODY ? bytes.n : 0);
    return OK;
}

/* --- reading --- */

static struct slice separator(const struct spooled_message *h)
{
    return slice_make(empty_line, h->state == SPOOLED_BODY ? 2 : 0);
}

enum err spooled_append(void *message, struct slice bytes)
{
    struct slice body;
    return spooled_write(message, bytes, &body);
}

uint64_t spooled_bytes(const struct spooled_message *h)
{
    return h->header.len + separator(h).n + spool_bytes(&h->body);
}

enum err spooled_read(const struct spooled_message *h, uint64_t offset, struct buf *scratch, struct slice *out)
{
    if (offset < h->header.len) {
        *out = slice_sub(buf_slice(&h->header), offset, offset + SPOOLED_PIECE_BYTES);
        return OK;
    }
    offset -= h->header.len;
    if (offset < separator(h).n) {
        *out = slice_sub(separator(h), offset, 2);
        return OK;
    }
    return spool_read(&h->body, offset - separator(h).n, scratch, out);
}

/* Appends the octets from `at` up to `end`. */
static enum err spooled_range_read(const struct spooled_message *h, uint64_t at, uint64_t end, struct buf *out)
{
    SCOPED_BUF(scratch, SPOOLED_PIECE_BYTES);
    for (struct slice piece; at < end; at += piece.n) {
        TRY(spooled_read(h, at, &scratch, &piece));
        piece.n = u64_min(piece.n, end - at);
        TRY(buf_append_slice(out, piece));
    }
    return OK;
}

enum err spooled_late_digest(const struct spooled_message *h, struct arena *arena, struct slice *out)
{
    const uint64_t bytes = spooled_bytes(h);
    struct u128 *digest = arena_zalloc(arena, sizeof(*digest));
    TRY_ALLOC(digest);
    SCOPED_BUF(step, LATE_DIGEST_STEP_BYTES);
    for (uint64_t at = 0; at < bytes; at += LATE_DIGEST_STEP_BYTES) {
        buf_reset(&step);
        TRY(spooled_range_read(h, at, u64_min(at + LATE_DIGEST_STEP_BYTES, bytes), &step));
        *digest = late_digest_extend(*digest, buf_slice(&step));
    }
    *out = slice_make(digest->b, sizeof(digest->b));
    return OK;
}

struct spooled_message spooled_with_header(const struct spooled_message *h, struct slice header)
{
    struct spooled_message view = *h;
    view.header = (struct buf){.base = (uint8_t *)(uintptr_t)header.p, .len = header.n, .cap = header.n};
    return view;
}

/* --- changing fields --- */

static bool name_valid(struct slice name)
{
    for (size_t i = 0; i < name.n; i++) {
        if (name.p[i] <= ' ' || name.p[i] >= 0x7f || name.p[i] == ':') {
            return false;
        }
    }
    return name.n > 0 && name.n <= NAME_BYTES_MAX;
}

/* Line ends in a row become one, so that no value can end the header or begin another field. */
static enum err field_format(struct slice name, struct slice value, struct buf *out)
{
    bool folds = false;
    if (!name_valid(name)) {
        return ERR_INVAL;
    }
    TRY(buf_printf(out, "%.*s: ", (int)name.n, (const char *)name.p));
    value = slice_trim(value);
    for (size_t i = 0; i < value.n; i++) {
        uint8_t c = value.p[i];
        if (c == '\r' || c == '\n' || c == '\0') {
            folds = true;
            continue;
        }
        if (folds) {
            TRY(buf_append_str(out, c == ' ' || c == '\t' ? "\r\n" : "\r\n\t"));
        }
        folds = false;
        TRY(buf_append_u8(out, c));
    }
    return buf_append_str(out, "\r\n");
}

/* Puts text in the place of `old`, a part of the header that may be empty. */
static enum err header_splice(struct spooled_message *h, struct slice old, struct slice text)
{
    struct slice header = buf_slice(&h->header);
    size_t at = old.p == NULL ? 0 : (size_t)(old.p - header.p);
    SCOPED_BUF(changed, h->header.limit_bytes);
    TRY(buf_append_slice(&changed, slice_sub(header, 0, at)));
    TRY(buf_append_slice(&changed, text));
    TRY(buf_append_slice(&changed, slice_sub(header, at + old.n, header.n)));
    struct buf before = h->header;
    h->header = changed;
    changed = before;
    return OK;
}

enum err spooled_header_replace(struct spooled_message *h, struct slice fields)
{
    return header_splice(h, buf_slice(&h->header), fields);
}

static enum err field_put(struct spooled_message *h, struct slice old, struct slice name, struct slice value)
{
    SCOPED_BUF(field, h->header.limit_bytes);
    TRY(field_format(name, value, &field));
    return header_splice(h, old, buf_slice(&field));
}

/* The empty part of the header behind so many fields. */
static struct slice place_at(const struct spooled_message *h, uint32_t position)
{
    struct slice rest = buf_slice(&h->header);
    struct slice place = slice_sub(rest, 0, 0);
    struct slice field_name;
    struct slice field_value;
    struct slice field;
    /* Readers take a line that is no field for the end of the header, and a field that was cut has no end here. */
    for (uint32_t i = 0; i < position && msg_header_next(&rest, &field_name, &field_value, &field); i++) {
        bool whole = rest.n > 0 || (h->state != SPOOLED_CUT && ends_with(field, "\n"));
        if (field_name.n == 0 || !whole) {
            break;
        }
        place = slice_sub(rest, 0, 0);
    }
    return place;
}

enum err spooled_field_insert(struct spooled_message *h, uint32_t position, struct slice name, struct slice value)
{
    return field_put(h, place_at(h, position), name, value);
}

enum err spooled_end_cut_header(struct spooled_message *h)
{
    if (h->state != SPOOLED_CUT) {
        return OK;
    }
    return header_splice(h, place_at(h, SPOOLED_LAST), slice_str(empty_line));
}

enum err spooled_field_replace(struct spooled_message *h, struct slice name, uint32_t nth, struct slice value)
{
    struct slice rest = buf_slice(&h->header);
    struct slice field_name;
    struct slice field_value;
    struct slice field;
    uint32_t seen = 0;
    while (msg_header_next(&rest, &field_name, &field_value, &field)) {
        if (slice_ieq(field_name, name) && ++seen == nth) {
            return field_put(h, field, name, value);
        }
    }
    return spooled_field_insert(h, SPOOLED_LAST, name, value);
}

static void fields_drop(struct spooled_message *h, struct slice name, bool (*unwanted)(void *user, struct slice value),
                        void *user)
{
    struct slice rest = buf_slice(&h->header);
    uint8_t *kept = (uint8_t *)(uintptr_t)rest.p;
    size_t kept_bytes = 0;
    struct slice field_name;
    struct slice value;
    struct slice field;
    if (rest.n == 0) {
        return;
    }
    for (uint32_t n = 1; msg_header_next(&rest, &field_name, &value, &field); n++) {
        if (n % FIELDS_PER_YIELD == 0) {
            fiber_yield();
        }
        if (name.n == 0 || !slice_ieq(field_name, name) || !unwanted(user, value)) {
            memmove(kept + kept_bytes, field.p, field.n);
            kept_bytes += field.n;
        }
    }
    memmove(kept + kept_bytes, rest.p, rest.n);
    buf_truncate(&h->header, kept_bytes + rest.n);
}

struct counting {
    uint32_t nth;
    uint32_t seen;
};

static bool is_nth(void *user, struct slice value)
{
    struct counting *c = user;
    (void)value;
    return ++c->seen == c->nth || c->nth == 0;
}

void spooled_field_remove(struct spooled_message *h, struct slice name, uint32_t nth)
{
    struct counting c = {.nth = nth};
    fields_drop(h, name, is_nth, &c);
}

static bool claims_name(void *authserv_id, struct slice value)
{
    return msg_authres_is_ours(value, slice_str(authserv_id));
}

void spooled_results_drop(struct spooled_message *h, const char *authserv_id)
{
    fields_drop(h, slice_str(MSG_AUTHRES_FIELD), claims_name, (void *)(uintptr_t)authserv_id);
}
