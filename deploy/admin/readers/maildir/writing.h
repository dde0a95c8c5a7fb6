/* What the parts of the writer share. */
#pragma once

#include "deploy/admin/readers/maildir/files/output.h"
#include "deploy/admin/readers/maildir/format/disk_name.h"
#include "deploy/admin/readers/maildir/maildir_writer.h"

#define WRITING_SCRIPTS "sieve"

struct writing {
    struct mail_reader *from;
    const struct maildir_export *how;
    struct disk_naming naming;
    struct tree_dir root;
    struct maildir_export_counts counts;
    struct buf *why;
};

/* Makes the directory hold exactly the listed messages. A body that cannot be read is reported as a problem.
 * ERR_NONEMPTY: it has mail that no export wrote, and nothing was changed. */
MUST_CHECK enum err maildir_write_folder(struct writing *w, const struct reader_folder *folder, const char *path,
                                         const struct reader_list *list, struct arena *arena);
/* Removes the mailbox in a directory. The directory stays. ERR_NONEMPTY as above. */
MUST_CHECK enum err maildir_write_folder_remove(struct writing *w, const char *path);

/* These two take the directory above the Maildir. The first fails if an active script is there that no export wrote;
 * `ours` says that the directory of scripts is an earlier export's. */
MUST_CHECK enum err maildir_write_scripts_check(const struct tree_dir *home, bool ours, struct buf *why);
MUST_CHECK enum err maildir_write_scripts(struct writing *w, const struct tree_dir *home,
                                          const struct tree_dir *scripts, const struct reader_account *account,
                                          struct arena *arena);
