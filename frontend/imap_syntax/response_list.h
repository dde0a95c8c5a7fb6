/* The folder's name in a server's LIST or LSUB response (RFC 9051 7.3.1, RFC 5258). Pure. */
#pragma once

#include "frontend/imap_syntax/imap_parse.h"

/* Reads the name and the rest of the response. A name without quotes reaches to the next space, since servers omit
 * quotes that the grammar asks for. False if anything but spaces or extended data follows: that may be a part of the
 * name, and the shorter name may be another folder's. `out` points into the text or the cursor's arena. */
bool response_list_name_parse(struct imap_cursor *c, struct slice *out);
