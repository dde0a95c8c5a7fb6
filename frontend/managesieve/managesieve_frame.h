/* Finds where a command ends, and collects its text. Pure and resumable: feed it bytes in pieces of any size.
 *
 * A command is a line, which goes on behind each literal that ends it. No literal waits for the server, so {n} and {n+}
 * are the same. A command that is refused is skipped with all its literals, so their content is never a command. */
#pragma once

#include "proto/base/buf.h"

#define MANAGESIEVE_LINE_BYTES_MAX 8192 /* of a command without its literals */

enum managesieve_frame_status {
    MANAGESIEVE_FRAME_MORE,
    /* A literal is announced, and literal_bytes has grown. It is collected unless the command is refused. */
    MANAGESIEVE_FRAME_LITERAL,
    MANAGESIEVE_FRAME_LONG, /* the line is too long, and the command is refused */
    MANAGESIEVE_FRAME_DONE  /* the command is over; call managesieve_frame_reset before the next one */
};

/* How much of a literal's announcement the last bytes are. */
enum managesieve_literal_state {
    MANAGESIEVE_LITERAL_STATE_NONE,
    MANAGESIEVE_LITERAL_STATE_OPEN,
    MANAGESIEVE_LITERAL_STATE_NUMBER,
    MANAGESIEVE_LITERAL_STATE_PLUS,
    MANAGESIEVE_LITERAL_STATE_CLOSED,
    MANAGESIEVE_LITERAL_STATE_CR
};

struct managesieve_frame {
    struct buf text; /* as it was sent, with its line end; nothing of a refused command */
    bool refused;
    uint64_t line_bytes;
    uint64_t line_bytes_max; /* MANAGESIEVE_LINE_BYTES_MAX, unless managesieve_frame_widen was called */
    uint64_t literal_bytes;  /* announced by this command so far */
    uint64_t literal_left;
    enum managesieve_literal_state state;
    uint64_t number; /* in the literal's header */
};

/* The caller bounds the literals: it refuses those that it has no room for. */
void managesieve_frame_init(struct managesieve_frame *f);
/* Wipes and frees the text. The frame is ready for the next command, and needs no other end. */
void managesieve_frame_reset(struct managesieve_frame *f);
/* Allows this command a longer line. */
void managesieve_frame_widen(struct managesieve_frame *f, size_t line_bytes_max);
/* Drops what the command has brought, and skips its rest. */
void managesieve_frame_refuse(struct managesieve_frame *f);
/* Takes some bytes from the front of `in`, which is not empty. ERR_NOMEM. */
MUST_CHECK enum err managesieve_frame_feed(struct managesieve_frame *f, struct slice in, size_t *out_consumed,
                                           enum managesieve_frame_status *out_status);
