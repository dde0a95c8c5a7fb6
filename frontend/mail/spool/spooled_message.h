/* A message that waits in the frontend while it is checked. Its header is in memory, where fields can be changed, and
 * its body is in a spool. Lines of the header end in CRLF. */
#pragma once

#include "frontend/mail/spool/spool.h"
#include "proto/base/arena.h"

#define SPOOLED_HEADER_BYTES_MAX (1024 * 1024)
#define SPOOLED_PIECE_BYTES (32 * 1024)

enum spooled_state {
    SPOOLED_HEADER, /* no empty line has come */
    SPOOLED_BODY,
    SPOOLED_CUT /* the header is too long: `body` has the rest of it, too */
};

struct spooled_message {
    enum spooled_state state;
    struct buf header; /* the fields, without the empty line */
    struct spool body;
};

void spooled_init(struct spooled_message *h, struct spool_place *place);
void spooled_fini(struct spooled_message *h);
/* out_body: those of the bytes that are behind the empty line. Fails as spool_write does. */
MUST_CHECK enum err spooled_write(struct spooled_message *h, struct slice bytes, struct slice *out_body);
/* The same for a writer that takes no interest in the body. It fits a callback, whose user pointer is the message. */
MUST_CHECK enum err spooled_append(void *message, struct slice bytes);
/* Of the whole message. */
uint64_t spooled_bytes(const struct spooled_message *h);
/* At most SPOOLED_PIECE_BYTES of the whole message from the offset on, and none at the end. They lie in the message or
 * in `scratch`, a buf with the limit SPOOLED_PIECE_BYTES. ERR_IO, ERR_NOMEM. */
MUST_CHECK enum err spooled_read(const struct spooled_message *h, uint64_t offset, struct buf *scratch,
                                 struct slice *out);
/* Computes the message's digest (proto/mail/late_digest.h), in the arena. ERR_IO, ERR_NOMEM. */
MUST_CHECK enum err spooled_late_digest(const struct spooled_message *h, struct arena *arena, struct slice *out);

/* A view of the message with other fields, which only reads. It owns nothing, and must not be finished. */
struct spooled_message spooled_with_header(const struct spooled_message *h, struct slice header);

/* Changes of the header. A value is what stands behind "Name: ". Its line ends become CRLF, and each further line
 * begins with white space. ERR_INVAL: no field can have this name. ERR_LIMIT: the header would be too long. ERR_NOMEM.
 */
#define SPOOLED_LAST UINT32_MAX
/* position: how many fields stand before the new one. */
MUST_CHECK enum err spooled_field_insert(struct spooled_message *h, uint32_t position, struct slice name,
                                         struct slice value);
/* Replaces the nth field of that name, counted from 1, or adds one at the end. */
MUST_CHECK enum err spooled_field_replace(struct spooled_message *h, struct slice name, uint32_t nth,
                                          struct slice value);
/* Replaces all fields. */
MUST_CHECK enum err spooled_header_replace(struct spooled_message *h, struct slice fields);
/* nth 0: all of that name. */
void spooled_field_remove(struct spooled_message *h, struct slice name, uint32_t nth);
/* Removes the Authentication-Results fields that claim this name. Yields. */
void spooled_results_drop(struct spooled_message *h, const char *authserv_id);
/* The last change. A message that was cut gets an empty line behind its fields, so that no reader takes for a field
 * what nobody has looked at. */
MUST_CHECK enum err spooled_end_cut_header(struct spooled_message *h);
