/* How the `report` verbs read the directory. */
#ifndef DEPLOY_PROGRAM_VERBS_DOMAINS_REPORT_H
#define DEPLOY_PROGRAM_VERBS_DOMAINS_REPORT_H

#include "deploy/program/verbs/verb.h"
#include "frontend/report/report_read.h"

struct report_source verb_report_source(struct verb *v);

#endif /* DEPLOY_PROGRAM_VERBS_DOMAINS_REPORT_H */
