#include "storage/node/requests/callers.h"

#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"
#include "proto/settings/setting_kind.h"
#include "proto/rpc/method.h"
#include "proto/schema/op.pb-c.h"
#include "proto/schema/read.pb-c.h"
#include "storage/directory/settings.h"
#include "storage/mailbox/pb.h"
#include "storage/mailbox/remote.h"
#include "storage/mailbox/row.h"
#include "storage/mailbox/secret.h"
#include "storage/method/method.h"
#include "storage/node/requests/api_methods.h"

#define LOG_PAUSE_MS 1000
#define ARENA_BYTES (64 * 1024)
#define SETTING_ARENA_BYTES (256 * 1024)
#define GRANT_ARENA_BYTES (16 * 1024 * 1024)

METRIC_COUNTER(metric_refused, "pillarbox_rpc_forbidden_total",
               "Number of RPC requests refused because that kind of caller is not allowed to make them.");
METRIC_COUNTER(metric_operator_refused, "pillarbox_rpc_operator_refused_total",
               "Number of requests of ctl, backups and API servers that were refused because they used a frontend's "
               "certificate.");

void callers_init(struct callers *c, const struct node_common *node, bool frontend_here, const char *mx_hosts)
{
    *c = (struct callers){.node = node, .frontend_here = frontend_here, .mx_hosts = mx_hosts};
    metric_register(&metric_operator_refused); /* so that the alert rule sees the first refusal */
}

static bool is_frontend(const struct callers *c, const struct rpc_request *r)
{
    return (r->caller == RPC_CALLER_PROCESS && c->frontend_here) || r->caller == RPC_CALLER_FRONTEND;
}

/* A frontend calls each leader itself. Only ctl, the API and a node that joins ask for a request to be passed on. */
bool callers_frontend_administers(const struct rpc_request *r)
{
    return r->caller == RPC_CALLER_FRONTEND && r->head.forward && r->head.method != METHOD_NODE_CLAIM;
}

/* Whether a MAP request names an address from which this node is to fetch tables. */
static bool is_nodes_map(const struct rpc_request *r)
{
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, ARENA_BYTES);
    enum err e = pb_unpack(&pb__read_map__descriptor, r->meta, &arena, &m);
    if (e != OK) {
        return e != ERR_INVAL; /* what is malformed is refused as that */
    }
    const Pb__MapSince *since = ((const Pb__ReadMap *)(const void *)m)->since;
    return since != NULL && since->requester_rpc[0] != '\0';
}

static const char *refusal_text(enum rpc_caller caller)
{
    if (caller == RPC_CALLER_MX) {
        return "refused an RPC request from an MX frontend, which may only make the requests needed for receiving mail";
    }
    if (caller == RPC_CALLER_RELAY) {
        return "refused an RPC request from a relay, which may only make the requests needed for sending mail";
    }
    if (caller == RPC_CALLER_API) {
        return "refused a request from the API that only operators may make";
    }
    return "refused a request from a frontend that only operators may make; ctl and backups need a certificate of "
           "cluster.operator_ca";
}

/* Logs one refusal a second at most: a frontend that keeps asking must not fill the disk. */
static void log_refusal(struct callers *c, const struct rpc_request *r)
{
    uint64_t now = clock_mono_ms(c->node->clock);
    uint64_t last = __atomic_load_n(&c->refused_ms, __ATOMIC_RELAXED);
    metric_inc(&metric_refused);
    if ((last == 0 || now - last >= LOG_PAUSE_MS) &&
        __atomic_compare_exchange_n(&c->refused_ms, &last, now, false, __ATOMIC_RELAXED, __ATOMIC_RELAXED)) {
        log_warn("rpc.forbidden", refusal_text(r->caller), LOG_STR("method", method_info(r->head.method)->name),
                 LOG_U64("account", r->head.account.v), LOG_U64("shard", r->head.shard.v),
                 LOG_STR("from", r->peer != NULL ? r->peer->address : ""));
    }
}

static bool may_write_setting(const Pb__OpSettingSet *op)
{
    const struct setting_kind *kind = op->setting != NULL ? setting_kind_of(op->setting->kind) : NULL;
    return kind != NULL && setting_write_allows(kind->frontend.write, op);
}

static bool may_read_settings(const Pb__ReadSettings *req)
{
    const struct setting_kind *kind = setting_kind_of(req->kind);
    return kind != NULL && setting_read_allows(kind->frontend.read, req);
}

/* Examines a request of a method that frontends may call only with certain arguments. */
static bool frontend_may_ask(const struct rpc_request *r)
{
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, SETTING_ARENA_BYTES);
    if (r->head.method == METHOD_SETTING_SET) {
        return pb_unpack(&pb__op_setting_set__descriptor, r->meta, &arena, &m) == OK &&
               may_write_setting((const Pb__OpSettingSet *)(const void *)m);
    }
    if (r->head.method == METHOD_SETTINGS) {
        return pb_unpack(&pb__read_settings__descriptor, r->meta, &arena, &m) == OK &&
               may_read_settings((const Pb__ReadSettings *)(const void *)m);
    }
    if (r->head.method == METHOD_DIRECTORY_LIST) { /* ACME needs the domains; users and aliases stay hidden */
        return pb_unpack(&pb__read_directory_list__descriptor, r->meta, &arena, &m) == OK &&
               ((const Pb__ReadDirectoryList *)(const void *)m)->what == PB__READ_DIRECTORY_LIST__WHAT__DOMAINS;
    }
    return false;
}

static bool caller_may(const struct callers *c, struct rpc_request *r)
{
    const unsigned method = r->head.method;
    if (r->caller != RPC_CALLER_API && !is_frontend(c, r)) {
        return true;
    }
    if (method == METHOD_MAP && is_nodes_map(r)) {
        return false;
    }
    if (r->caller == RPC_CALLER_API) { /* A request is checked here before it is forwarded. */
        return api_may_call(method, r->meta);
    }
    r->head.forward = false; /* A forwarded request would get this node's rights. */
    return method_allows(method, METHOD_CALLER_FRONTEND) ||
           (method_allows(method, METHOD_CALLER_FRONTEND_SOME) && frontend_may_ask(r));
}

enum restricted callers_restricted(const struct rpc_request *r)
{
    if (r->caller == RPC_CALLER_MX) {
        return RESTRICTED_MX;
    }
    if (r->caller == RPC_CALLER_RELAY) {
        return RESTRICTED_RELAY;
    }
    return RESTRICTED_NONE;
}

static enum err restricted_allow(const struct callers *c, struct rpc_request *r, bool *out_mx_mail)
{
    SCOPED_ARENA(arena, GRANT_ARENA_BYTES);
    struct grant_context g = {.caller = callers_restricted(r), .mx_hosts = c->mx_hosts, .arena = &arena};
    r->head.forward = false; /* the next node would take it for a request of this one */
    TRY(storage_method_grant(r->head.method, r->meta, &g));
    *out_mx_mail = g.mails != NULL;
    return OK;
}

enum err callers_allow(struct callers *c, struct rpc_request *r, bool *out_mx_mail)
{
    /* A refused health check is not counted, because it shows its refusal to the monitoring that runs it. */
    const bool counted = callers_frontend_administers(r) && r->head.method != METHOD_HEALTH;
    enum err e;
    *out_mx_mail = false;
    if (callers_restricted(r) != RESTRICTED_NONE) {
        e = restricted_allow(c, r, out_mx_mail);
    } else {
        e = grant_if(caller_may(c, r));
    }
    if (e == ERR_PERM) {
        metric_add(&metric_operator_refused, counted);
        log_refusal(c, r);
    }
    return e;
}

bool callers_needs_check(const struct callers *c, const struct rpc_request *r)
{
    return r->head.method == METHOD_CREDENTIALS_SET && is_frontend(c, r);
}

/* if_version makes apply look at the same credentials as this does. */
static enum err upgrade_check(const struct store *s, struct slice request, struct arena *arena)
{
    ProtobufCMessage *message;
    struct account_row row;
    struct secret secret;
    TRY(pb_unpack(&pb__op_credentials_set__descriptor, request, arena, &message));
    const Pb__OpCredentialsSet *op = (const Pb__OpCredentialsSet *)(const void *)message;
    struct account_id a = {op->account};
    TRY(account_get_live(s, a, &row));
    if (op->if_version == 0) {
        return ERR_PERM;
    }
    if (op->if_version != row.secret_version) {
        return ERR_STALE;
    }
    TRY(secret_get(s, a, &secret));
    TRY(pb_unpack(&pb__credentials__descriptor, secret.credentials, arena, &message));
    const Pb__Credentials *stored = (const Pb__Credentials *)(const void *)message;
    if (stored->argon2id.len > 0 || stored->password_off) {
        return ERR_PERM;
    }
    Pb__Remote *remote;
    TRY(remote_get(s, a, 0, arena, &remote));
    if (stored->crypt.len == 0 && (remote == NULL || !remote->remote)) { /* else the source has verified it */
        return ERR_PERM;
    }
    return OK;
}

enum err callers_check(struct callers *c, const struct rpc_request *r, struct kv_txn *t)
{
    struct store s = {.t = t};
    TRY(volume_state_prefix(c->node->volume, r->head.shard, s.prefix));
    SCOPED_ARENA(arena, ARENA_BYTES);
    enum err e = upgrade_check(&s, r->meta, &arena);
    if (e == ERR_PERM) {
        log_refusal(c, r);
    }
    return e;
}
