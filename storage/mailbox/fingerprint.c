#include "storage/mailbox/fingerprint.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/encryption/block.h"
#include "storage/mailbox/content.h"

#define FINGERPRINT_HEADER_BYTES_FIRST (16 * 1024)
#define FINGERPRINT_HEADER_BYTES_MAX (4 * 1024 * 1024)
#define FINGERPRINT_PIECE_BYTES (256 * 1024)

/* Returns the number of octets at the message's beginning that can be read without the archive. */
static uint32_t fingerprint_local_bytes(const struct email_row *email)
{
    if (email_is_archived(email)) {
        return email->first_hole + delivery_fields_bytes(&email->fields);
    }
    return email_bytes(email);
}

/* Returns the text from the empty line that ends the header. */
static struct slice fingerprint_after_header(struct slice text)
{
    struct slice name;
    struct slice value;
    struct slice line;
    while (msg_header_next(&text, &name, &value, &line)) {
    }
    return text;
}

enum err fingerprint_header_read(const struct store *s, const struct email_row *email, struct buf *out)
{
    const uint32_t end = u32_min(fingerprint_local_bytes(email), FINGERPRINT_HEADER_BYTES_MAX);
    while (out->len < end && fingerprint_after_header(buf_slice(out)).n == 0) {
        const uint32_t offset = (uint32_t)out->len;
        TRY(content_read(s, email, offset, u32_min(u32_max(offset, FINGERPRINT_HEADER_BYTES_FIRST), end - offset),
                         out));
    }
    return OK;
}

static bool fingerprint_covers(struct slice name, bool has_whole_body)
{
    if (has_whole_body) {
        return slice_iamong(name, "from sender reply-to subject date message-id ") ||
               slice_istarts_with(name, "content-");
    }
    return !slice_iamong(name, "x-original-to delivered-to ");
}

enum err fingerprint_compute(const struct store *s, const struct email_row *email, struct slice start,
                             uint8_t out[FINGERPRINT_BYTES])
{
    const size_t header_bytes = start.n - fingerprint_after_header(start).n;
    const size_t end = fingerprint_local_bytes(email);
    const uint64_t body_bytes = email_bytes(email) - header_bytes;
    uint8_t digest[ENCRYPTION_SHA256_BYTES];
    struct slice name;
    struct slice value;
    struct slice line;
    SCOPED_BUF(covered, SIZE_MAX / 2);
    TRY(buf_append(&covered, &body_bytes, sizeof(body_bytes)));
    for (struct slice rest = slice_sub(start, 0, header_bytes); msg_header_next(&rest, &name, &value, &line);) {
        if (fingerprint_covers(name, !email_is_archived(email))) {
            TRY(buf_append_slice(&covered, line));
        }
    }
    encryption_sha256(buf_slice(&covered), digest);
    for (size_t at = header_bytes; at < end; at += FINGERPRINT_PIECE_BYTES) { /* Each digest covers the one before. */
        buf_reset(&covered);
        TRY(buf_append(&covered, digest, sizeof(digest)));
        TRY(content_read(s, email, at, size_min(end - at, FINGERPRINT_PIECE_BYTES), &covered));
        encryption_sha256(buf_slice(&covered), digest);
    }
    memcpy(out, digest, FINGERPRINT_BYTES);
    return OK;
}
