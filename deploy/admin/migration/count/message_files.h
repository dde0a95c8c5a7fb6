/* Directories as the count reads them, and the number of messages in a Maildir's `cur` and `new`. It blocks. Nothing is
 * opened through a link. ERR_IO leaves errno. */
#pragma once

#include <dirent.h>

#include "deploy/admin/migration/count/count.h"
#include "proto/base/scope.h"

/* NULL leaves errno. */
DIR *message_files_open(int parent, const char *name);
/* For SCOPED; *dir may be NULL. It keeps errno. */
void message_files_close(DIR **dir);
/* The next entry but "." and "..", with a d_type also where the file system gives none. ERR_NOTFOUND at the end. */
MUST_CHECK enum err message_files_next(DIR *dir, const struct dirent **out);

/* The messages of the Maildir folder `folder`. `copied` is what the copy has of it, or NULL. A number up to the copy's
 * may be too high. Above it, empty files are left out, and so is the second name of a file that is being renamed.
 * A link to a file counts only in a folder that is copied; elsewhere it is the result of a search, or a share. */
MUST_CHECK enum err message_files_count(int folder, const struct count_copied *copied, size_t *out);
