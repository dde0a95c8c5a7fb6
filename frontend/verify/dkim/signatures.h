/* Checks the DKIM signatures (RFC 6376, 8463) and the ARC chain (RFC 8617) of a message whose body streams by. */
#pragma once

#include "frontend/verify/resolver.h"
#include "frontend/verify/verdict.h"

struct signatures;

/* header: the fields, each with its CRLF; it stays as it is until signatures_finish. Asks for the keys, and does not
 * wait for them. Yields. All memory is the arena's. ERR_NOMEM. */
MUST_CHECK enum err signatures_begin(struct resolver *dns, struct slice header, struct arena *arena,
                                     struct signatures **out);
/* What follows the empty line, in pieces of any size. Never blocks. */
void signatures_write(struct signatures *s, struct slice body);
/* Sets v->dkim and v->arc. Blocks in DNS. */
void signatures_finish(struct signatures *s, struct resolver *dns, int64_t now_s, struct verdicts *v);
