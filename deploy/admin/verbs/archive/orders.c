#include "deploy/admin/verbs/archive/orders.h"

#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/health/ask.h"
#include "deploy/admin/verbs/parallel.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/rng.h"

#define POLL_MS_MIN 20
#define POLL_MS_MAX 2000
#define SINGLE_TRY_MS 3000
#define SETTLING_QUIET_MS 10000
#define REASONS_BYTES 16384

static uint64_t mono_ms(void)
{
    return clock_mono_ms(clock_system());
}

/* Long work is asked about less often. */
static void poll_pause(uint64_t began_ms)
{
    backend_pause((uint32_t)u64_min(POLL_MS_MIN + (mono_ms() - began_ms) / 10, POLL_MS_MAX));
}

static enum err order_ask(struct verb *v, uint32_t shard, const Pb__ReadArchiveOrder *order,
                          const Pb__ReadArchiveOrderResult **out)
{
    return verb_call(v, (struct shard_id){shard}, (struct account_id){0}, rpc_archive_order(order, out));
}

Pb__ReadArchiveOrder verb_archive_order_of(Pb__ReadArchiveOrder__Kind kind)
{
    Pb__ReadArchiveOrder order = PB__READ_ARCHIVE_ORDER__INIT;
    order.kind = kind;
    return order;
}

enum err verb_archive_order(struct verb *v, struct shard_id shard, Pb__ReadArchiveOrder order, uint64_t wait_ms,
                            const Pb__ReadArchiveOrderResult **out)
{
    order.id = rng_u64(rng_system());
    for (const uint64_t began_ms = mono_ms(); wait_ms == 0 || mono_ms() < began_ms + wait_ms; poll_pause(began_ms)) {
        const Pb__ReadArchiveOrderResult *r;
        TRY(order_ask(v, shard.v, &order, &r));
        if (r->done) {
            *out = r;
            return OK;
        }
    }
    return ERR_TIMEOUT;
}

/* --- an order for many shards --- */

struct watch {
    struct verb_archive_shards shards;
    Pb__ReadArchiveOrder order;
    bool *has_ended; /* by shard */
    size_t n_ended;
    Pb__ReadArchiveOrderResult ended;   /* its reasons have REASONS_BYTES */
    Pb__ReadArchiveOrderResult running; /* in the latest round */
};

enum err verb_archive_shards(struct verb *v, const char *address, Pb__ReadArchiveOrder *io_order,
                             struct verb_archive_shards *out)
{
    struct shard_id shard;
    struct account_id account;
    if (address == NULL) {
        v->shards = 0; /* some may have been added since an earlier order */
        out->first = 1;
        return verb_shards(v, &out->last);
    }
    TRY(verb_account(v, address, &shard, &account));
    io_order->account = account.v;
    *out = (struct verb_archive_shards){shard.v, shard.v};
    return OK;
}

enum err verb_archive_orders_give(struct verb *v, struct verb_archive_shards shards, Pb__ReadArchiveOrder order)
{
    VERB_OWN_ARENA(v);
    order.id = rng_u64(rng_system());
    for (uint32_t shard = shards.first; shard <= shards.last; shard++) {
        const Pb__ReadArchiveOrderResult *r;
        TRY(order_ask(v, shard, &order, &r));
    }
    return OK;
}

/* A line that does not fit is left out. */
static void reason_add(char *reasons, struct slice line)
{
    const size_t used = strlen(reasons);
    for (struct slice rest = slice_str(reasons); rest.n > 0;) {
        if (slice_eq(piece_cut(&rest, '\n'), line)) {
            return;
        }
    }
    if (used + line.n + 1 < REASONS_BYTES) {
        snprintf(reasons + used, REASONS_BYTES - used, "%.*s\n", (int)line.n, (const char *)line.p);
    }
}

static void result_add(Pb__ReadArchiveOrderResult *sum, const Pb__ReadArchiveOrderResult *r)
{
    sum->failures += r->failures;
    sum->packs += r->packs;
    sum->messages += r->messages;
    sum->deleted += r->deleted;
    sum->missing += r->missing;
    sum->damaged += r->damaged;
    sum->repaired += r->repaired;
    sum->owner = sum->owner && r->owner;
    sum->settling = sum->settling || r->settling;
    sum->adopt_from_ms = u64_max(sum->adopt_from_ms, r->adopt_from_ms);
}

static void shard_end(struct watch *w, uint32_t shard, const Pb__ReadArchiveOrderResult *r)
{
    result_add(&w->ended, r);
    for (struct slice rest = slice_str(r->reasons); rest.n > 0;) {
        reason_add(w->ended.reasons, piece_cut(&rest, '\n'));
    }
    w->has_ended[shard] = true;
    w->n_ended++;
}

static void shard_fail(struct watch *w, uint32_t shard, enum err e)
{
    Pb__ReadArchiveOrderResult r = PB__READ_ARCHIVE_ORDER_RESULT__INIT;
    char reason[256];
    const char *why = err_text(e);
    if (e == ERR_UNSUPPORTED) {
        why = "archive.url is not set on the shard's leader";
    }
    snprintf(reason, sizeof(reason), "shard %" PRIu32 ": %s", shard, why);
    r.failures = 1;
    r.reasons = reason;
    shard_end(w, shard, &r);
}

/* If the gateway itself is gone, the other shards need not be tried. */
static enum err shard_poll(struct verb *v, struct watch *w, uint32_t shard)
{
    const Pb__ReadArchiveOrderResult *r;
    const Pb__ReadMapResult *map;
    VERB_OWN_ARENA(v);
    const enum err e = order_ask(v, shard, &w->order, &r);
    if (e != OK) {
        shard_fail(w, shard, e);
        return verb_map(v, &map);
    }
    if (r->done) {
        shard_end(w, shard, r);
    } else {
        result_add(&w->running, r);
    }
    return OK;
}

static enum err shards_poll(struct verb *v, struct watch *w, const struct verb_progress *progress)
{
    char detail[64];
    pb__read_archive_order_result__init(&w->running);
    for (uint32_t shard = w->shards.first; shard <= w->shards.last; shard++) {
        if (!w->has_ended[shard]) {
            TRY(shard_poll(v, w, shard));
        }
    }
    if (w->order.kind == PB__READ_ARCHIVE_ORDER__KIND__VERIFY) {
        snprintf(detail, sizeof(detail), "%" PRIu64 " packs", w->ended.packs + w->running.packs);
    } else {
        snprintf(detail, sizeof(detail), "%" PRIu64 " messages", w->ended.messages + w->running.messages);
    }
    verb_progress_set(progress, w->n_ended, detail, 0);
    return OK;
}

static enum err shards_await(struct verb *v, struct watch *w)
{
    const size_t n = w->shards.last + 1 - w->shards.first;
    const uint64_t began_ms = mono_ms();
    bool has_advised = false;
    SCOPED(verb_progress_end) struct verb_progress progress = verb_progress_begin(v, "shards", n);
    TRY(shards_poll(v, w, &progress));
    while (w->n_ended < n) {
        if (w->running.settling && !has_advised && mono_ms() >= began_ms + SETTLING_QUIET_MS) {
            verb_advise(v,
                        CODED("archive.settling",
                              "Waiting for the delay archive.settle, after which the uploaded archive packs are read "
                              "back. The nodes continue if you interrupt this command."));
            has_advised = true;
        }
        poll_pause(began_ms);
        TRY(shards_poll(v, w, &progress));
    }
    return OK;
}

enum err verb_archive_orders_run(struct verb *v, struct verb_archive_shards shards, Pb__ReadArchiveOrder order,
                                 Pb__ReadArchiveOrderResult *out)
{
    struct watch w = {.shards = shards, .order = order, .ended = PB__READ_ARCHIVE_ORDER_RESULT__INIT};
    w.order.id = rng_u64(rng_system());
    w.ended.owner = true;
    w.ended.reasons = arena_calloc(&v->arena, REASONS_BYTES, 1);
    w.has_ended = arena_calloc(&v->arena, (size_t)shards.last + 1, sizeof(*w.has_ended));
    TRY_ALLOC(w.ended.reasons);
    TRY_ALLOC(w.has_ended);
    TRY(shards_await(v, &w));
    *out = w.ended;
    return OK;
}

enum err verb_archive_report(struct verb *v, const Pb__ReadArchiveOrderResult *r)
{
    for (struct slice rest = slice_str(r->reasons); rest.n > 0;) {
        const struct slice line = piece_cut(&rest, '\n');
        verb_warn(v, CODED("archive.failure diagnosis", "%.*s"), (int)line.n, (const char *)line.p);
    }
    if (r->failures > 0) {
        return verb_fail_quietly(v, ERR_HERE(ERR_IO));
    }
    return OK;
}

/* --- totals --- */

static enum err totals_add(struct verb *v, struct shard_id shard, uint32_t samples, Pb__ReadArchiveStatusResult *sum)
{
    Pb__ReadArchiveStatus req = PB__READ_ARCHIVE_STATUS__INIT;
    const Pb__ReadArchiveStatusResult *r = NULL;
    VERB_OWN_ARENA(v);
    req.samples = samples;
    TRY(verb_call(v, shard, (struct account_id){0}, rpc_archive_status(&req, &r)));
    sum->configured = sum->configured || r->configured;
    sum->packs += r->packs;
    sum->open += r->open;
    sum->single += r->single;
    sum->lost += r->lost;
    sum->bytes += r->bytes;
    sum->messages += r->messages;
    sum->dead += r->dead;
    sum->dead_bytes += r->dead_bytes;
    sum->mail_bytes += r->mail_bytes;
    sum->attachment_bytes += r->attachment_bytes;
    sum->pass_began_ms = u64_min(sum->pass_began_ms, r->pass_began_ms);
    return OK;
}

enum err verb_archive_require(struct verb *v)
{
    Pb__ReadArchiveStatusResult first = PB__READ_ARCHIVE_STATUS_RESULT__INIT;
    TRY(totals_add(v, (struct shard_id){1}, 0, &first));
    if (!first.configured) {
        return ERR_UNSUPPORTED;
    }
    return OK;
}

/* Returns NULL if the shard's leader does not answer. */
static const Pb__ReadArchiveStatusResult *archive_status_try(struct verb *v, struct shard_id shard)
{
    const Pb__ReadArchiveStatus req = PB__READ_ARCHIVE_STATUS__INIT;
    const Pb__ReadArchiveStatusResult *reply = NULL;
    const struct verb_exchange x = {
        .shard = shard, .call = rpc_archive_status(&req, &reply), .once = true, .timeout_ms = SINGLE_TRY_MS};
    if (verb_exchange(v, &x) != OK) {
        return NULL;
    }
    return reply;
}

bool verb_archive_is_on(struct verb *v)
{
    const Pb__ReadArchiveStatusResult *first = archive_status_try(v, (struct shard_id){1});
    return first != NULL && first->configured;
}

/* ERR_EXISTS: shard i + 1 has packs, or its leader has archive.url or does not answer. */
static enum err shard_lacks_archive(struct verb *v, size_t i, void *user)
{
    (void)user;
    VERB_OWN_ARENA(v);
    const Pb__ReadArchiveStatusResult *status = archive_status_try(v, (struct shard_id){(uint32_t)i + 1});
    if (status == NULL || status->configured || status->packs + status->dead > 0) {
        return ERR_EXISTS;
    }
    return OK;
}

/* A node that leads no shard now may start to archive after the next election, so every node is asked. */
bool verb_archive_is_off(struct verb *v)
{
    struct health_survey survey;
    VERB_OWN_ARENA(v);
    if (shard_lacks_archive(v, 0, NULL) != OK || health_ask(v, &survey) != OK || survey.map == NULL) {
        return false;
    }
    for (const struct health_node *n = survey.nodes; n < survey.nodes + survey.n_nodes; n++) {
        if (n->answer == NULL || health_value(n->answer->self, FIGURE_ARCHIVE_BUCKETS) > 0) {
            return false;
        }
    }
    return verb_parallel(v, VERB_CALLERS, survey.map->shards, shard_lacks_archive, NULL) == OK;
}

enum err verb_archive_totals(struct verb *v, uint32_t samples, Pb__ReadArchiveStatusResult *out)
{
    Pb__ReadArchiveStatusResult sum = PB__READ_ARCHIVE_STATUS_RESULT__INIT;
    struct verb_archive_shards all;
    TRY(verb_archive_shards(v, NULL, NULL, &all));
    sum.pass_began_ms = UINT64_MAX;
    for (uint32_t shard = all.first; shard <= all.last; shard++) {
        TRY(totals_add(v, (struct shard_id){shard}, (samples + all.last - 1) / all.last, &sum));
    }
    *out = sum;
    return OK;
}
