/* What Courier keeps in files of its own: keywords, rights, and POP3's UIDLs and order. The functions block, and do
 * nothing if the folder lacks those files. They report bad ones as side_file.h has it, set *io_damaged for a damaged
 * one, and fail only with ERR_NOMEM. */
#pragma once

#include "deploy/admin/readers/mail_reader.h"
#include "deploy/admin/readers/maildir/files/file_list.h"

#define COURIER_ACL "courierimapacl"
#define COURIER_KEYWORDS "courierimapkeywords"
#define COURIER_POP3 "courierpop3dsizelist"
#define COURIER_SUBSCRIPTIONS "courierimapsubscribed"

/* Sets `keywords` of the files. */
MUST_CHECK enum err courier_keywords(const struct reader_options *options, const struct tree_dir *folder,
                                     struct file_list *s, bool *io_damaged);
/* Sets `uidl` and `place` in the files' records. */
MUST_CHECK enum err courier_pop3(const struct reader_options *options, const struct tree_dir *folder,
                                 struct file_list *s, bool *io_damaged);
/* Whether the folder's ACL cannot be read, or has more than the entries that Courier gives to each folder. */
bool courier_may_share(const struct tree_dir *folder);

/* Their pure parts. They take the lines that are valid, and give the number of the first other one, or 0. */
MUST_CHECK enum err courier_keywords_parse(struct slice text, struct file_list *s, size_t *out_bad_line);
MUST_CHECK enum err courier_pop3_parse(struct slice text, struct file_list *s, size_t *out_bad_line);
