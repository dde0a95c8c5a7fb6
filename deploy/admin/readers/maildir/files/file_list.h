/* Matches the records of a folder's uidlist with the files in cur and new, while a server renames them. It blocks. */
#pragma once

#include "deploy/admin/readers/maildir/files/tree.h"
#include "deploy/admin/readers/maildir/format/uidlist.h"

#define FILE_LIST_ROUNDS_MAX 16

/* The directories that hold a folder's messages. */
struct file_dirs {
    struct tree_dir cur;
    struct tree_dir fresh; /* "new". A copy may lack it, and then its fd is -1 */
};

void file_dirs_close(struct file_dirs *dirs);
#define SCOPED_FILE_DIRS(d) SCOPED(file_dirs_close) struct file_dirs d = {.cur.fd = -1, .fresh.fd = -1}
MUST_CHECK enum err file_dirs_open(const struct tree_dir *folder, struct file_dirs *out, struct buf *why);

struct listed_file {
    struct uidlist_record record; /* its UID is 0 if the uidlist has none */
    const char *name;             /* as it was seen last; NULL: never */
    bool in_new;
    bool regular;
    bool empty;
    uint32_t bytes;
    unsigned round; /* in which it was seen last */
    ino_t inode;
    struct timespec modified;
    int64_t changed_s;
    const char *keywords;     /* from Courier's files */
    struct listed_file *next; /* of those without a record */
};

/* All of it lies in the arena. */
struct file_list {
    struct arena *arena;
    struct listed_file **files; /* those with a record, by UID; then the others, by time and name */
    size_t n;
    size_t n_recorded;
    unsigned round;
    struct listed_file **slots; /* a hash table of the files */
    size_t mask;
};

/* A record without a file is left out, once it is sure that no rename has hidden the file. */
MUST_CHECK enum err file_list_read(const struct file_dirs *dirs, const struct uidlist *uidlist, struct arena *arena,
                                   struct file_list *out, struct buf *why);
/* Begins another round, and learns the present names of the files. */
MUST_CHECK enum err file_list_refresh(struct file_list *s, const struct file_dirs *dirs, struct buf *why);
/* The name counts up to ":". NULL: there is no such file. */
struct listed_file *file_list_find(const struct file_list *s, struct slice name);
/* Whether a further change of this file or directory is sure to change its times. Clocks of file systems are coarse. */
bool file_is_settled(const struct stat *st);
