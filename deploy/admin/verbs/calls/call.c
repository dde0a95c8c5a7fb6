#include "deploy/admin/verbs/calls/call.h"

#include "deploy/admin/verbs/calls/audit_words.h"
#include "deploy/admin/verbs/calls/map_facts.h"
#include "deploy/admin/verbs/calls/outage.h"
#include "deploy/admin/verbs/context/note.h"
#include "deploy/admin/verbs/context/role.h"
#include "frontend/backend/gateway.h"
#include "proto/base/fault.h"
#include "proto/base/scope.h"
#include "proto/schema/tenant.pb-c.h"
#include "storage/directory/tables.h"
#include "storage/mailbox/pb.h"

#define CALL_MS 20000
#define READ_LINES_MS 5000
#define PAGES_MAX 1000
#define WHY_BYTES_MAX 4096

/* --- a customer's scope (storage/directory/revocations.h) --- */

/* False: the caller has no scope. */
static bool scope_check_make(const struct verb *v, Pb__ScopeCheck *out)
{
    const struct verb_principal *who = verb_principal(v);
    pb__scope_check__init(out);
    out->tenant = who->tenant_id;
    out->serial = who->serial;
    return who->scope != NULL;
}

enum err verb_scope_confirm(struct verb *v)
{
    Pb__ScopeCheck check;
    Pb__ReadTenants read = PB__READ_TENANTS__INIT;
    const struct backend_request req = {.call = rpc_tenants(&read, NULL), .caller = v};
    SCOPED_ARENA(unwanted, v->arena.limit_bytes);
    SCOPED_REPLY(reply);
    if (!scope_check_make(v, &check) || v->backend == NULL) {
        return OK;
    }
    read.check = &check;
    return backend_call(v->backend, &req, &unwanted, &reply);
}

/* --- the client's hooks --- */

/* An account's name may have been resolved after its domain has changed hands, which only the directory knows. The line
 * of a kick that was made is stored in any case. */
static enum err call_before(void *caller, const struct backend_request *req, struct buf *front)
{
    struct verb *v = caller;
    Pb__ScopeChecked checked = PB__SCOPE_CHECKED__INIT;
    Pb__ScopeCheck check;
    if (req->call.method == METHOD_SESSION_KICK) {
        TRY(verb_scope_confirm(v));
    }
    if (!method_info(req->call.method)->write) {
        return verb_audit_pack(v->audit, req, front);
    }
    fault_pass(FAULT_CTL_WRITE);
    if (v->caller->before_write != NULL) {
        TRY(v->caller->before_write(v));
    }
    if (req->shard.v != 0) {
        TRY(verb_scope_confirm(v));
    }
    TRY(verb_audit_pack(v->audit, req, front));
    if (scope_check_make(v, &check) && req->call.method != METHOD_AUDIT_ADD) {
        checked.check = &check;
    }
    return pb_pack(&checked.base, front);
}

static bool call_gives_up(void *caller, const struct backend_request *req, struct shard_id shard, enum err e,
                          uint64_t waited_ms)
{
    struct verb *v = caller;
    const Pb__ReadMapResult *map;
    return req->call.method != METHOD_MAP && verb_map(v, &map) == OK &&
           (verb_outage_of_majority(v, map, shard) ||
            (e == ERR_UNAVAILABLE && verb_outage_of_restore(v, map, req->call.method, waited_ms)));
}

/* Such a directory never stores a line. */
static bool is_closed_by_failover(struct verb *v)
{
    const Pb__ReadMapResult *map;
    return verb_map(v, &map) == OK && verb_is_restoring(map) && verb_failover(map) != PB__FAILOVER_STATE__FAILOVER_NONE;
}

/* An empty write stores the lines of a read. A repair or a backup must work while the directory is down, so only a kick
 * waits for that. A repair may be the cause of it. */
static void read_lines_store(struct verb *v, enum method method)
{
    const Pb__OpAuditAdd op = PB__OP_AUDIT_ADD__INIT;
    struct backend_request req = {.call = rpc_audit_add(&op), .caller = v};
    SCOPED_REPLY(reply);
    if (method != METHOD_SESSION_KICK) {
        req.once = true;
        req.timeout_ms = READ_LINES_MS;
    }
    const bool failed = verb_require(v, FEATURE_AUDIT) == OK && backend_call(v->backend, &req, &v->arena, &reply) != OK;
    verb_audit_forget(v->audit);
    if (failed && method != METHOD_SCRUB && !is_closed_by_failover(v)) {
        verb_warn(
            v,
            CODED("audit.maybe_missing",
                  "this command may be missing from the cluster's audit log, because the directory shard (shard 0) has "
                  "not confirmed that it stored this command's audit line; the line is recorded in the node's log"));
    }
}

/* A node may attach the remedy to a refusal. A transfer reports its own failures. */
static void remedy_tell(struct verb *v, enum method method, struct slice remedy)
{
    bool *told = v->caller->remedy_told;
    if (remedy.n > 0 && method != METHOD_BACKUP_TRANSFER &&
        (told == NULL || !__atomic_exchange_n(told, true, __ATOMIC_RELAXED))) {
        verb_warn_plain(v, CODED("archive.failure diagnosis", "%.*s"), (int)remedy.n, (const char *)remedy.p);
    }
}

static void call_after(void *caller, const struct backend_request *req, const struct backend_reply *reply,
                       enum err status, bool out_of_time)
{
    struct verb *v = caller;
    if (status == ERR_PERM) {
        remedy_tell(v, req->call.method, reply->attach);
    }
    if (verb_audit_answered(v->audit, req->call.method, status)) {
        read_lines_store(v, req->call.method);
    }
    v->unanswered = out_of_time;
}

static enum err client_open(struct verb *v)
{
    static const struct backend_hooks hooks = {.before = call_before, .gives_up = call_gives_up, .after = call_after};
    const struct backend_gateway_config cfg = {
        .url = v->url, .tls = v->tls, .shared = v->gateways, .timeout_ms = CALL_MS, .hooks = &hooks, .caller = v};
    SCOPED_BUF(why, WHY_BYTES_MAX);
    if (v->backend != NULL) {
        return OK;
    }
    enum err e = backend_open_gateway(&cfg, &v->backend, &why);
    if (e != OK) {
        verb_warn_plain(v, CODED("storage.unreachable diagnosis _", "%.*s%s"), (int)why.len,
                        (const char *)buf_slice(&why).p,
                        e != ERR_TLS ? ""
                                     : "; use --set cluster.certificate=FILE --set cluster.key=FILE --set "
                                       "cluster.node_ca=FILE, or a --config file that sets these keys");
    }
    return e;
}

/* --- calls --- */

enum err verb_exchange(struct verb *v, const struct verb_exchange *x)
{
    const struct backend_request req = {.shard = x->shard,
                                        .account = x->account,
                                        .call = x->call,
                                        .attach = x->attach,
                                        .once = x->once,
                                        .timeout_ms = x->timeout_ms,
                                        .needs = x->needs,
                                        .caller = v};
    SCOPED_ARENA(unwanted, v->arena.limit_bytes);
    SCOPED_REPLY(reply);
    enum err e = client_open(v);
    if (e != OK) {
        (void)verb_audit_answered(v->audit, x->call.method, e);
        return e;
    }
    struct arena *arena = x->arena != NULL ? x->arena : &v->arena;
    TRY(backend_call(v->backend, &req, x->call.out_reply != NULL ? arena : &unwanted, &reply));
    if (x->out_attach != NULL) {
        return buf_append_slice(x->out_attach, reply.attach);
    }
    return OK;
}

enum err verb_call(struct verb *v, struct shard_id shard, struct account_id account, struct method_call call)
{
    const struct verb_exchange x = {.shard = shard, .account = account, .call = call};
    return verb_exchange(v, &x);
}

enum err verb_directory_call(struct verb *v, struct method_call call)
{
    return verb_exchange(v, &(struct verb_exchange){.call = call});
}

enum err verb_require(struct verb *v, enum feature feature)
{
    TRY(client_open(v));
    return backend_require(v->backend, feature, v);
}

enum err verb_backend(struct verb *v, struct backend **out)
{
    TRY(client_open(v));
    TRY(backend_gateway_refresh(v->backend, v));
    *out = v->backend;
    return OK;
}

/* --- the cluster's map, whatever its size --- */

static enum err tables_fetch(struct verb *v, struct tables_fetch *fetch)
{
    const struct tables none = {.n = 0};
    enum tables_step step = TABLES_MORE;
    for (unsigned i = 0; i < PAGES_MAX && step == TABLES_MORE; i++) {
        Pb__ReadMap req = PB__READ_MAP__INIT;
        Pb__MapSince since = PB__MAP_SINCE__INIT;
        Pb__TablesAsk ask = tables_fetch_ask(fetch, &none);
        Pb__ReadMapResult *page;
        req.since = &since;
        since.tables = &ask;
        TRY(verb_directory_call(v, rpc_map(&req, RPC_MUTABLE(&page))));
        if (page->changes == NULL) {
            return ERR_UNSUPPORTED;
        }
        TRY(tables_fetch_take(fetch, &none, page->changes, &step));
    }
    return step == TABLES_READY ? OK : ERR_UNAVAILABLE;
}

static enum err pages_read(struct verb *v, Pb__ReadMapResult **out)
{
    Pb__ReadMap req = PB__READ_MAP__INIT;
    SCOPED(tables_fetch_fini) struct tables_fetch fetch = {.begun = false};
    req.no_tables = true;
    TRY(tables_fetch(v, &fetch));
    TRY(verb_directory_call(v, rpc_map(&req, RPC_MUTABLE(out))));
    return dir_tables_map(&fetch.draft, PB__TABLE_KIND__TABLE_PIN, &v->arena, *out);
}

enum err verb_map(struct verb *v, const Pb__ReadMapResult **out)
{
    const Pb__ReadMap req = PB__READ_MAP__INIT;
    Pb__ReadMapResult *map;
    enum err e = verb_directory_call(v, rpc_map(&req, RPC_MUTABLE(&map)));
    if (e == ERR_LIMIT) { /* it exceeds a frame */
        e = pages_read(v, &map);
    }
    TRY(e);
    *out = map;
    return OK;
}

enum err verb_shards(struct verb *v, uint32_t *out_shards)
{
    if (v->shards == 0) {
        const Pb__ReadMapResult *map;
        TRY(verb_map(v, &map));
        v->shards = map->shards;
    }
    *out_shards = v->shards;
    return OK;
}
