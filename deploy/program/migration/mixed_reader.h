/* A source that has both IMAP and Maildir files. The protocols say what is true, and the files spare the server the
 * reading of bodies. A file is taken only if its UIDVALIDITY, UID, date and size are what the server has said.
 * Scripts come from files if the source has no ManageSieve. */
#ifndef DEPLOY_PROGRAM_MIGRATION_MIXED_READER_H
#define DEPLOY_PROGRAM_MIGRATION_MIXED_READER_H

#include "deploy/program/migration/mail_reader.h"
#include "proto/schema/setting.pb-c.h"

/* Takes the server's reader over and puts the mixed one in its place, unless it fails with ERR_NOMEM. Files that cannot
 * be used give a note, and their bodies come from the server. The source outlives the reader. */
MUST_CHECK enum err mixed_reader_wrap(const Pb__Source *source, const struct reader_options *options,
                                      struct mail_reader **io_reader);

#endif /* DEPLOY_PROGRAM_MIGRATION_MIXED_READER_H */
