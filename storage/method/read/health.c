/* ReadHealth: what this node knows without any other: its figures, the shards that it leads, and the reports of other
 * processes. */
#include "proto/base/minmax.h"
#include "proto/cluster/figures.h"
#include "storage/directory/access_settings.h"
#include "storage/directory/settings.h"
#include "storage/mailbox/secret.h"
#include "storage/method/handoff_list.h"
#include "storage/method/node_info.h"
#include "storage/method/process_table.h"
#include "storage/method/read.h"
#include "storage/queue/hold.h"
#include "storage/queue/queued.h"

#define HELD_NAMES_MAX 3
#define JOURNAL_LATE_MS UINT64_C(3600000)
#define HOLDS_MAX 1000 /* that are counted in a shard */

static enum err held_add(struct read_context *rc, const struct store *s, struct account_id a, Pb__ReadHealthResult *io)
{
    struct account_row row;
    struct secret secret;
    TRY(account_get(s, a, &row));
    if (account_readable(row.state) != OK) {
        return OK;
    }
    io->held_accounts++;
    if (io->n_held == HELD_NAMES_MAX) {
        return OK;
    }
    TRY(secret_get(s, a, &secret));
    io->held[io->n_held] = arena_slice_str(rc->arena, secret.name);
    TRY_ALLOC(io->held[io->n_held]);
    io->n_held++;
    return OK;
}

/* ERR_NOTFOUND at the end of the holds. */
static enum err holds_count(struct read_context *rc, const struct store *s, Pb__ReadHealthResult *io)
{
    struct account_id last = {0};
    for (unsigned i = 0; i < HOLDS_MAX && last.v != UINT64_MAX; i++) {
        TRY(hold_next(s, last.v + 1, &last));
        TRY(store_required(held_add(rc, s, last, io)));
    }
    return OK;
}

/* Returns the time before which a journal copy must have been accepted to be the oldest late one found so far. */
static uint64_t late_journal_before_ms(const Pb__ReadHealthResult *found)
{
    return u64_minus(found->wall_ms, u64_max(found->late_journal_ms, JOURNAL_LATE_MS));
}

/* ERR_NOTFOUND: the shard's handoffs have no older journal copy. */
static enum err late_handoff_find(struct read_context *rc, const struct store *s, Pb__ReadHealthResult *io)
{
    uint64_t accepted_ms;
    TRY(handoff_find_old_journal(rc, s, late_journal_before_ms(io), &io->late_journal, &accepted_ms));
    io->late_journal_ms = io->wall_ms - accepted_ms;
    return OK;
}

/* ERR_NOTFOUND: the shard's queue has no older journal copy. */
static enum err late_journal_find(struct read_context *rc, const struct store *s, Pb__ReadHealthResult *io)
{
    uint64_t email;
    struct queued_row row;
    Pb__QueueMessage *message;
    TRY(queued_find_old(s, QUEUE_FLAG_JOURNAL, late_journal_before_ms(io), &email));
    TRY(queued_get(s, (struct account_id){0}, email, rc->arena, &row, &message));
    if (message->journal != NULL) {
        io->late_journal = message->journal->owner;
        io->late_journal_ms = io->wall_ms - row.accepted_ms;
    }
    return OK;
}

static enum err queue_facts_add(struct read_context *rc, const struct store *s, Pb__ReadHealthResult *io)
{
    TRY(store_optional(holds_count(rc, s, io)));
    TRY(store_optional(late_handoff_find(rc, s, io)));
    return late_journal_find(rc, s, io);
}

static bool is_without_spare(const struct read_context *rc, struct shard_id shard)
{
    struct node_group_info group;
    size_t voters = 0;
    size_t up = 0;
    if (rc->node->group == NULL || !rc->node->group(rc->node->ctx, shard, &group)) {
        return false;
    }
    for (size_t i = 0; i < group.n; i++) {
        voters += group.servers[i].voter;
        up += group.servers[i].voter && !group.servers[i].down;
    }
    return up < voters && up <= voters / 2 + 1;
}

/* ERR_NOTFOUND: no service has been recorded. */
static enum err directory_facts_add(struct read_context *rc, const struct store *s, Pb__ReadHealthResult *io)
{
    Pb__Setting *setting;
    uint32_t journals;
    bool has_access_rules;
    TRY(dir_setting_count(s, PB__SETTING_KIND__SETTING_JOURNAL, &journals));
    io->has_journals = journals > 0;
    TRY(dir_access_is_restricted(s, &has_access_rules));
    io->has_access_rules = has_access_rules;
    TRY(dir_setting_get(s, PB__SETTING_KIND__SETTING_SERVICES, "*", rc->arena, &setting));
    io->services = setting->services;
    return OK;
}

static enum err shard_add(struct read_context *rc, struct shard_id shard, Pb__ReadHealthResult *io)
{
    struct node_shard_info info = {0};
    struct store s = method_store(rc);
    rc->node->shard(rc->node->ctx, shard, &info);
    if (!info.leads) {
        return OK;
    }
    io->leads[io->n_leads++] = shard.v;
    io->without_spare += is_without_spare(rc, shard);
    if (!info.here) {
        return OK;
    }
    memcpy(s.prefix, info.prefix, sizeof(s.prefix));
    enum err e = store_optional(shard.v == 0 ? directory_facts_add(rc, &s, io) : queue_facts_add(rc, &s, io));
    return e == ERR_CORRUPT ? OK : e; /* damage must not hide the figures that tell of it */
}

static enum err own_add(struct read_context *rc, const struct node_facts *facts, Pb__ReadHealthResult *io)
{
    io->leads = arena_calloc(rc->arena, (size_t)facts->shards + 1, sizeof(*io->leads));
    TRY_ALLOC(io->leads);
    for (struct shard_id shard = {0}; shard.v <= facts->shards; shard.v++) {
        TRY(shard_add(rc, shard, io));
    }
    io->self->uptime_ms = facts->uptime_ms;
    return figures_describe(rc->now_ms, rc->arena, io->self);
}

static enum err health_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                           struct buf *attach)
{
    const Pb__ReadHealth *req = (const Pb__ReadHealth *)(const void *)request;
    Pb__ReadHealthResult answer = PB__READ_HEALTH_RESULT__INIT;
    Pb__Process self = PB__PROCESS__INIT;
    char *held[HELD_NAMES_MAX];
    struct node_facts facts;
    (void)attach;
    if (rc->node == NULL || rc->processes == NULL) {
        return ERR_UNSUPPORTED;
    }
    rc->node->facts(rc->node->ctx, &facts);
    answer.node = facts.id.v;
    answer.wall_ms = facts.wall_ms;
    answer.self = &self;
    answer.held = held;
    if (req->from == 0) {
        TRY(own_add(rc, &facts, &answer));
    }
    TRY(process_table_page(rc->processes, req->from, rc->now_ms, rc->arena, &answer));
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(health) = {
    .method = METHOD_HEALTH,
    .local = true,
    .run = health_run,
};
