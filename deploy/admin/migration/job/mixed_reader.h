/* A source that has both IMAP and Maildir files. The protocols say what is true, and the files spare the server the
 * reading of bodies. A file is taken only if its UIDVALIDITY, UID, date and size are what the server has said.
 * Scripts come from files if the source has no ManageSieve. */
#pragma once

#include "deploy/admin/readers/mail_reader.h"
#include "proto/schema/setting.pb-c.h"

/* Takes the server's reader over and puts the mixed one in its place, unless it fails with ERR_NOMEM. Files that cannot
 * be used give a note, and their bodies come from the server. The source outlives the reader. */
MUST_CHECK enum err mixed_reader_wrap(const Pb__Source *source, const struct reader_options *options,
                                      struct mail_reader **io_reader);
/* The folders that the files of such a reader have in one layout, sorted, under the names that the server would give
 * them. They lie in the arena. It follows `account`. */
MUST_CHECK enum err mixed_reader_folders(struct mail_reader *base, Pb__Source__Layout layout, struct arena *arena,
                                         struct reader_account *out, struct buf *why);
