/* What the parts of the reader share. Each part is one function of struct reader_ops, or fills a part of its result. */
#pragma once

#include "deploy/admin/readers/maildir/files/tree.h"
#include "deploy/admin/readers/maildir/format/disk_name.h"
#include "deploy/admin/readers/maildir/maildir_reader.h"

struct reading {
    struct mail_reader base;
    const Pb__Source *source;
    struct reader_options options;
    struct disk_naming naming;
    struct tree_dir root;
    struct file_list *listed; /* of the last `list`, in its arena */
};

/* The folders and subscriptions. A folder's `own` is its path below the Maildir. */
MUST_CHECK enum err maildir_read_folders(struct reading *r, struct arena *arena, struct reader_account *account,
                                         struct buf *why);
/* Scripts that cannot be read are problems, and set `partial`. ERR_NOMEM. */
MUST_CHECK enum err maildir_read_scripts(struct reading *r, struct arena *arena, struct reader_account *account);
/* A message's `own` is its struct listed_file. */
MUST_CHECK enum err maildir_read_list(struct mail_reader *reader, const struct reader_folder *folder,
                                      struct arena *arena, struct reader_list *out, struct buf *why);
MUST_CHECK enum err maildir_read_bodies(struct mail_reader *reader, const struct reader_folder *folder,
                                        const struct reader_message *const *wanted, size_t n, reader_body_fn fn,
                                        void *user, struct buf *why);
