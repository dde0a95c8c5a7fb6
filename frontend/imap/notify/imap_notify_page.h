/* A page of ReadFolderChanges as the responses of RFC 5465, 5: LIST, METADATA and STATUS. */
#pragma once

#include "frontend/imap/notify/imap_notify.h"

/* One report of one source. */
struct imap_notify_pass {
    struct imap_session *s;
    const struct imap_notify_spec *spec;
    struct imap_notify_source *source;
    bool starts;           /* the command runs: the client is not told that a folder is new, but that it lacks access */
    bool announces;        /* the owner is new to the session, and so are all its folders */
    uint64_t quiet_modseq; /* mailboxes that have not changed after it get no STATUS */
};

/* The page's names are changed to the client's. It may call the session's own account, for the subscriptions of shared
 * folders; after an error nothing was written. */
MUST_CHECK enum err imap_notify_page(const struct imap_notify_pass *p, Pb__ReadFolderChangesResult *r,
                                     struct arena *arena);

/* The level that has an owner's folders below it, in the arena; NULL when that is full. */
char *imap_notify_root(const struct imap_session *s, const char *owner, struct arena *arena);
/* All folders of the source have moved with its address, or with NULL they are gone. */
MUST_CHECK enum err imap_notify_owner_changed(const struct imap_notify_pass *p, const char *address,
                                              struct arena *arena);
