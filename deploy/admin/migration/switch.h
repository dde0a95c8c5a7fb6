/* Makes remote accounts local (README.md). */
#pragma once

#include "deploy/admin/migration/job/run.h"

/* An account that fails is counted and named, and stays remote, with its lasting freeze if it had one. One that is
 * local already loses only its freeze. */
MUST_CHECK enum err switch_accounts(struct run *r);
