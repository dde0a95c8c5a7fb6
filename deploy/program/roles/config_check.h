/* What is wrong with a configuration although each value is allowed. Nothing is sent, and no file is read: a check may
 * run where the files are not. All fail with ERR_INVAL and the reasons. */
#pragma once

#include "deploy/config/config.h"

/* The keys of a frontend's components. A reload of any role checks these. */
MUST_CHECK enum err config_check_frontend(const struct config *c, struct buf *why);
/* A storage node's own keys. */
MUST_CHECK enum err config_check_storage(const struct config *c, struct buf *why);
/* The keys of all roles, for `pillarbox config`. */
MUST_CHECK enum err config_check_all(const struct config *c, struct buf *why);
