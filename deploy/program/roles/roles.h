/* The roles of the one executable (deploy/docs/ARCHITECTURE.md, section 2). Each starts with the
 * service's configuration, serves (service/service.h), drains, and returns the exit status. */
#pragma once

#include "deploy/program/certificates/cluster_certificates.h"
#include "deploy/program/service/service.h"
#include "frontend/relay/relay.h"

struct command;
struct networks;
struct node;
struct frontend;
struct sockaddr_storage;

int role_all(struct service *s);
int role_storage(struct service *s);
int role_frontend(struct service *s);
int role_relay(struct service *s);
int role_api(struct service *s);
int role_openapi(const struct command *self, int argc, char **argv);
int role_config(const struct config *c);
int ctl_main(const struct config *c, const struct config_options *options, int argc, char **argv);

/* --- pieces that role_all shares --- */
struct storage {
    struct node *node; /* atomic; NULL before it serves */
    struct cluster_certificates certificates;
    const struct rpc_tls *rpc_tls, *peer_tls; /* those of the certificates; NULL: plain */
    struct scale_watch *scale_watch;
    struct proof_watch *proof_watch;
    struct zone_watch *zone_watch;
};
/* Opens the cluster's certificates; call this first. The caller has zeroed s, and calls storage_stop in any case. */
MUST_CHECK enum err storage_tls(const struct config *c, struct storage *s, struct buf *why);
/* in_process: serve RPC over inproc as well. Waits while the disk is too full. ERR_SHUTDOWN: a signal came
 * meanwhile. */
MUST_CHECK enum err storage_start(const struct config *c, bool in_process, struct storage *s, struct buf *why);
void storage_stop(struct storage *s);
/* Splits storage.listen or storage.publish. The addresses lie in copy. Returns how many there are. */
#define STORAGE_URLS_MAX 8
size_t storage_urls_split(const char *list, char *copy, size_t copy_n, const char *out[STORAGE_URLS_MAX]);
/* tls: toward storage nodes; it outlives the frontend, as does `node`, the one in this process or NULL. */
MUST_CHECK enum err frontend_start(const struct config *c, const char *rpc_urls, const char *pub_url,
                                   const struct rpc_tls *tls, const struct node *node, struct frontend **out,
                                   struct buf *why);
/* For struct service; the user is the frontend. */
bool frontend_ready(void *user);
MUST_CHECK enum err frontend_reload(void *user, const struct config *c, struct buf *why);
void frontend_stop(struct frontend *f);

/* --- a frontend's relays; without relay.enabled only one for local mail --- */
struct script_config;
struct sources;

struct sending {
    struct router *router;
    struct relays *relays;
    struct buf warn_text, full_text, lock_dir;
};
/* Takes backend and signer from scripts. The caller has zeroed s, and calls sending_stop in any case, before it closes
 * the backend and the sources. has_store: the process is a storage node too. */
MUST_CHECK enum err sending_start(const struct config *c, const struct script_config *scripts, struct sources *sources,
                                  enum io_backend io, bool has_store, struct sending *s, struct buf *why);
void sending_stop(struct sending *s);
/* relay.connections_max, and no more than a quarter of the files that the process may open. */
uint32_t sending_connections_max(const struct config *c);

/* What `pillarbox config` and a reload check beyond single values. ERR_INVAL with the reasons. */
MUST_CHECK enum err role_config_check(const struct config *c, struct buf *why);
/* The same for a storage node's own keys. */
MUST_CHECK enum err storage_config_check(const struct config *c, struct buf *why);
/* The addresses of storage.admin and api.admin_listen, and api.trusted_proxies. ERR_INVAL with the reason. */
MUST_CHECK enum err listeners_others_check(const struct config *c, struct buf *why);
/* Checks the protocols' listeners: each address is valid, no two keys have the same, and those for balancers have
 * proxy.networks. ERR_INVAL with the reasons, a line each. */
MUST_CHECK enum err listeners_check(const struct config *c, struct buf *why);
/* managesieve.listen has its default, or that of the container. Older configurations do not name the key, so this
 * listener gives way to whatever has its port, and listeners_check leaves it out. */
bool listeners_managesieve_is_optional(const struct config *c);
/* Two keys have the same address, an optional one included. */
bool listeners_overlap(const struct config *c);
/* Reads proxy.networks. ERR_INVAL with the reason. */
MUST_CHECK enum err listeners_balancers(const struct config *c, struct networks *out, struct buf *why);
/* For struct server_config, with those networks. */
bool listeners_is_balancer(const void *balancers, const struct sockaddr_storage *peer);
/* As loop_backend_decide, for frontend.io_backend. */
MUST_CHECK enum err listeners_io_backend(const struct config *c, enum io_backend *out, struct buf *why);

/* Raises the soft limit of open files, mostly 1,024, to the hard limit. Returns the limit that holds now. */
#define FILES_UNKNOWN UINT64_MAX
uint64_t files_limit_raise(void);

#define INPROC_RPC_URL "inproc://pillarbox-rpc"
#define INPROC_PUB_URL "inproc://pillarbox-events"

/* Blocks the signals in this thread, and so in all threads that it starts. Call this first. */
void signals_block(void);
/* Waits at most this long for SIGTERM or SIGINT. A SIGHUP stays pending until the role serves. */
bool signals_stop_wait(unsigned ms);
/* Returns a descriptor that is readable while one of the three is pending, or -1. */
int signals_open(void);
/* Does not wait. */
enum signals_seen { SIGNAL_NONE, SIGNAL_RELOAD, SIGNAL_STOP };
enum signals_seen signals_take(void);
