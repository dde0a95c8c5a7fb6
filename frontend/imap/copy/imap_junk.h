/* Tells imap_server_config.on_junk what users put into the \Junk folder or take out of it. Nothing here can fail a
 * command, and nothing is done without that callback. */
#pragma once

#include "frontend/imap/copy/imap_copy.h"

/* `to` has got the messages. Both ask storage about it, unless it is the same one as the last time. What a guest puts
 * into a share is not reported: it must not train the owner's filter. */
void imap_junk_copied(struct imap_session *s, const struct imap_location *to, const struct imap_copied *copied);
void imap_junk_appended(struct imap_session *s, const struct imap_location *to, const Pb__OpAppendResult *appended,
                        uint32_t first_uid);
