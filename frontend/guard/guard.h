/* What the cluster knows of clients, and how much they may do. */
#ifndef FRONTEND_GUARD_GUARD_H
#define FRONTEND_GUARD_GUARD_H

#include "proto/base/err.h"

#ifdef __cplusplus
extern "C" {
#endif

struct guard;

void guard_close(struct guard *g);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_GUARD_GUARD_H */
