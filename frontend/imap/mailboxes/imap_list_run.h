/* LIST and LSUB as commands: reads the folders of the session's account, and of those that share with it. */
#pragma once

#include "frontend/imap/mailboxes/imap_list.h"

/* Writes the responses. It fails if an owner's shard does not answer: a short list would look like deleted folders. */
MUST_CHECK enum err imap_list_run(struct imap_session *s, const struct imap_list *l);
