/* Reads an account from the files of a Dovecot or Courier Maildir (deploy/docs/operating/maildir.md). */
#pragma once

#include "deploy/admin/readers/mail_reader.h"
#include "proto/schema/setting.pb-c.h"

/* The source outlasts the reader. ERR_NOTFOUND: the Maildir does not exist. Each failure has a reason. */
MUST_CHECK enum err maildir_reader_open(const Pb__Source *source, const struct reader_options *options,
                                        struct mail_reader **out, struct buf *why);

/* Only sets the account's scripts, for a source whose mail comes by IMAP. Scripts that cannot be read are problems, and
 * set `partial`. ERR_NOMEM. */
MUST_CHECK enum err maildir_scripts_read(const Pb__Source *source, const struct reader_options *options,
                                         struct arena *arena, struct reader_account *io);

/* Checks a source's paths, namespace and format of UIDLs, and touches no file. ERR_INVAL, with a sentence. */
MUST_CHECK enum err maildir_source_check(const Pb__Source *source, struct buf *why);
/* Whether a valid path lacks %n and %u, so that several accounts would get the same files. */
bool maildir_path_is_shared(const char *pattern);
