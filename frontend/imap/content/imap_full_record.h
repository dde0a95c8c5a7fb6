/* The full record of a message whose stored one lacks something (proto/message/message.h): made from the message when a
 * client asks for it, and kept for a while in memory that all sessions of the process share, since clients ask for part
 * after part.
 *
 * The process makes a few records at a time, and fewer for one account; the memory of kept records has a limit, too. A
 * session that sends a long text copies it in pieces and finds the record again for each piece, so a slow client does
 * not keep a record in memory. */
#pragma once

#include "frontend/imap/content/imap_fetch_item.h"
#include "proto/message/message.h"

/* What is needed of the record: for its ENVELOPE only the message's header is read. In this order: a record that was
 * made for a later one serves for an earlier one. */
enum imap_full_record_part { IMAP_FULL_RECORD_ENVELOPE, IMAP_FULL_RECORD_ALL };

/* Called with the record under a lock: must be quick, and neither block nor come back here. */
typedef enum err (*imap_full_record_fn)(void *ctx, const struct msg_record *whole);

/* Finds or makes the record of a message of the view's mailbox, and gives it to fn. ERR_EXPUNGED; ERR_OVERLOAD when too
 * many others are being made for too long; errors of the backend and of fn. */
MUST_CHECK enum err imap_full_record_use(struct imap_fetch_run *run, uint32_t uid, enum imap_full_record_part part,
                                         imap_full_record_fn fn, void *ctx);

/* Writes one of the record's texts: field is an offset in struct msg_record. When it cannot be had any more, the
 * connection ends, as its beginning may have been sent. */
void imap_full_record_format(struct imap_fetch_run *run, uint32_t uid, size_t field);

/* A row came without texts that were asked for: makes sure that they can be had, before the response begins. */
MUST_CHECK enum err imap_full_record_prepare(struct imap_fetch_run *run, const struct imap_row *row, uint32_t columns);
