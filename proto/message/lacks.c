/* Finds out what a record lacks. Records of the first release do not say it all: they were cut at limits without a
 * sign, and have RFC 2231 values in pieces. The sizes of their texts show where that may have happened. The limits of
 * that version: */
#include "proto/message/envelope.h"
#include "proto/message/message.h"
#include "proto/message/record.h"

#include "proto/base/mem.h"
#include "proto/base/minmax.h"

#define OLDER_RECORD_BYTES (32 * 1024)
#define OLDER_PARTS 1000
/* It took no further part when less room than MIN was left. It reserved SPARE more for each part than the part took. */
#define OLDER_PART_BYTES_MIN 288
#define OLDER_PART_BYTES_SPARE 46
/* It cut words (a type, a parameter's name, Date) at 128 octets with their quotes, strings of an address at 512, and
 * other strings at 1,024. */
#define OLDER_WORD_BYTES_MIN 125
#define OLDER_WORD_BYTES_MAX 126
#define OLDER_STRING_BYTES 480
#define OLDER_ENVELOPE_BYTES 480
/* It kept this many parameters, of two strings each, and languages. */
#define OLDER_PARAMS 64
#define OLDER_LANGUAGES 16
/* The envelope of a message inside got an eighth of the room that was left, and no further addresses once it was half
 * full. */
#define OLDER_NESTED_SHARE 16

/* For an envelope that is made again from the record's header fields, which take at most 8 KiB. */
#define REBUILT_BYTES_MAX ((size_t)64 * 1024)
#define REBUILT_STRING_BYTES_MAX ((size_t)8 * 1024)

static size_t record_bytes(const struct msg_record *r)
{
    return RECORD_FIXED_BYTES + r->references.n + r->parts.n + r->envelope.n + r->body.n + r->bodystructure.n +
           r->headers.n;
}

static size_t older_room_left(const struct msg_record *r)
{
    size_t used = record_bytes(r) + r->n_parts * (size_t)OLDER_PART_BYTES_SPARE;
    if (used < OLDER_RECORD_BYTES) {
        return OLDER_RECORD_BYTES - used;
    }
    return 0;
}

static bool older_lacks_parts(const struct msg_record *r)
{
    return r->lacks != 0 || r->headers_cut == UINT64_MAX || r->n_parts >= OLDER_PARTS ||
           older_room_left(r) < OLDER_PART_BYTES_MIN;
}

static bool may_be_cut(size_t string_bytes)
{
    return string_bytes > OLDER_STRING_BYTES ||
           (string_bytes >= OLDER_WORD_BYTES_MIN && string_bytes <= OLDER_WORD_BYTES_MAX);
}

/* At the opening quote: octets up to the closing one, as they are written. */
static size_t quoted_bytes(struct slice text, size_t quote)
{
    size_t i = quote + 1;
    while (i < text.n && text.p[i] != '"') {
        if (text.p[i] == '\\') {
            i++;
        }
        i++;
    }
    return size_min(i, text.n) - quote - 1;
}

/* Looks for strings and lists that are as long as cut ones. Literals are read as if they were text, which may only
 * report too much. */
static bool older_structure_is_cut(struct slice text)
{
    size_t strings = 0; /* of the innermost list */
    size_t since = 0;   /* the last quote */
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        if (c == '"') {
            size_t n = quoted_bytes(text, i);
            if (may_be_cut(n) || i - since > OLDER_STRING_BYTES) {
                return true;
            }
            i += n + 1;
            since = i;
            strings++;
        } else if (c == '(') {
            strings = 0;
        } else if (c == ')' && (strings == OLDER_LANGUAGES || strings >= (size_t)2 * OLDER_PARAMS)) {
            return true;
        }
    }
    return text.n - since > OLDER_STRING_BYTES;
}

static bool has_message_inside(const struct msg_record *r)
{
    struct msg_part part;
    for (uint32_t i = 0; i < r->n_parts; i++) {
        if (msg_part_at(r, i, &part) != OK || part.kind == MSG_PART_MESSAGE) {
            return true;
        }
    }
    return false;
}

static bool older_lacks_structure(const struct msg_record *r)
{
    return older_lacks_parts(r) || memmem(r->bodystructure.p, r->bodystructure.n, "*0", 2) != NULL ||
           (r->bodystructure.n > older_room_left(r) / OLDER_NESTED_SHARE && has_message_inside(r)) ||
           older_structure_is_cut(r->bodystructure);
}

/* Date stands first in an envelope. */
static bool older_lacks_envelope(const struct msg_record *r)
{
    return r->envelope.n > OLDER_ENVELOPE_BYTES || r->headers_cut == UINT64_MAX ||
           (r->envelope.n > 1 && r->envelope.p[1] == '"' && may_be_cut(quoted_bytes(r->envelope, 1)));
}

static bool older_lacks(const struct msg_record *r, unsigned any_of)
{
    return ((any_of & MSG_LACKS_PARTS) != 0 && older_lacks_parts(r)) ||
           ((any_of & MSG_LACKS_BODYSTRUCTURE) != 0 && older_lacks_structure(r)) ||
           ((any_of & MSG_LACKS_ENVELOPE) != 0 && older_lacks_envelope(r));
}

bool msg_record_lacks(const struct msg_record *r, unsigned any_of)
{
    if (r->older) {
        return older_lacks(r, any_of);
    }
    return (r->lacks & any_of) != 0;
}

static enum err rebuild(const struct msg_record *r, uint8_t *texts, struct buf *out)
{
    struct msg_fields fields;
    struct msg_address address;
    msg_address_init(&address, texts, REBUILT_STRING_BYTES_MAX);
    struct msg_out o = msg_out_make(out);
    o.whole = true;
    msg_fields_read(&fields, r->headers);
    msg_envelope_write(&o, &fields, &address, REBUILT_BYTES_MAX);
    if (o.cut) {
        return ERR_NOTFOUND;
    }
    return o.err;
}

enum err msg_record_envelope(const struct msg_record *r, struct buf *scratch, struct slice *out)
{
    if (!msg_record_lacks(r, MSG_LACKS_ENVELOPE)) {
        *out = r->envelope;
        return OK;
    }
    if ((r->headers_cut & MSG_FIELDS_OF_ENVELOPE) != 0) {
        return ERR_NOTFOUND;
    }
    uint8_t *texts = mem_alloc(MSG_ADDRESS_TEXTS * REBUILT_STRING_BYTES_MAX);
    TRY_ALLOC(texts);
    buf_reset(scratch);
    enum err e = rebuild(r, texts, scratch);
    mem_free(texts);
    if (e != OK) {
        return e;
    }
    *out = buf_slice(scratch);
    return OK;
}
