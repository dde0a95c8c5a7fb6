#include "frontend/smtp/message/smtp_retry_hash.h"

#include "frontend/net/fiber.h"
#include "proto/base/bytes.h"
#include "proto/base/hash.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/message.h"

static uint64_t retry_hash_extend(uint64_t hash, struct slice text)
{
    uint8_t both[2 * sizeof(hash)];
    put_le64(both, hash);
    put_le64(both + sizeof(hash), hash_stable(text.p, text.n));
    return hash_stable(both, sizeof(both));
}

/* The fields of a part contain generated boundaries and content ids. */
static bool line_is_mime_structure(struct slice line)
{
    return slice_istarts_with(line, "--") || slice_istarts_with(line, "Content-") ||
           slice_istarts_with(slice_trim(line), "boundary=");
}

/* Returns the number of bytes that were hashed. An incomplete last line is left for the next piece. */
static size_t retry_hash_lines(struct slice piece, uint64_t *io_hash)
{
    struct slice rest = piece;
    do {
        const struct slice line = piece_cut(&rest, '\n');
        if (!line_is_mime_structure(line)) {
            *io_hash = retry_hash_extend(*io_hash, line);
        }
    } while (slice_find(rest, '\n') < rest.n);
    return piece.n - rest.n;
}

uint64_t smtp_retry_hash(const struct smtp_envelope *e, const struct spooled_message *mail)
{
    SCOPED_BUF(scratch, SPOOLED_PIECE_BYTES);
    struct slice header = buf_slice(&mail->header);
    struct slice name, value, field, piece;
    uint64_t hash = 0;
    for (uint32_t i = 0; i < e->n_rcpts; i++) { /* A sum does not depend on their order. */
        hash += retry_hash_extend(0, slice_str(e->rcpts[i].address));
    }
    while (msg_header_next(&header, &name, &value, &field)) {
        if (slice_ieq_str(name, "Subject")) {
            hash = retry_hash_extend(hash, value);
        }
    }
    for (uint64_t at = mail->header.len; at < spooled_bytes(mail); fiber_yield()) {
        if (spooled_read(mail, at, &scratch, &piece) != OK) {
            return 0;
        }
        at += retry_hash_lines(piece, &hash);
    }
    return hash;
}
