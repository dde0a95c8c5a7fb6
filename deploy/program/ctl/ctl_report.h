/* How the commands for reports read the directory. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_REPORT_H
#define DEPLOY_PROGRAM_CTL_CTL_REPORT_H

#include "deploy/program/ctl/ctl.h"
#include "frontend/report/report_read.h"

struct report_source ctl_report_source(struct ctl *c);

#endif /* DEPLOY_PROGRAM_CTL_CTL_REPORT_H */
