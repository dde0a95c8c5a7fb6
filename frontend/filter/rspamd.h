/* Builds a request to Rspamd, and applies its answer to the message. No I/O. */
#pragma once

#include "frontend/filter/filter_kind.h"

/* Rspamd closes the connection when the header of a request passes 80 KiB. */
#define RSPAMD_FIELDS_BYTES_MAX (72 * 1024)
/* An answer lists the hosts of up to 10,240 links. */
#define RSPAMD_ANSWER_BYTES_MAX (4 * 1024 * 1024)

/* The header fields of a request: client, verdicts and envelope. Recipients for which the limit of `out` has no room
 * are left out. ERR_NOMEM. */
MUST_CHECK enum err rspamd_request_fields(const struct filter_call *call, struct buf *out);

/* Changes the message's header as the answer says, and fills `out`. Bytes of `body` that are not UTF-8 are overwritten.
 * ERR_PROTOCOL with the reason in why: it is no verdict, and the message is as it was. */
MUST_CHECK enum err rspamd_answer_apply(const struct filter_call *call, uint64_t status, struct buf *body,
                                        struct filter_outcome *out, struct buf *why);
/* Reads an answer of /learnspam or /learnham. ERR_EXISTS: there was nothing to learn. ERR_PROTOCOL with the reason in
 * why. */
MUST_CHECK enum err rspamd_answer_learned(uint64_t status, struct slice body, struct buf *why);
/* Removes the fields that only we may write. */
void rspamd_fields_remove(struct spooled_message *message);
