/* The files that a server keeps beside the messages: uidlists, keywords, subscriptions and UIDLs. A bad one never keeps
 * mail from being copied.
 *
 * One that is damaged is a note, since the old server has lost its content too. One that cannot be read is a problem,
 * since the old server may well read it. Both name the file and what is lost. */
#pragma once

#include "deploy/admin/readers/mail_reader.h"
#include "deploy/admin/readers/maildir/files/tree.h"

struct side_file {
    const struct reader_options *options;
    const struct tree_dir *dir;
    const char *name;
    const char *loss; /* a clause that says what is lost with it */
    bool *damaged;    /* is set when damage is reported. It may be NULL */
    bool unreadable;  /* this has been reported */
};

/* Replaces the content of `out`. It is empty if the file is missing or unreadable. It blocks. ERR_NOMEM. */
MUST_CHECK enum err side_file_read(struct side_file *f, struct buf *out);
/* Reports a failure of tree.h to reach the file, unless it is ERR_NOMEM, which is returned. */
MUST_CHECK enum err side_file_fail(struct side_file *f, enum err e, const struct buf *why);
/* Reports that the file is damaged from this line on. It does nothing for 0, or after `unreadable`. */
void side_file_note_damage(const struct side_file *f, size_t line);
