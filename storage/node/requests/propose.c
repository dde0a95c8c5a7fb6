#include "storage/node/requests/propose.h"

#include "proto/base/bytes.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"
#include "proto/rpc/method.h"
#include "proto/schema/migration.pb-c.h"
#include "proto/schema/op.pb-c.h"
#include "storage/apply/audit_prefix.h"
#include "storage/apply/fsm.h"
#include "storage/apply/packed_check.h"
#include "storage/apply/precheck.h"
#include "storage/apply/restoring.h"
#include "storage/archive/archive_orders.h"
#include "storage/directory/revocations.h"
#include "storage/mailbox/pb.h"
#include "storage/mailbox/pb_check.h"
#include "storage/mailbox/row.h"
#include "storage/method/activity.h"
#include "storage/method/proxy_table.h"
#include "storage/node/archive/node_archive.h"
#include "storage/node/cluster/conditions.h"
#include "storage/node/cluster/forward.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/requests/damage.h"

#define LEVEL_KEEP 2 /* of the cluster: its nodes know entry_head.keep */

METRIC_COUNTER(metric_expired, "pillarbox_rpc_expired_total",
               "Number of writes refused because they were issued too long ago.");

struct proposer {
    const struct node_common *node;
    const struct cluster *cluster;
    struct writer *writer;
    struct callers *callers;
    struct propose_events on;
};

/* A write in the volume's inbox: a request's, or of the node itself. */
struct node_write {
    struct account_write write; /* first */
    struct proposer *proposer;
    struct rpc_request *request; /* NULL for the node's own */
    /* On the volume's thread; frees w. */
    void (*done)(struct node_write *w, enum err status, struct slice result);
    void (*own_done)(void *user, enum err status, struct slice result);
    void *user;
    uint64_t began_us;
    uint8_t data[]; /* entry header and op */
};

enum err proposer_new(const struct cluster *c, struct writer *w, struct callers *callers,
                      const struct propose_events *on, struct proposer **out)
{
    struct proposer *p = mem_alloc(sizeof(*p));
    TRY_ALLOC(p);
    *p = (struct proposer){.node = c->node, .cluster = c, .writer = w, .callers = callers, .on = *on};
    *out = p;
    return OK;
}

void proposer_free(struct proposer *p)
{
    mem_free(p);
}

static void propose_refuse(struct rpc_request *r, enum err e)
{
    rpc_request_reply(r, e, 0, slice_str(""), slice_str(""));
}

/* Whether all nodes of the cluster understand the operation. */
static bool level_allows(const struct proposer *p, unsigned method, struct slice op)
{
    return storage_op_level(method, op) <= node_table_level(p->cluster->table);
}

/* A node accepts no write while it doubts its clock. On copied files it also accepts none that could assign a UID or a
 * MODSEQ, until the cluster has skipped those that clients may have seen (copy_detection.h). */
static bool write_must_wait(const struct proposer *p, struct shard_id shard, unsigned method)
{
    const struct node_origin *origin = p->node->origin;
    return conditions_doubts_clock(p->cluster->conditions) ||
           (origin->uids_to_skip != 0 && node_origin_was_copied(origin) && shard.v != 0 && method != METHOD_UIDS_SKIP &&
            !method_has(method, METHOD_TRAIT_DURING_RESTORE));
}

/* What can be refused by the bytes of a request and the cluster's level alone. */
static enum err check_bytes(const struct proposer *p, const struct rpc_request *r)
{
    struct slice op = r->meta;
    struct slice front;
    if (audit_prefix_split(&op, &front) && node_table_level(p->cluster->table) < LEVEL_AUDIT) {
        return ERR_UNAVAILABLE; /* the node that has put the prefix there has heard of the level first */
    }
    if (pb_front_split(&op, SCOPE_CHECK_FIELD, &front) && node_table_level(p->cluster->table) < LEVEL_TENANTS) {
        return ERR_UNAVAILABLE; /* so has the directory */
    }
    if (callers_restricted(r) != RESTRICTED_NONE && node_table_level(p->cluster->table) < LEVEL_RESTRICTED) {
        return ERR_UNAVAILABLE;
    }
    if (!level_allows(p, r->head.method, op)) {
        return ERR_UNSUPPORTED;
    }
    return storage_packed_check(r->head.method, op, r->attach);
}

#define DELIVER_FIELD_HANDOFFS 5 /* proto/schema/op.proto */
#define APPEND_FIELD_REPLACE_UID 15
#define SEND_FIELD_SETTLES 12
#define CLUSTER_FIELD_LEVEL 1
#define RESTORE_FIELD_DATA 5
#define RESULT_FIELD_HANDED_OFF 2
#define RESULT_FIELD_PENDING_ID 5

/* Whether the messages that an operation expunges are kept for `undelete` (deploy/docs/adr/0007). They are not kept
 * while the disk is above its watermark. */
static bool keeps_expunged(const struct proposer *p, unsigned method, struct slice op)
{
    struct volume_stats v;
    if (!method_has(method, METHOD_TRAIT_EXPUNGES) || p->node->undelete_retention_ms == 0 ||
        node_table_level(p->cluster->table) < (method == METHOD_CROSS_COPY_FINISH ? LEVEL_KEEP_MOVED : LEVEL_KEEP)) {
        return false;
    }
    if (method == METHOD_APPEND && !pb_has_field(op, APPEND_FIELD_REPLACE_UID)) {
        return false;
    }
    volume_stats(p->node->volume, &v);
    return !v.above_watermark;
}

static void entry_fill(const struct proposer *p, struct node_write *w, const struct entry_head *from, struct slice op)
{
    const struct node_common *n = p->node;
    struct entry_head h = *from;
    h.level = node_table_level(p->cluster->table);
    h.entry_ms = clock_wall_ms(n->clock);
    h.keep = keeps_expunged(p, h.method, op);
    h.warnings = n->warnings;
    rng_fill(n->rng, h.random, sizeof(h.random));
    entry_head_encode(&h, w->data);
    if (op.n > 0) {
        memcpy(w->data + ENTRY_HEAD_BYTES, op.p, op.n);
    }
    w->write.proposal.data = slice_make(w->data, ENTRY_HEAD_BYTES + op.n);
}

static void write_count(const struct node_write *w, struct slice result)
{
    const struct node_common *n = w->proposer->node;
    const uint64_t now_ms = clock_wall_ms(n->clock);
    activity_count_write(n->activity, now_ms, clock_perf_us() - w->began_us);
    activity_count_mail(n->activity, now_ms, w->write.method,
                        slice_sub(w->write.proposal.data, ENTRY_HEAD_BYTES, w->write.proposal.data.n), result);
}

static void write_done(struct proposal *proposal, enum err status, struct slice result)
{
    struct node_write *w = (struct node_write *)(void *)proposal; /* its first member */
    const struct proposer *p = w->proposer;
    writer_answered(p->writer);
    if (status != OK || w->write.proposal.staged_index != 0) {
        w->done(w, status, result);
        return;
    }
    if (result.n < APPLY_RESULT_HEAD_BYTES) {
        w->done(w, ERR_HERE(ERR_CORRUPT), result);
        return;
    }
    status = err_from_wire(get_le32(result.p));
    result = slice_sub(result, APPLY_RESULT_HEAD_BYTES, result.n);
    if (status == OK) {
        write_count(w, result);
    }
    if (status == OK && method_has(w->write.method, METHOD_TRAIT_HANDS_OFF) &&
        pb_has_field(result, RESULT_FIELD_HANDED_OFF)) {
        p->on.handoffs_made(p->on.ctx,
                            (struct shard_id){w->write.proposal.shard}); /* made by apply: for accounts that moved */
    }
    if (status == OK && w->write.method == METHOD_CROSS_COPY_START) {
        p->on.cross_copy_started(p->on.ctx);
    }
    if (status == OK && (w->write.method == METHOD_RESTORE || w->write.method == METHOD_LATE_MAIL)) {
        p->on.handoffs_made(p->on.ctx, (struct shard_id){w->write.proposal.shard}); /* they may be among its rows */
    }
    w->done(w, status, result);
}

static void reply(struct node_write *w, enum err status, struct slice result)
{
    struct rpc_request *r = w->request;
    if (status == ERR_NOT_LEADER) {
        forward_or_refuse(w->proposer->cluster, r);
    } else if (status == ERR_MOVED) { /* apply says where to; the head is where frontends look */
        rpc_request_reply(r, status, result.n == 4 ? get_le32(result.p) : 0, slice_str(""), slice_str(""));
    } else {
        rpc_request_reply(r, status, 0, result, slice_str(""));
    }
    mem_free(w);
}

/* A delivery with handoffs is answered when they are delivered, or after 2 s at the latest. */
static void reply_after_handoffs(struct node_write *w, enum err status, struct slice result)
{
    bool has_handoffs =
        pb_has_field(w->request->meta, DELIVER_FIELD_HANDOFFS) || pb_has_field(result, RESULT_FIELD_HANDED_OFF);
    if (status == OK && has_handoffs &&
        !pb_has_field(result, RESULT_FIELD_PENDING_ID)) { /* the handoffs of a pending delivery are not active yet */
        w->proposer->on.reply_after_handoffs(w->proposer->on.ctx, w->request, result);
        mem_free(w);
    } else {
        reply(w, status, result);
    }
}

static struct node_write *write_new(struct proposer *p, size_t op_bytes, uint32_t shard, struct account_id account,
                                    unsigned method)
{
    struct node_write *w = mem_zalloc(sizeof(*w) + ENTRY_HEAD_BYTES + op_bytes);
    if (method == METHOD_ARRIVE_END) { /* before any read can find the account here */
        proxy_table_arrival(p->node->proxies, (struct shard_id){shard}, clock_mono_ms(p->node->clock));
    }
    if (w != NULL) {
        w->proposer = p;
        w->write.account = account;
        w->write.method = method;
        w->began_us = clock_perf_us();
        w->write.proposal.shard = shard;
        w->write.proposal.grows = storage_op_grows(method);
        w->write.proposal.is_provisional = method == METHOD_STAGE_BEGIN;
        w->write.proposal.done = write_done;
    }
    return w;
}

/* The ids of handoffs can be computed. An MX frontend that used one first could make the handoff look like a retry. */
static struct u128 request_id_of(const struct rpc_request *r)
{
    struct u128 id = r->head.request_id;
    if (r->caller == RPC_CALLER_MX) {
        put_le32(id.b + 4, get_le32(id.b) ^ get_le32(id.b + 4));
        put_le32(id.b, UINT32_MAX);
    }
    return id;
}

static struct entry_head head_of(const struct rpc_request *r)
{
    return (struct entry_head){.method = r->head.method,
                               .shard = r->head.shard,
                               .account = r->head.account,
                               .issue_ms = r->head.issue_ms,
                               .request_id = request_id_of(r),
                               .caller = callers_restricted(r)};
}

/* An import waits for the archive before it fills the disk, unless clients wait for its frozen account. */
static enum err import_admit(const struct node_common *n, const struct rpc_request *r)
{
    ProtobufCMessage *m;
    uint64_t term;
    if (r->head.method != METHOD_IMPORT_MESSAGE || n->archive_orders == NULL ||
        !archive_orders_is_packing(n->archive_orders) || !volume_leads(n->volume, r->head.shard, &term)) {
        return OK;
    }
    SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
    TRY(pb_unpack(&pb__op_import_message__descriptor, r->meta, &arena, &m));
    const Pb__OpImportMessage *op = (const void *)m;
    if (op->freeze_id == 0 && op->late == NULL && !node_archive_has_room(n->volume)) {
        return ERR_BACKLOG;
    }
    if (op->body != NULL) {
        archive_orders_imported(n->archive_orders, r->head.shard, (struct account_id){op->account}, op->body->size);
    }
    return OK;
}

bool propose_settles_parcels(const struct rpc_request *r)
{
    return r->head.method == METHOD_SEND && pb_has_field(r->meta, SEND_FIELD_SETTLES);
}

/* Callers do not retry after ERR_EXPIRED, so only a leader that trusts its own clock returns it. */
static void refuse_untimely(struct proposer *p, struct rpc_request *r)
{
    struct conditions *conditions = p->cluster->conditions;
    uint64_t term;
    if (!volume_leads(p->node->volume, r->head.shard, &term)) {
        forward_or_refuse(p->cluster, r);
    } else if (conditions_doubts_clock(conditions) || conditions_get(conditions, p->node->self).clock_off) {
        propose_refuse(r, ERR_UNAVAILABLE);
    } else {
        metric_inc(&metric_expired);
        propose_refuse(r, ERR_EXPIRED);
    }
}

void propose_request(struct proposer *p, struct rpc_request *r)
{
    if (!storage_issue_ok(r->head.issue_ms, clock_wall_ms(p->node->clock))) {
        refuse_untimely(p, r);
        return;
    }
    uint64_t term;
    enum err e = write_must_wait(p, r->head.shard, r->head.method) ? ERR_UNAVAILABLE : check_bytes(p, r);
    if ((e == ERR_UNSUPPORTED || e == ERR_UNAVAILABLE) && !volume_leads(p->node->volume, r->head.shard, &term)) {
        forward_or_refuse(p->cluster, r); /* a node that has just joined does not know the cluster's level yet */
        return;
    }
    if (e == OK) {
        e = import_admit(p->node, r);
    }
    if (e != OK) {
        propose_refuse(r, e);
        return;
    }
    if (r->head.method == METHOD_CLUSTER_SET && pb_has_field(r->meta, CLUSTER_FIELD_LEVEL)) {
        propose_refuse(r, ERR_PERM); /* the directory's leader alone knows when (level.c) */
        return;
    }
    struct node_write *w = write_new(p, r->meta.n, r->head.shard.v, r->head.account, r->head.method);
    if (w == NULL) {
        propose_refuse(r, ERR_NOMEM);
        return;
    }
    struct entry_head h = head_of(r);
    entry_fill(p, w, &h, r->meta);
    w->write.proposal.body = r->attach;
    w->request = r;
    if (propose_settles_parcels(r)) {
        w->write.proposal.grows = false; /* failed mail leaves a full disk only when its DSN is taken */
    }
    if (r->head.method == METHOD_RESTORE && !pb_has_field(r->meta, RESTORE_FIELD_DATA)) {
        w->write.proposal.grows = false; /* a restore that has filled the disk can be thrown away */
    }
    w->done = method_has(r->head.method, METHOD_TRAIT_HANDS_OFF) ? reply_after_handoffs : reply;
    writer_submit(p->writer, &w->write);
}

/* --- staged bodies --- */

static bool fills_staged_body(const struct rpc_request *r)
{
    return r->head.method == METHOD_STAGE_BEGIN || r->head.method == METHOD_STAGE_CHUNK;
}

bool propose_needs_check(const struct proposer *p, const struct rpc_request *r)
{
    return fills_staged_body(r) || callers_needs_check(p->callers, r);
}

bool propose_is_checked_again(const struct proposer *p, const struct rpc_request *r)
{
    return fills_staged_body(r) && !callers_needs_check(p->callers, r);
}

static enum err chunk_write_new(struct proposer *p, struct rpc_request *r, struct node_write **out)
{
    TRY(check_bytes(p, r));
    Pb__OpStageChunk *op = pb__op_stage_chunk__unpack(NULL, r->meta.n, r->meta.p);
    if (op == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    uint64_t staged_index = op->staged_index;
    uint64_t staged_offset = op->offset;
    uint32_t raw_bytes = op->raw_bytes;
    pb__op_stage_chunk__free_unpacked(op, NULL);
    struct node_write *w = write_new(p, 0, r->head.shard.v, r->head.account, r->head.method);
    TRY_ALLOC(w);
    w->write.proposal.staged_index = staged_index;
    w->write.proposal.staged_offset = staged_offset;
    w->write.proposal.staged_raw_bytes = raw_bytes;
    *out = w;
    return OK;
}

static void chunk_propose(struct proposer *p, struct rpc_request *r)
{
    struct node_write *w;
    enum err e = chunk_write_new(p, r, &w);
    if (e != OK) {
        propose_refuse(r, e);
        return;
    }
    w->write.proposal.body = r->attach;
    w->request = r;
    w->done = reply;
    writer_submit(p->writer, &w->write);
}

/* *out_done: the request was carried out before, and result has its answer. */
static enum err request_check(const struct proposer *p, const struct rpc_request *r, struct kv_txn *t, bool *out_done,
                              struct buf *result)
{
    uint8_t prefix[5];
    struct entry_head h = head_of(r);
    h.level = node_table_level(p->cluster->table);
    h.entry_ms = clock_wall_ms(p->node->clock);
    TRY(volume_state_prefix(p->node->volume, r->head.shard, prefix));
    TRY(storage_precheck(t, prefix, &h, r->meta, (uint32_t)r->attach.n, out_done, result));
    if (*out_done) {
        return OK;
    }
    if (!callers_needs_check(p->callers, r)) {
        return r->refusal;
    }
    return callers_check(p->callers, r, t);
}

void propose_checked(struct proposer *p, struct rpc_request *r, struct kv_txn *t)
{
    bool done = false;
    SCOPED_BUF(result, RPC_FRAME_BYTES_MAX);
    enum err e = request_check(p, r, t, &done, &result);
    struct slice s = buf_slice(&result);
    struct propose_unconfirmed *unconfirmed = r->user;
    r->user = NULL;
    if (unconfirmed != NULL && (e != OK || done)) {
        unconfirmed->confirm(unconfirmed, r);
    } else if (e == ERR_MOVED) {
        rpc_request_reply(r, e, propose_moved_to(p->node, r, t), slice_str(""), slice_str(""));
    } else if (e != OK) {
        propose_refuse(r, damage_status(p->node, r->head.shard, e));
    } else if (done && s.n >= APPLY_RESULT_HEAD_BYTES) {
        rpc_request_reply(r, err_from_wire(get_le32(s.p)), 0, slice_sub(s, APPLY_RESULT_HEAD_BYTES, s.n),
                          slice_str(""));
    } else if (r->head.method == METHOD_STAGE_CHUNK) {
        chunk_propose(p, r);
    } else {
        propose_request(p, r);
    }
}

uint64_t propose_moved_to(const struct node_common *n, const struct rpc_request *r, struct kv_txn *t)
{
    struct store s = {.t = t};
    uint32_t to = 0;
    if (volume_state_prefix(n->volume, r->head.shard, s.prefix) != OK ||
        account_moved_to(&s, r->head.account, &to) != OK) {
        return 0;
    }
    return to;
}

/* --- the node's own writes --- */

static void own_done(struct node_write *w, enum err status, struct slice result)
{
    w->own_done(w->user, status, result);
    mem_free(w);
}

enum err propose_own(struct proposer *p, const struct proposal_spec *spec)
{
    if (!spec->raises_level && !level_allows(p, spec->method, spec->op)) {
        return ERR_UNSUPPORTED;
    }
    if (spec->staged_raw_bytes != 0 && node_table_level(p->cluster->table) < LEVEL_PACKED) {
        return ERR_UNSUPPORTED; /* a chunk has no op that would say so */
    }
    if (write_must_wait(p, spec->shard, spec->method)) {
        return ERR_UNAVAILABLE;
    }
    struct node_write *w = write_new(p, spec->op.n, spec->shard.v, spec->account, spec->method);
    TRY_ALLOC(w);
    if (spec->staged_index == 0) {
        struct entry_head h = {.method = (uint16_t)spec->method,
                               .shard = spec->shard,
                               .account = spec->account,
                               .issue_ms = clock_wall_ms(p->node->clock),
                               .request_id = spec->request_id != NULL ? *spec->request_id : rng_u128(p->node->rng)};
        entry_fill(p, w, &h, spec->op);
    }
    w->write.proposal.staged_index = spec->staged_index;
    w->write.proposal.staged_offset = spec->staged_offset;
    w->write.proposal.staged_raw_bytes = spec->staged_raw_bytes;
    w->write.proposal.body = spec->body;
    w->done = own_done;
    w->own_done = spec->done;
    w->user = spec->user;
    writer_submit(p->writer, &w->write);
    return OK;
}
