/* Reads an account of the cluster. For a remote account that is its copy. */
#pragma once

#include "deploy/admin/readers/mail_reader.h"
#include "deploy/admin/verbs/verb.h"

/* `list` sets only imported UIDLs, and `pop3` adds our own. It has no `rights`. The verb outlives the reader, and its
 * arena is not touched after this call. ERR_NOTFOUND: there is no such user. */
MUST_CHECK enum err cluster_reader_open(struct verb *v, const char *address, struct mail_reader **out);
/* The same for an account that has been looked up. The verb has made a call before. */
MUST_CHECK enum err cluster_reader_open_account(struct verb *v, const struct account_ref *account,
                                                struct mail_reader **out);
/* Gives those of the folder's last n UIDs that are small enough to come in a page, without a `message`. */
MUST_CHECK enum err cluster_reader_newest(struct mail_reader *r, const struct reader_folder *folder, uint32_t n,
                                          reader_body_fn fn, void *user);
