/* The reader of an account on a source's servers: IMAP, with POP3 and ManageSieve beside it (README.md). */
#pragma once

#include "deploy/admin/readers/mail_reader.h"
#include "frontend/source/source.h"

/* It connects at its first call. The sources and the source outlast it. ERR_INVAL: there is neither a master user
 * nor the user's password. */
MUST_CHECK enum err protocols_reader_open(struct sources *sources, const Pb__Source *source,
                                          const struct reader_options *options, struct mail_reader **out,
                                          struct buf *why);
/* The IMAP session of such a reader, which lasts as long as it does. */
struct imap_client *protocols_reader_session(struct mail_reader *r);
