/* Gathers the notices of one message that go to the same reader, and has their DSN delivered. */
#ifndef FRONTEND_RELAY_RELAY_NOTIFY_H
#define FRONTEND_RELAY_RELAY_NOTIFY_H

#include "proto/base/list.h"

#ifdef __cplusplus
extern "C" {
#endif

/* The job of the notifying pool. */
void relay_notify(struct list *job);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_RELAY_RELAY_NOTIFY_H */
