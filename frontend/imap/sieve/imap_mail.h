/* A stored message as a script sees it. It is read from storage only as far as somebody asks, and what has been read is
 * spooled, in a file if it is large. Calls fail as imap_call and spooled_write do, and with ERR_EXPUNGED. */
#pragma once

#include "frontend/imap/session/imap_session.h"
#include "frontend/mail/spool/spooled_message.h"
#include "frontend/sieve/sieve.h"

struct imap_mail {
    /* The caller sets these, and initialises `spooled`. */
    struct imap_session *s;
    struct mailbox_id mailbox;
    uint32_t uid;
    uint32_t bytes;
    int64_t internal_s;
    struct imap_flags flags;
    bool cached_only;               /* reads do not wait for the archive's bucket */
    struct spooled_message spooled; /* the first read_bytes of the message */
    uint32_t read_bytes;
};

void imap_mail_fini(struct imap_mail *m);

/* Reads the header. The view reads the body when it is asked for it. */
MUST_CHECK enum err imap_mail_view(struct imap_mail *m, struct sieve_message *out);
/* Afterwards `spooled` is the whole message. */
MUST_CHECK enum err imap_mail_read_all(struct imap_mail *m);
/* Stores a new message of this one's body and date, and of other fields and flags. */
MUST_CHECK enum err imap_mail_append(struct imap_mail *m, const struct imap_location *to, struct slice header,
                                     const struct imap_flags *flags);
