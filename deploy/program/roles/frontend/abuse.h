/* Turns the keys abuse.* into a frontend's abuse controls. */
#pragma once

#include "deploy/config/config.h"
#include "frontend/abuse/abuse.h"

/* ERR_INVAL, ERR_LIMIT with the reason in why. */
MUST_CHECK enum err abuse_check(const struct config *c, struct buf *why);
/* *out stays as it is when nothing in the configuration needs abuse controls. */
MUST_CHECK enum err abuse_open(const struct config *c, struct backend *backend, struct abuse **out, struct buf *why);
