/* The content of a message, whether DATA or BDAT brings it: our fields are added, the header is filtered and checked,
 * and the result goes to the signer and to storage, after a wait if it must be checked first. A binary message is
 * checked as it came, and converted after that. Nothing here fails: what goes wrong becomes the verdict, and from then
 * on bytes are only counted. Blocks in the backend. */
#pragma once

#include "frontend/mail/downgrade.h"
#include "frontend/smtp/message/smtp_binary.h"
#include "frontend/smtp/message/smtp_body.h"
#include "frontend/smtp/message/smtp_inspect.h"
#include "frontend/smtp/syntax/smtp_head.h"

struct smtp_content {
    struct smtp_session *session;
    struct smtp_status verdict; /* of the whole message; 250 unless it is refused */
    uint64_t bytes;             /* received from the client */
    struct smtp_head head;
    bool holds_header; /* A submission's header is collected in `held`, and repaired before `head` sees it. */
    struct buf held;
    bool inspected; /* it is spooled in `inspect` on its way to `body` */
    struct smtp_inspect inspect;
    bool replaced;               /* The client has sent a late bounce, and `inspect` has our DSN in its place. */
    struct smtp_binary binary;   /* under BINARYMIME */
    struct downgrade *downgrade; /* of a user's message that leaves; else NULL */
    struct smtp_body body;
    struct submit_content outgoing;
    struct buf date; /* the fields that may be added */
    struct buf message_id;
    Pb__TraceAuthor author; /* the envelope points to it */
    char header_from[TRACE_FROM_BYTES_MAX + 1];
};

void smtp_content_init(struct smtp_content *c, struct smtp_session *s);
void smtp_content_fini(struct smtp_content *c);
void smtp_content_begin(struct smtp_content *c);
void smtp_content_write(struct smtp_content *c, struct slice bytes);
void smtp_content_refuse(struct smtp_content *c, struct smtp_status why);
/* Unless the message is refused as a whole, the envelope has the outcome for each recipient afterwards. */
void smtp_content_commit(struct smtp_content *c);

static inline bool smtp_content_refused(const struct smtp_content *c)
{
    return c->verdict.code != 250;
}
