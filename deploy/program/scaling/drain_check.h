/* Whether the members that stay can take over from those that are scaled away. Members are asked at their own RPC
 * addresses, with the certificate in v->tls. */
#pragma once

#include "deploy/admin/verbs/verb.h"
#include "deploy/config/config.h"

#define DRAIN_STAYING_MIN 3

/* ERR_UNAVAILABLE: too few members would stay, or one of them is down. ERR_FULL: one lacks room for its share. The
 * reason is in why. */
MUST_CHECK enum err drain_check(struct verb *v, const struct config *cfg, const Pb__ReadMapResult *map, uint32_t pods,
                                struct buf *why);
/* The bytes of copies that the members have sent. A member that does not answer counts as 0. */
uint64_t drain_copy_bytes(struct verb *v, const Pb__ReadMapResult *map);
