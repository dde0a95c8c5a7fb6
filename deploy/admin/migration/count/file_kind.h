/* Tells from a file's name and first bytes whether it holds mail. Pure. */
#pragma once

#include "proto/base/slice.h"

#define FILE_KIND_BYTES 16384 /* so many first bytes are enough */

enum file_kind {
    FILE_KIND_OTHER,
    FILE_KIND_MESSAGE, /* one, as in a Maildir, MH or Cyrus's spool */
    FILE_KIND_MBOX,    /* with at least one message of a user */
    FILE_KIND_DBOX,    /* of mdbox or sdbox, with at least one message */
    FILE_KIND_PACKED,  /* it is compressed or encrypted, so only its place can tell */
    FILE_KINDS,
};

enum file_kind file_kind_of(const char *name, struct slice start);
