/* What APPEND and REPLACE share: reads the messages of the command from the client and stores them, all or none.
 *
 * Each message but the last is staged in storage, where nobody sees it. The request of the last one stores them all in
 * one entry. So a single message takes one request, and a frontend that dies leaves only what expires by itself.
 * Several messages are staged at the same time, each on a fiber of its own, so that they share storage's flushes. */
#pragma once

#include "frontend/imap/append/imap_append_parse.h"
#include "frontend/imap/session/imap_session.h"

#define IMAP_LIMITS_APPEND                                                                                             \
    "A limit was exceeded: 1000 messages, 10000 parts, 512 MiB and 128 KiB of keywords a command; 1024 keywords a "    \
    "mailbox, 255 octets each, 64000 together"

struct imap_appended {
    const char *code; /* "APPENDUID ...", in the command's arena; NULL: the session may not know the UIDs */
    bool replaced;    /* the same entry has expunged the message. It does not if that is in another account */
};

/* replace_uid: a message of the selected mailbox whose place the new one takes, or 0.
 *
 * On an error nothing was stored, unless storage's answer was lost. cmd->reply may be set then, and s->frame may stand
 * at the header of a literal that has not been read. */
MUST_CHECK enum err imap_append(struct imap_session *s, struct imap_command *cmd, struct imap_append_args *args,
                                uint32_t replace_uid, struct imap_appended *out);
