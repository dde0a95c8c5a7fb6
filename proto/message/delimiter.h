/* The lines between the parts of a multipart (RFC 2046, 5.1.1). A line is given without its LF. Pure. */
#pragma once

#include "proto/base/slice.h"

/* "--" boundary "--" and the padding that is looked at behind it. */
#define MSG_DELIMITER_BYTES_MAX 512

/* Whether the line can be a delimiter of any boundary. */
static inline bool msg_delimiter_possible(struct slice line)
{
    return line.n >= 2 && line.n <= MSG_DELIMITER_BYTES_MAX && line.p[0] == '-' && line.p[1] == '-';
}

/* Whether such a line is a delimiter of this boundary. out_closing: it is the multipart's last. */
bool msg_delimiter_matches(struct slice line, struct slice boundary, bool *out_closing);
