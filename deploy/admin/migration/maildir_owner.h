/* Finds the account whose Maildir lies below another account's path, as cPanel has it: the mail of a customer in
 * ~/mail, and that of each address in ~/mail/DOMAIN/NAME. */
#pragma once

#include <sys/stat.h>

#include "deploy/admin/migration/job/job.h"

/* The address of another account whose source has this directory as its Maildir, in the verb's arena. It tries the
 * addresses that the path's last parts spell. NULL: none is found, also after an error. */
const char *maildir_owner_find(struct account_job *j, const char *path, const struct stat *st);
