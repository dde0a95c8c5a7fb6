/* `pillarbox upgrade-check`. It is written like a command of ctl, and ctl_run_command runs it. */
#pragma once

#include "deploy/admin/verbs/context/def.h"

extern const struct verb_def upgrade_check;
