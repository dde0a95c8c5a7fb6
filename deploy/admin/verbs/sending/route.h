/* Routes in words. Never with a password. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "proto/schema/setting.pb-c.h"

/* As the options of `route add`, and empty for NULL. In the arena; NULL without memory. */
const char *verb_route_options(struct verb *v, const Pb__Route *route);
/* "smtps://[2001:db8::1]:465", likewise. */
const char *verb_route_server(struct verb *v, const Pb__Smarthost *smarthost);
