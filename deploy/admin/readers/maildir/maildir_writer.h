/* Copies an account from any reader into a Maildir for Dovecot (deploy/docs/operating/maildir.md). It blocks. */
#pragma once

#include "deploy/admin/readers/mail_reader.h"

struct maildir_export {
    const char *dir;               /* is made if it is missing. The scripts go to ../sieve */
    bool fs;                       /* the layout A/B; else .A.B */
    struct reader_options options; /* the address, and who takes notes and problems */
    /* Called for each folder that is on disk, with its name as doveadm takes it. An error ends the export. */
    enum err (*folder_done)(void *user, const char *name, const struct reader_list *list);
    /* Called as messages are found in place or written. May be NULL. */
    void (*advance)(void *user, size_t messages);
};

struct maildir_export_counts {
    uint64_t folders;
    uint64_t messages; /* that the Maildir has now */
    uint64_t added;
    uint64_t updated;
    uint64_t removed;
    uint64_t bytes; /* of the added ones */
};

/* After OK all is durable, except what was reported as a problem. A directory that is neither empty nor an earlier
 * export of this address in this layout is ERR_NONEMPTY, and a name that the layout cannot have is ERR_UNSUPPORTED; no
 * file is written then. Each failure has a reason. A run that failed or was killed is simply repeated. */
MUST_CHECK enum err maildir_export(struct mail_reader *from, const struct maildir_export *how,
                                   struct maildir_export_counts *out, struct buf *why);
