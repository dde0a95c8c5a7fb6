/* One message that a client sends, on its way to storage: only a few chunks of it are in memory.
 *
 * Lines are stored with CRLF, also those that a client ends in LF: otherwise the protocols would report different
 * sizes. Binary parts are encoded before that (proto/message/binary.h), so that their octets survive. */
#pragma once

#include "frontend/backend/upload.h"

struct imap_new_message {
    struct msg_binary *binary; /* NULL: nothing is encoded */
    struct msg_parser *parser;
    struct upload *upload;
    uint64_t taken_bytes; /* as they came */
    uint8_t last;         /* the byte that was stored last */
};

/* m: zero. bytes: as upload_begin's hint. binary: the message may have parts in the transfer encoding "binary". */
MUST_CHECK enum err imap_new_message_begin(struct imap_new_message *m, struct backend *b,
                                           const struct upload_commit_shard *at, uint64_t bytes, bool binary);
/* Fails as upload_write does, and with ERR_LIMIT if a binary message's header is too large. */
MUST_CHECK enum err imap_new_message_write(struct imap_new_message *m, struct slice bytes);
/* Whether binary octets can be written next. Without an encoder, an LF among them would get a CR. */
bool imap_new_message_takes_binary(const struct imap_new_message *m, struct slice bytes);
/* Ends the message and sends the request with it. Returns as backend_call does. */
MUST_CHECK enum err imap_new_message_send(struct imap_new_message *m, Pb__OpAppend req, struct arena *arena,
                                          const Pb__OpAppendResult **out_result, struct backend_reply *out);
/* Also drops what was uploaded and not sent. It leaves zeros. */
void imap_new_message_fini(struct imap_new_message *m);
