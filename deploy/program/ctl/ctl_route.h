/* Routes in words. Never with a password. */
#ifndef DEPLOY_PROGRAM_CTL_CTL_ROUTE_H
#define DEPLOY_PROGRAM_CTL_CTL_ROUTE_H

#include "deploy/program/ctl/ctl.h"
#include "proto/schema/setting.pb-c.h"

/* As the options of `route add`, and empty for NULL. In the arena; NULL without memory. */
const char *ctl_route_options(struct ctl *c, const Pb__Route *route);
/* "smtps://[2001:db8::1]:465", likewise. */
const char *ctl_route_server(struct ctl *c, const Pb__Smarthost *smarthost);

#endif /* DEPLOY_PROGRAM_CTL_CTL_ROUTE_H */
