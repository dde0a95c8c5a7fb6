/* Routes in words. Never with a password. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "proto/schema/setting.pb-c.h"

/* As the options of `route add`, and empty for NULL. In the arena; NULL without memory. */
const char *verb_route_options(struct verb *v, const Pb__Route *route);
/* These return the values of the options --smarthost and --source in the arena, or NULL without memory. */
const char *verb_route_smarthosts(struct verb *v, const Pb__Route *route);
const char *verb_route_sources(struct verb *v, const Pb__Route *route);
/* Checks a list of kinds of mail, and returns its bits (proto/mail/queue_kind.h). It fits verb_param.check. */
MUST_CHECK enum err verb_kinds_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out);
/* "smtps://[2001:db8::1]:465", likewise. */
const char *verb_route_server(struct verb *v, const Pb__Smarthost *smarthost);
