/* FETCH: rows from storage a page at a time; responses straight into the output block. */
#pragma once

#include "frontend/imap/content/imap_fetch_parse.h"
#include "frontend/imap/content/imap_page.h"
#include "frontend/imap/session/imap_session.h"

/* "* 12 FETCH (UID 7 FLAGS ())" CRLF. Clients would take NIL for the content, so a message with an item that cannot be
 * read gets no response, and the result is false. If a part of the response has been sent, only the item is left out.
 */
bool imap_fetch_format(struct imap_fetch_run *run, const struct imap_fetch *f, const struct imap_row *row);

/* Whether it asks for one whole message as mbsync does, which takes a NO to mean that the message is gone. */
bool imap_fetch_is_of_mbsync(const struct imap_fetch *f);

/* Fetches the messages (UIDs of the view) and writes the responses. *out_missing: how many of them are gone from
 * storage. */
MUST_CHECK enum err imap_fetch_messages(struct imap_fetch_run *run, const struct imap_fetch *f,
                                        const struct uidset *uids, uint32_t *out_missing);
