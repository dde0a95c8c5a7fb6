/* What the directories of a Maildir tell of Dovecot's mail_location. The entries are those of a walk in the layout fs.
 * It blocks. */
#pragma once

#include "deploy/admin/readers/maildir/files/walk.h"

struct layout {
    /* DIRNAME=: each folder has its messages in a directory of this name. Empty: there is none. */
    const char *dirname;
    bool dirname_guessed;  /* INBOX does not show it, so the directories might be folders */
    const char *plus_plus; /* the path of a folder that lies as in Maildir++, or NULL */
    const char *fs;        /* that of one besides INBOX that lies as in the layout fs */
};

/* The texts are the entries'. */
struct layout layout_of(const struct tree_dir *root, const struct walk_entry *entries);
