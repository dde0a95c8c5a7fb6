#include <inttypes.h>

#include "deploy/admin/verbs/cluster/shards.h"
#include "deploy/admin/verbs/context/wording.h"
#include "proto/base/hex.h"

#define POLL_MS 200
#define RATE_MIN (64 * 1024)

static const struct verb_param shard_check_params[] = {
    {"shard", PARAM_NUMBER, PARAM_ARG, "Shard number. Shard 0 is the directory of domains and users.",
     .check = verb_shard_check},
    {"node", PARAM_NUMBER, PARAM_POSITION,
     "ID of the node whose replica is checked. The default is the shard's leader.", .check = verb_node_check},
    {"rate", PARAM_BYTES, PARAM_OPTION, "Maximum amount of data to read per second. The default is 64MiB.",
     .label = "BYTES"},
    {"stop", PARAM_FLAG, PARAM_OPTION, "Cancel the running check of the shard."},
    {NULL},
};

static bool runs_check_of(const Pb__ReadScrubResult *r, uint32_t shard)
{
    return r->check != NULL && r->check->shard == shard && r->check->state == PB__SHARD_CHECK__STATE__RUNNING;
}

/* A node that is already checking the shard comes before the leader, which may have changed since. */
static enum err checker_choose(struct verb *v, uint32_t shard, uint64_t *out)
{
    const Pb__ReadScrub status = PB__READ_SCRUB__INIT;
    const Pb__ReadShardResult *group;
    TRY(verb_report(v, verb_shard(v, shard, &group), verb_text(v, "shard")));
    *out = group->leader;
    for (size_t i = 0; i < group->n_servers; i++) {
        const Pb__ShardServer *server = group->servers[i];
        Pb__ReadScrubResult *r;
        if (!server->down && verb_scrub(v, server->node, &status, &r) == OK && runs_check_of(r, shard)) {
            *out = server->node;
        }
    }
    return OK;
}

/* Returns false if the shard's leader cannot tell. */
static bool node_lacks_replica(struct verb *v, uint64_t node, uint32_t shard)
{
    const Pb__ReadShardResult *group;
    if (verb_shard(v, shard, &group) != OK) {
        return false;
    }
    for (size_t i = 0; i < group->n_servers; i++) {
        if (group->servers[i]->node == node) {
            return false;
        }
    }
    return true;
}

static enum err check_order(struct verb *v, uint64_t node, const Pb__ReadScrub *req, Pb__ReadScrubResult **out)
{
    const bool stops = req->action == PB__READ_SCRUB__ACTION__CHECK_STOP;
    const char *what = arena_printf(&v->arena, "shard=%u check=%s", req->shard, stops ? "stopped" : "started");
    const enum err e = verb_scrub_order(v, node, req, what, out);
    if (e == ERR_NOTFOUND || (e != OK && node_lacks_replica(v, node, req->shard))) {
        return verb_fail(v, ERR_NOTFOUND, "node", "node %" PRIu64 " has no replica of shard %u", node, req->shard);
    }
    if (e == ERR_LOCKED) {
        return verb_fail(v, e, NULL,
                         "node %" PRIu64
                         " is checking another shard; wait until that check has finished, or name another node",
                         node);
    }
    if (e == ERR_INVAL) {
        return verb_fail(v, e, NULL, "node %" PRIu64 " runs an older version, which cannot check a shard", node);
    }
    return verb_scrub_report(v, node, e);
}

static void check_progress_show(struct verb *v, const struct verb_progress *p, const Pb__ShardCheck *c)
{
    char bodies[VERB_SIZE_TEXT_BYTES];
    char replica[VERB_SIZE_TEXT_BYTES];
    const char *detail =
        arena_printf(&v->arena, "step %s: %" PRIu64 " accounts and %s of bodies, in a replica of %s", c->step,
                     c->accounts, verb_size_text(c->body_bytes, bodies), verb_size_text(c->replica_bytes, replica));
    verb_progress_set(p, (size_t)(c->read_bytes >> 20), detail, 0);
}

static enum err check_poll(struct verb *v, uint64_t node, const struct verb_progress *p, Pb__ReadScrubResult **io)
{
    const Pb__ReadScrub status = PB__READ_SCRUB__INIT;
    const uint64_t started_ms = (*io)->check->started_ms;
    while ((*io)->check->state == PB__SHARD_CHECK__STATE__RUNNING) {
        check_progress_show(v, p, (*io)->check);
        backend_pause(POLL_MS);
        arena_reset(&v->arena);
        TRY(verb_scrub_report(v, node, verb_scrub(v, node, &status, io)));
        if ((*io)->check == NULL || (*io)->check->started_ms != started_ms) {
            return verb_fail(v, ERR_STALE, NULL,
                             "the result of the requested shard check is not available, because node %" PRIu64
                             " has restarted or begun another check; if the requested check finished, its result is in "
                             "the node's log",
                             node);
        }
    }
    return OK;
}

/* *io is the reply to an order, and then the first one in which the check has ended. */
static enum err check_await(struct verb *v, uint64_t node, Pb__ReadScrubResult **io)
{
    struct verb_progress progress = verb_progress_begin(v, "MiB read", 0);
    const enum err e = check_poll(v, node, &progress, io);
    verb_progress_end(&progress);
    return e;
}

static enum err check_findings_show(struct verb *v, const Pb__ShardCheck *c)
{
    for (size_t i = 0; i < c->n_listed; i++) {
        const Pb__ShardCheckFinding *f = c->listed[i];
        char *hex = arena_calloc(&v->arena, 2 * f->key.len + 1, 1);
        TRY_ALLOC(hex);
        hex_encode(slice_make(f->key.data, f->key.len), hex);
        verb_say(v, "shard %u: %s: key %s", c->shard, f->what, hex);
    }
    if (c->findings > c->n_listed) {
        verb_say(v, "(further findings are only counted)");
    }
    return OK;
}

static const char *check_failure_text(const Pb__ShardCheck *c)
{
    static const char *const texts[] = {
        [PB__SHARD_CHECK__STATE__STOPPED] = "it was stopped",
        [PB__SHARD_CHECK__STATE__REPLACED] =
            "the replica was moved or copied again during the check; run the check again",
        [PB__SHARD_CHECK__STATE__OUTRUN] =
            "too many rows have changed in the shard's database during the check; run the check again when no accounts "
            "are being moved or imported, or with a higher --rate",
        [PB__SHARD_CHECK__STATE__DAMAGED] = "a row has a wrong checksum in the shard's database; run `pillarbox ctl "
                                            "scrub start --wait` to repair such rows, and then run the check again",
        [PB__SHARD_CHECK__STATE__RESTORING] = "the shard is being restored, so its state was not checked",
    };
    const size_t state = (size_t)c->state;
    return state < sizeof(texts) / sizeof(texts[0]) && texts[state] != NULL ? texts[state] : c->error;
}

static enum err check_result_show(struct verb *v, uint64_t node, const Pb__ShardCheck *c)
{
    TRY(check_findings_show(v, c));
    if (c->state != PB__SHARD_CHECK__STATE__DONE) {
        return verb_fail(v, ERR_STALE, NULL, "the check of shard %u on node %" PRIu64 " is incomplete: %s", c->shard,
                         node, check_failure_text(c));
    }
    verb_say(v,
             "%" PRIu64 " accounts, %" PRIu64 " mailboxes, %" PRIu64 " messages, %" PRIu64 " bytes of bodies\n%" PRIu64
             " findings",
             c->accounts, c->mailboxes, c->messages, c->body_bytes, c->findings);
    if (c->findings > 0) {
        return verb_fail_quietly(v, ERR_HERE(ERR_CORRUPT));
    }
    return OK;
}

static enum err check_cancel(struct verb *v, uint64_t node, Pb__ReadScrub *req)
{
    Pb__ReadScrubResult *r;
    req->action = PB__READ_SCRUB__ACTION__CHECK_STOP;
    TRY(check_order(v, node, req, &r));
    if (runs_check_of(r, req->shard)) {
        TRY(check_await(v, node, &r));
    }
    verb_say(v, "node %" PRIu64 " is not checking shard %u any more", node, req->shard);
    return OK;
}

static enum err shard_check_run(struct verb *v)
{
    Pb__ReadScrub req = PB__READ_SCRUB__INIT;
    Pb__ReadScrubResult *r;
    uint64_t node = verb_number(v, "node");
    req.shard = (uint32_t)verb_number(v, "shard");
    req.rate = verb_number(v, "rate");
    if (verb_given(v, "rate") && req.rate < RATE_MIN) {
        return verb_refuse(v, "rate", "--rate must be at least 64KiB");
    }
    if (node == 0) {
        TRY(checker_choose(v, req.shard, &node));
    }
    if (verb_given(v, "stop")) {
        return check_cancel(v, node, &req);
    }
    req.action = PB__READ_SCRUB__ACTION__CHECK_START;
    TRY(check_order(v, node, &req, &r));
    if (r->check == NULL) {
        return verb_scrub_report(v, node, ERR_HERE(ERR_CORRUPT));
    }
    verb_say(v, "node %" PRIu64 " is checking its replica of shard %u", node, req.shard);
    (void)verb_flush(v);
    TRY(check_await(v, node, &r));
    return check_result_show(v, node, r->check);
}

VERB(shard_check) = {
    .name = "shard check",
    .group = GROUP_RUNNING,
    .help = "verify the checksums, references, counters and indexes of one replica of a shard while it stays in "
            "service (exit status 1 if a problem is found)",
    .summary = "verify one replica of a shard while it stays in service",
    .params = shard_check_params,
    .run = shard_check_run,
    .traits = VERB_LONG,
};
