/* Reads a message from the client: DATA until CRLF.CRLF, BDAT chunk by chunk. It is read to its end whatever goes
 * wrong meanwhile, so that content is never taken for commands. Between two pieces of input the session holds no fiber
 * and no more memory than the message needs. */
#pragma once

#include "frontend/smtp/message/smtp_content.h"
#include "frontend/smtp/session/smtp_session.h"
#include "frontend/smtp/syntax/smtp_dot.h"

struct smtp_chunk {
    uint64_t bytes;
    bool last;
};

struct smtp_data { /* in the transaction's arena */
    struct smtp_session *s;
    struct smtp_dot dot;
    struct smtp_chunk chunk; /* of BDAT: what is still to come */
    struct smtp_content content;
    uint64_t begin_ms;
    uint64_t heard_ms; /* the client's last input */
};

/* Asks for the content, which s->take_input then gets as it comes. */
MUST_CHECK enum err smtp_data_run(struct smtp_session *s);
/* The same for a chunk of BDAT. */
MUST_CHECK enum err smtp_data_chunk(struct smtp_session *s, struct smtp_chunk chunk);
/* Answers DATA or BDAT that was pipelined behind recipients that were all refused (RFC 2920, 3.1; RFC 2033, 4.2). */
MUST_CHECK enum err smtp_data_refuse_unaddressed(struct smtp_session *s);
/* The connection's idle timer while a message is under way: a client that was silent for too long is given up. */
MUST_CHECK enum err smtp_data_tick(struct smtp_session *s);
/* The client is gone, or was cut off, before the end of its message. */
void smtp_data_gone(struct smtp_session *s);
