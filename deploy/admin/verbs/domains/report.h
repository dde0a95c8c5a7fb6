/* How the `report` verbs read the directory. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "frontend/report/report_read.h"

struct report_source verb_report_source(struct verb *v);
