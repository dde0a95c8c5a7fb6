/* The special folders that an account gets at its switch, because its source lacks them. Storage makes them. */
#pragma once

#include "deploy/admin/migration/job/job.h"
#include "proto/mail/namespace.h"

/* Gives the request the names of the source's --uses, in the verb's arena. names: the source's namespace. */
MUST_CHECK enum err special_folders_name(struct account_job *j, struct folder_namespace names, Pb__OpRemoteSet *io);
/* Whether the copy has such a folder under this name, and no mail in it. That is no difference from the source. */
bool special_folders_is_added(const struct account_job *j, const struct reader_account *copy, const char *name);
