/* The maildrop as it was at login: UIDs and sizes of INBOX, and the marks of DELE and RETR. Imported messages that
 * have a place come first, in its order. The others follow in UID order. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "frontend/backend/backend.h"
#include "proto/base/uidset.h"

#define POP3_OWN_UIDL_BYTES 16
/* The sessions of one account in a process may together list this many times `messages_max` messages. */
#define POP3_FULL_DROPS_MAX 8

struct pop3_origin;

struct pop3_drop { /* zeroed = empty */
    struct account_id account;
    uint64_t mailbox;
    uint32_t uidvalidity;
    uint32_t n;
    uint32_t cap;
    uint32_t *uids;
    uint32_t *sizes;  /* octets as stored */
    uint8_t *deleted; /* one byte a message */
    uint32_t n_deleted;
    uint64_t octets;             /* of those not marked */
    uint8_t *retrieved;          /* one byte a message */
    struct uidset unsent;        /* RETR or TOP has failed for these, so DELE is refused */
    struct pop3_origin *origins; /* one a message; NULL: none is imported */
    struct buf uidls;            /* with `origins`: the imported unique-ids */
};

/* Fills an empty drop (fiber) with the messages_max oldest messages. On an error it is empty again.
 * Returns ERR_OVERLOAD if the account's other sessions already list too many messages. */
MUST_CHECK enum err pop3_drop_open(struct pop3_drop *d, struct backend *b, struct account_ref *a,
                                   uint32_t messages_max);
void pop3_drop_fini(struct pop3_drop *d);

/* index < n. */
void pop3_drop_mark(struct pop3_drop *d, uint32_t index);
/* Forgets the marks of both DELE and RETR. */
void pop3_drop_unmark_all(struct pop3_drop *d);

/* Sets \Seen on the messages that were retrieved and are not to be deleted (fiber). */
MUST_CHECK enum err pop3_drop_set_seen(const struct pop3_drop *d, struct backend *b, struct account_ref *a);

/* Removes the marked messages, at most 1,000 in each operation (fiber). A message that is gone already counts as
 * removed. The removed messages are unmarked, so after an error the others still have their marks. */
MUST_CHECK enum err pop3_drop_commit(struct pop3_drop *d, struct backend *b, struct account_ref *a);

/* Our own unique-id (RFC 1939, 7): hex digits of UIDVALIDITY and UID, which are never used again for another message.
 */
void pop3_uidl_own(uint32_t uidvalidity, uint32_t uid, char out[POP3_OWN_UIDL_BYTES + 1]);
/* The unique-id that the message was imported with, which lies in the drop. Otherwise our own, in `space`. */
struct slice pop3_drop_uidl(const struct pop3_drop *d, uint32_t index, char space[POP3_OWN_UIDL_BYTES + 1]);
