/* The backend client's parts among themselves. */
#ifndef FRONTEND_BACKEND_BACKEND_INTERNAL_H
#define FRONTEND_BACKEND_BACKEND_INTERNAL_H

#include <semaphore.h>

#include "frontend/backend/backend.h"
#include "frontend/backend/backend_lent.h"
#include "frontend/backend/directory_read.h"
#include "frontend/backend/nodes.h"

#ifdef __cplusplus
extern "C" {
#endif

struct reply_cache;
struct session_registry;
struct watch_registry;

struct backend {
    struct backend_config cfg;
    struct nodes *nodes;
    struct directory_read_index directory;
    struct reply_cache *resolved;
    struct reply_cache *settings;
    struct reply_cache *programs;
    struct backend_lender lender; /* with a call, there are no nodes, watches and sessions */
    struct watch_registry *watches;
    struct session_registry *sessions;
};

/* protobuf-c's allocator over an arena: what is unpacked dies with it. */
ProtobufCAllocator backend_allocator(struct arena *arena);

/* Opened before the nodes, which tell it what they hear (user: the registry); started after them, stopped before. */
extern const struct nodes_ops watch_ops;
MUST_CHECK enum err watch_registry_open(struct backend *b, struct watch_registry **out);
MUST_CHECK enum err watch_registry_start(struct watch_registry *r);
void watch_registry_stop(struct watch_registry *r);
void watch_registry_close(struct watch_registry *r);

/* sessions.c. Started after the nodes, stopped before them. */
MUST_CHECK enum err session_registry_open(struct backend *b, struct session_registry **out);
MUST_CHECK enum err session_registry_start(struct session_registry *r);
void session_registry_stop(struct session_registry *r);
void session_registry_close(struct session_registry *r);

/* upload.c */
void upload_metrics_register(void);

/* One try of a call from a thread that may block: two seconds at most. The reply lies in the arena; out is NULL for a
 * method without one. */
MUST_CHECK enum err backend_query(struct backend *b, struct shard_id shard, enum method method,
                                  const ProtobufCMessage *request, struct arena *arena, ProtobufCMessage **out);

/* The same for a call to one node, in two steps, so that a thread can call many nodes at once. */
struct backend_pending_query {
    struct rpc_call call;
    struct node_route route;
    sem_t done;
};
/* After OK, backend_query_end must follow. The arena may go before. */
MUST_CHECK enum err backend_query_begin(struct backend *b, uint64_t node, enum method method,
                                        const ProtobufCMessage *request, struct arena *arena,
                                        struct backend_pending_query *out);
MUST_CHECK enum err backend_query_end(struct backend *b, struct backend_pending_query *a, struct arena *arena,
                                      ProtobufCMessage **out);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_BACKEND_BACKEND_INTERNAL_H */
