/* Looks at a few Maildirs of a source for `source add`: who has written them, how their folders lie, and whether the
 * options fit. It needs no account, reads no message, and blocks. */
#pragma once

#include "deploy/admin/readers/mail_reader.h"
#include "proto/schema/setting.pb-c.h"

/* Of the options only `report` and `user` count. A note says what is seen, and a problem is an option that does not
 * fit. ERR_NOMEM. */
MUST_CHECK enum err maildir_probe(const Pb__Source *source, const struct reader_options *options);
