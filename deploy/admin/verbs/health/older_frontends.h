/* This module finds frontends and relays that are too old to enforce a setting. The cluster's level does not show them,
 * because it covers only the storage nodes. */
#pragma once

#include "deploy/admin/verbs/context/context.h"
#include "deploy/admin/verbs/health/survey.h"

/* A set of roles has one bit for each Process.Role. */
#define HEALTH_ROLE_BIT(role) (1u << PB__PROCESS__ROLE__##role)
/* The processes that make or deliver journal copies. */
#define HEALTH_JOURNAL_ROLES (HEALTH_ROLE_BIT(FRONTEND) | HEALTH_ROLE_BIT(MX) | HEALTH_ROLE_BIT(RELAY))
/* The processes that enforce the restrictions on logins. */
#define HEALTH_ACCESS_ROLES (HEALTH_ROLE_BIT(FRONTEND) | HEALTH_ROLE_BIT(API))

/* Returns the title of a running process that has one of the roles and does not know the level. NULL: there is none. */
const char *health_older_process(const struct health_survey *s, unsigned roles, uint32_t level);
/* Fails with ERR_UNSUPPORTED, which it reports, if the cluster or such a process lacks the level. `effect` says what
 * that process would do wrong. */
MUST_CHECK enum err health_require_processes(struct verb *v, unsigned roles, uint32_t level,
                                             const struct phrase *effect);
