/* What Courier keeps in files of its own: keywords, and POP3's UIDLs and order. The functions block, and do nothing if
 * the folder lacks those files. */
#ifndef DEPLOY_PROGRAM_MIGRATION_MAILDIR_COURIER_H
#define DEPLOY_PROGRAM_MIGRATION_MAILDIR_COURIER_H

#include "deploy/program/migration/maildir/file_list.h"

#ifdef __cplusplus
extern "C" {
#endif

#define COURIER_KEYWORDS "courierimapkeywords"
#define COURIER_POP3 "courierpop3dsizelist"
#define COURIER_SUBSCRIPTIONS "courierimapsubscribed"

/* Sets `keywords` of the files. */
MUST_CHECK enum err courier_keywords(const struct tree_dir *folder, struct file_list *s, struct buf *why);
/* Sets `uidl` and `place` in the files' records. */
MUST_CHECK enum err courier_pop3(const struct tree_dir *folder, struct file_list *s, struct buf *why);

/* Their pure parts. ERR_CORRUPT, ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err courier_keywords_parse(struct slice text, struct file_list *s);
MUST_CHECK enum err courier_pop3_parse(struct slice text, struct file_list *s);

#ifdef __cplusplus
}
#endif

#endif /* DEPLOY_PROGRAM_MIGRATION_MAILDIR_COURIER_H */
