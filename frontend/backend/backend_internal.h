/* Shared by the files of the backend client only. */
#pragma once

#include "frontend/backend/backend.h"
#include "frontend/backend/directory_read.h"
#include "frontend/backend/gateway.h"
#include "frontend/backend/gateway_link.h"
#include "frontend/backend/nodes.h"
#include "proto/schema/setting.pb-c.h"

struct detail_delimiters;
struct reply_cache;
struct session_registry;
struct watch_registry;

struct backend {
    struct backend_config cfg;
    bool is_in_process;
    struct nodes *nodes; /* NULL: calls go through the gateway, and there are no watches and sessions */
    struct {
        struct gateway_link link;
        const struct backend_hooks *hooks;
        void *caller;
        uint8_t level;          /* atomic */
        int64_t clock_ahead_ms; /* atomic */
        uint32_t first_shards;  /* atomic */
    } gateway;
    struct directory_read_index directory;
    const struct detail_delimiters *unstored_delimiters; /* atomic; see backend_delimiters_await */
    struct reply_cache *resolved;
    struct reply_cache *settings;
    struct reply_cache *owners; /* of shares; used only while the directory is down */
    struct reply_cache *programs;
    struct watch_registry *watches;
    struct session_registry *sessions;
};

/* The monotonic time at which backend_ready first returned true in this process, or UINT64_MAX. */
uint64_t backend_first_ready_ms(void);

/* --- payload.c --- */
/* backend_call, with the request's actor as storage is told of it. It is NULL for a request without one. */
MUST_CHECK enum err backend_call_as(struct backend *b, const struct backend_request *req, const Pb__Actor *actor,
                                    struct arena *arena, struct backend_reply *out);

/* protobuf-c's allocator over an arena: what is unpacked dies with it. */
ProtobufCAllocator backend_allocator(struct arena *arena);
/* message may be NULL. */
MUST_CHECK enum err backend_request_pack(const ProtobufCMessage *message, struct arena *arena, struct slice *out);
/* Moves the call's reply to `out`. Returns `status`, or ERR_CORRUPT for an answer that cannot be read. */
MUST_CHECK enum err backend_reply_take(const struct rpc_call *call, enum err status, struct arena *arena,
                                       void *out_reply, struct backend_reply *out);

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

/* settings.c. As settings_get, but while the directory is down the last answer counts. ERR_UNAVAILABLE after a few
 * seconds if there has been none. */
MUST_CHECK enum err settings_get_or_last(struct backend *b, Pb__SettingKind kind, const char *name, struct arena *arena,
                                         const Pb__Setting **out);

/* upload.c */
void upload_metrics_register(void);
