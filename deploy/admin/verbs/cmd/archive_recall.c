/* An order leaves out accounts that move, so it is repeated until one has met none of them. */
#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/archive/orders.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"

#define PAUSE_MS_FIRST 200
#define PAUSE_MS_MAX 30000
#define IDLE_MS_MAX 600000 /* without a recalled message */

static const struct verb_param archive_recall_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT,
     "Address of the user whose archived attachments are to be copied back to the storage nodes.", .excludes = "all"},
    {"all", PARAM_FLAG, PARAM_OPTION,
     "Apply the recall of archived attachments to all users, including users who are added later."},
    {"undo", PARAM_FLAG, PARAM_OPTION,
     "Cancel an earlier `archive recall`, so that the attachments can be moved to the archive again."},
    {NULL},
};

static const char *const mark_words[] = {"recalled=no", "recalled=yes"};

/* --- the mark --- */

static enum err policy_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    Pb__ArchivePolicy *policy = user;
    const bool before = op->setting->archive != NULL && op->setting->archive->recalled;
    verb_audit(v, "archive", mark_words[before], mark_words[policy->recalled]);
    op->setting->archive = policy;
    return OK;
}

static enum err account_mark(struct verb *v, bool recalled)
{
    Pb__OpArchiveRecall op = PB__OP_ARCHIVE_RECALL__INIT;
    struct verb_exchange x = {.call = rpc_archive_recall(&op)};
    const Pb__ReadAccountResult *row;
    TRY(verb_account(v, verb_text(v, "address"), &x.shard, &x.account));
    TRY(verb_account_read(v, x.shard, x.account, &row));
    op.account = x.account.v;
    op.recalled = recalled;
    verb_audit(v, row->name, "", mark_words[recalled]);
    return verb_exchange(v, &x);
}

static enum err mark_set(struct verb *v, bool recalled)
{
    Pb__ArchivePolicy policy = PB__ARCHIVE_POLICY__INIT;
    if (!verb_given(v, "all")) {
        return account_mark(v, recalled);
    }
    policy.recalled = recalled;
    return verb_setting_change(v, PB__SETTING_KIND__SETTING_ARCHIVE, "*", policy_edit, &policy);
}

static enum err recall_undo(struct verb *v)
{
    Pb__Setting *all;
    TRY(mark_set(v, false));
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_ARCHIVE, "*", &all));
    if (all != NULL && all->archive != NULL && all->archive->recalled) {
        verb_warn(v, "an earlier recall for all users (`archive recall --all`) is still in effect, so no mail will be "
                     "archived until you run `pillarbox ctl archive recall --all --undo`");
    }
    return OK;
}

/* --- the work --- */

struct round {
    Pb__ReadArchiveOrder order;
    struct verb_archive_shards shards;
    bool has_moves;
};

static enum err moves_find(struct verb *v, struct round *io)
{
    const Pb__ReadMoves req = PB__READ_MOVES__INIT;
    for (uint32_t shard = io->shards.first; shard <= io->shards.last && !io->has_moves; shard++) {
        const Pb__ReadMovesResult *r = NULL;
        TRY(verb_call(v, (struct shard_id){shard}, (struct account_id){0}, rpc_moves(&req, &r)));
        for (size_t i = 0; i < r->n_moves; i++) {
            io->has_moves |= io->order.account == 0 || io->order.account == r->moves[i]->account;
        }
    }
    return OK;
}

static enum err round_run(struct verb *v, struct round *io, Pb__ReadArchiveOrderResult *out)
{
    struct verb_archive_shards after;
    TRY(verb_archive_shards(v, verb_text(v, "address"), &io->order, &io->shards));
    TRY(moves_find(v, io));
    TRY(verb_archive_orders_run(v, io->shards, io->order, out));
    TRY(moves_find(v, io));
    TRY(verb_archive_shards(v, verb_text(v, "address"), &io->order, &after));
    io->has_moves |= after.last != io->shards.last;
    return OK;
}

/* The shards are counted twice, since an account may move into one that has been counted. */
static enum err all_is_local(struct verb *v, bool *out)
{
    Pb__ReadArchiveStatusResult first;
    Pb__ReadArchiveStatusResult second;
    TRY(verb_archive_totals(v, 0, &first));
    TRY(verb_archive_totals(v, 0, &second));
    *out = first.messages == 0 && second.messages == 0;
    return OK;
}

struct recall {
    uint64_t messages;
    uint64_t progress_ms;
    bool is_complete;
};

static enum err recall_try(struct verb *v, struct recall *io)
{
    struct round round = {.order = verb_archive_order_of(PB__READ_ARCHIVE_ORDER__KIND__RECALL)};
    Pb__ReadArchiveOrderResult r;
    VERB_OWN_ARENA(v);
    TRY(round_run(v, &round, &r));
    io->messages += r.messages;
    io->is_complete = r.failures == 0 && !round.has_moves;
    if (verb_given(v, "all")) {
        TRY(all_is_local(v, &io->is_complete));
    }
    if (r.messages > 0 || io->is_complete) {
        io->progress_ms = clock_mono_ms(clock_system());
        return OK;
    }
    if ((r.failures == 0 || round.has_moves) && clock_mono_ms(clock_system()) < io->progress_ms + IDLE_MS_MAX) {
        return OK;
    }
    TRY(verb_archive_report(v, &r));
    return verb_fail(v, ERR_LOCKED, NULL,
                     "the recall is incomplete, because an account is still being moved or erased; run this command "
                     "again when the move or the erasure has finished");
}

static enum err archive_recall_run(struct verb *v)
{
    struct recall recall = {.progress_ms = clock_mono_ms(clock_system())};
    if (verb_given(v, "undo")) {
        return recall_undo(v);
    }
    TRY(verb_archive_require(v));
    TRY(mark_set(v, true));
    TRY(recall_try(v, &recall));
    for (uint32_t pause_ms = PAUSE_MS_FIRST; !recall.is_complete; pause_ms = u32_min(2 * pause_ms, PAUSE_MS_MAX)) {
        backend_pause(pause_ms);
        TRY(recall_try(v, &recall));
    }
    verb_say(v, "messages recalled: %" PRIu64, recall.messages);
    return OK;
}

VERB(archive_recall) = {
    .name = "archive recall",
    .group = GROUP_RUNNING,
    .help = "copy archived attachments back to the storage nodes, wait until that is done, and keep them there until "
            "you run this command with --undo",
    .params = archive_recall_params,
    .missing = VERB_NO_USER,
    .errors = {VERB_ARCHIVE_OFF},
    .run = archive_recall_run,
};
