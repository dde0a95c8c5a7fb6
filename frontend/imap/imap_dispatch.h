/* From the text of a command to its tagged reply. */
#pragma once

#include "frontend/imap/session/imap_session.h"

/* Runs one complete command: parse, run, untagged updates, tagged reply. The text must stay until it returns. */
void imap_dispatch(struct imap_session *s, struct slice text);
/* The same for one that was parsed. */
void imap_dispatch_parsed(struct imap_session *s, struct imap_command *cmd);
/* Answers a command that does not run. */
void imap_dispatch_refusal(struct imap_session *s, struct slice tag, struct imap_reply reply);
/* BAD, and BYE when there were too many in a row. */
void imap_dispatch_bad(struct imap_session *s, struct slice tag, const char *reason);
