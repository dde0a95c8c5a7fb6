/* Finds the directories of a Maildir's folders. It blocks. */
#pragma once

#include "deploy/admin/readers/maildir/files/tree.h"

enum walk_kind {
    WALK_FOLDER,    /* it has something of a mailbox, or cannot be opened */
    WALK_DIRECTORY, /* it has nothing of one */
    WALK_LINK,      /* a symbolic link, to whatever */
};

struct walk_entry {
    const char *path; /* below the Maildir */
    enum walk_kind kind;
    dev_t device;
    ino_t inode;
    struct walk_entry *next;
};

/* The list lies in the arena, and has children before their parents. It lacks the Maildir itself. In the layout fs it
 * ends one level below the deepest folder that can be stored. */
MUST_CHECK enum err walk_folders(const struct tree_dir *root, bool fs, struct arena *arena, struct walk_entry **out,
                                 struct buf *why);
