/* A message as DATA carries it (RFC 5321, 4.5.2): a dot at the start of a line is doubled. A lone CR or LF becomes
 * CRLF, so that no server can see an end of the message where we see none. Pure and resumable. */
#pragma once

#include <stdbool.h>

#include "proto/base/err.h"
#include "proto/base/slice.h"

/* Begins with write and user set, and the rest zeroed. */
struct relay_stuff {
    enum err (*write)(void *user, struct slice bytes);
    void *user;
    bool in_line;  /* the present line has bytes */
    bool after_cr; /* the last byte was a CR, and its LF is written already */
};

MUST_CHECK enum err relay_stuff_write(struct relay_stuff *s, struct slice in);
/* Ends the last line, and writes the final dot. */
MUST_CHECK enum err relay_stuff_end(struct relay_stuff *s);
