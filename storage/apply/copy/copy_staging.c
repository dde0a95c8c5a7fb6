#include "storage/apply/copy/copy_staging.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/apply/account/purge_queue.h"
#include "storage/apply/context/op_internal.h"
#include "storage/apply/context/quota.h"

/* --- the staging mailbox --- */

/* Loads the staging mailbox, or describes a new one if `id` is 0. It is not among the entry's rows in work, because
 * sessions must not be told of its changes. */
static enum err staging_load(struct op_context *ox, struct op_account *a, uint32_t id, struct op_mailbox **out)
{
    struct op_mailbox *m = arena_zalloc(ox->arena, sizeof(*m));
    TRY_ALLOC(m);
    m->account = a;
    m->id = id != 0 ? id : a->row.next_mailbox;
    m->row = (struct mailbox_row){
        .version = ROW_VERSION, .state = MAILBOX_STAGING, .uidnext = 1, .recent_uid = 1, .modseq = a->row.modseq};
    if (id != 0) {
        TRY(store_required(mailbox_get(&ox->store, a->id, id, &m->row)));
    }
    if (m->row.state != MAILBOX_STAGING || m->row.uidnext <= m->row.messages) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = m;
    return OK;
}

/* Returns work that changes the mailbox's rows and its counters in `row`, but not the account's usage or MODSEQ. */
static struct mailbox_work uncharged_work(struct op_context *ox, struct op_mailbox *m, struct mailbox_row *row,
                                          struct account_row *ignored)
{
    return (struct mailbox_work){.store = &ox->store,
                                 .account = m->account->id,
                                 .mailbox = m->id,
                                 .acct = ignored,
                                 .row = row,
                                 .summary = &m->summary,
                                 .modseq = row->modseq,
                                 .entry_ms = ox->head.entry_ms};
}

static enum err staging_put(struct op_context *ox, const struct op_mailbox *staging, const uint8_t id[16],
                            struct copy_record *record)
{
    ox->changed = true;
    record->entry_ms = ox->head.entry_ms;
    TRY(mailbox_put(&ox->store, staging->account->id, staging->id, &staging->row));
    return copy_record_put(&ox->store, staging->account->id, id, record);
}

static enum err staging_discard(struct op_context *ox, struct op_mailbox *staging, const uint8_t id[16],
                                struct copy_record *record)
{
    const struct account_id account = staging->account->id;
    ox->changed = true;
    record->n = 0;
    staging->row.state = MAILBOX_DELETED;
    TRY(mailbox_put(&ox->store, account, staging->id, &staging->row));
    TRY(purge_queue_put(&ox->store, account, staging->id, &(struct purge_queued){.entry_ms = ox->head.entry_ms}));
    return copy_record_del(&ox->store, account, id);
}

/* Returns whether the record belongs to a staged COPY to this mailbox that is not committed yet. */
static bool is_staging_for(const struct copy_record *record, const struct op_mailbox *to)
{
    return record->staging != 0 && !copy_record_is_filling(record) && record->mailbox == to->id;
}

/* Checks that the destination can take the staged copies, and `more` in addition. */
static enum err staging_check_room(struct op_context *ox, const struct op_mailbox *to, const struct op_mailbox *staging,
                                   const struct op_rows *more)
{
    const uint64_t messages = staging->row.messages + more->n;
    if (messages == 0) {
        return OK;
    }
    TRY(op_uid_room(to, (uint32_t)u64_min(messages, UINT32_MAX)));
    return quota_check_copy(ox, to, messages, staging->row.size_bytes + op_rows_bytes(more));
}

/* --- steps --- */

enum err copy_staging_plan(struct op_context *ox, const struct copy_step *step, const struct keyword_table *table,
                           struct op_copying *io, struct op_mailbox **out_staging)
{
    struct op_mailbox *to = io->to;
    struct op_mailbox *staging;
    if (step->id == NULL) {
        return ERR_INVAL;
    }
    if (step->recorded && !is_staging_for(&step->record, to)) {
        return ERR_STALE;
    }
    if (to->account->row.next_mailbox == UINT32_MAX) {
        return ERR_LIMIT;
    }
    TRY(staging_load(ox, to->account, step->record.staging, &staging));
    TRY(staging_check_room(ox, to, staging, &io->rows));
    io->to = staging;
    const enum err e = op_copying_plan_keywords(ox, table, io);
    io->to = to;
    TRY(e);
    *out_staging = staging;
    return OK;
}

enum err copy_staging_add(struct op_context *ox, struct copy_step *step, const struct op_copying *c,
                          struct op_mailbox *staging)
{
    struct account_row ignored = {.version = ROW_VERSION};
    struct mailbox_work w = uncharged_work(ox, staging, &staging->row, &ignored);
    if (!step->recorded) {
        staging->account->row.next_mailbox++;
        staging->account->dirty = true;
        step->record.mailbox = c->to->id;
        step->record.staging = staging->id;
    }
    TRY(op_keywords_commit(ox, staging, &c->keywords));
    TRY(op_copying_store(ox, c, &w, 0));
    return staging_put(ox, staging, step->id, &step->record);
}

/* --- filling --- */

/* The commit has added the keywords to the destination. But a mailbox with very many keywords gives unused numbers
 * away, so it may have run out of them since. The copies then lose their keywords, because filling cannot be refused.
 */
static enum err fill_plan_keywords(struct op_context *ox, struct op_copying *c)
{
    const enum err e = op_copying_plan_keywords(ox, NULL, c);
    if (e != ERR_LIMIT) {
        return e;
    }
    for (size_t i = 0; i < c->rows.n; i++) {
        flagset_init(&c->rows.list[i].flags, c->rows.list[i].flags.bits & FLAG_SYSTEM_MASK);
    }
    return op_copying_plan_keywords(ox, NULL, c);
}

/* Moves the first OP_UIDS_MAX rows of the staging mailbox to the destination, under the first of the reserved UIDs. */
static enum err fill_batch(struct op_context *ox, struct op_mailbox *staging, struct op_mailbox *to,
                           struct copy_run *io_reserved)
{
    const uint32_t n = u32_min(staging->row.messages, OP_UIDS_MAX);
    const uint32_t first = staging->row.uidnext - staging->row.messages;
    struct op_copying c = {.moving = true, .from = staging, .to = to, .rights = RIGHTS_ALL};
    struct account_row ignored = {.version = ROW_VERSION};
    SCOPED_UIDSET(uids);
    TRY(uidset_add_range(&uids, first, first + n - 1));
    TRY(op_rows_collect(ox, staging, &uids, &c.rows));
    if (c.rows.n != n || io_reserved->first == 0 || (uint64_t)io_reserved->first + n > to->row.uidnext) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(fill_plan_keywords(ox, &c));
    TRY(op_keywords_commit(ox, to, &c.keywords));

    struct mailbox_row counted_again = to->row; /* The commit has counted the messages, so this copy is discarded. */
    struct mailbox_work filled = uncharged_work(ox, to, &counted_again, &ignored);
    filled.modseq = staging->row.modseq;
    to->dirty = true;
    TRY(op_copying_store(ox, &c, &filled, io_reserved->first));
    io_reserved->first += n;

    struct mailbox_work emptied = uncharged_work(ox, staging, &staging->row, &ignored);
    for (size_t i = 0; i < n; i++) {
        TRY(message_remove(&emptied, c.rows.list[i].uid, &c.rows.list[i].row, true));
    }
    return OK;
}

static enum err fill_step(struct op_context *ox, struct op_mailbox *staging, struct op_mailbox *to,
                          const uint8_t id[16], struct copy_record *record)
{
    for (uint32_t moved = 0; moved < COPY_FILL_MAX && staging->row.messages > 0; moved += OP_UIDS_MAX) {
        TRY(fill_batch(ox, staging, to, &record->runs[0]));
    }
    if (staging->row.messages > 0) {
        return staging_put(ox, staging, id, record);
    }
    to->row.filling--;
    return staging_discard(ox, staging, id, record);
}

enum err copy_staging_settle(struct op_context *ox, struct op_account *a, const uint8_t id[16], struct copy_record *io)
{
    struct op_mailbox *staging;
    struct op_mailbox *to = NULL;
    TRY(staging_load(ox, a, io->staging, &staging));
    if (copy_record_is_filling(io)) {
        TRY(store_optional(op_mailbox(ox, a, io->mailbox, &to)));
    }
    if (to == NULL) {
        return staging_discard(ox, staging, id, io);
    }
    return fill_step(ox, staging, to, id, io);
}

/* Returns ERR_NOTFOUND if the account has no committed COPY. */
static enum err filling_find(const struct store *s, struct account_id account, struct u128 *out_id,
                             struct copy_record *out)
{
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(copy_records_open(&sc, s, account));
    do {
        TRY(copy_records_next(&sc, out_id, out));
    } while (!copy_record_is_filling(out));
    return OK;
}

enum err copy_staging_is_open(const struct store *s, struct account_id account, bool *out)
{
    struct copy_record record;
    struct u128 id;
    enum err e;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(copy_records_open(&sc, s, account));
    do {
        e = copy_records_next(&sc, &id, &record);
    } while (e == OK && record.staging == 0);
    *out = e == OK;
    return store_optional(e);
}

enum err copy_staging_fill_all(const struct store *s, struct account_id account)
{
    struct copy_record record;
    struct u128 id;
    enum err e;
    while ((e = filling_find(s, account, &id, &record)) == OK) {
        const struct entry_head head = {.level = LEVEL_ATOMIC_COPY, .entry_ms = record.entry_ms};
        struct op_account *a;
        SCOPED_ARENA(arena, OP_ARENA_BYTES);
        SCOPED(op_context_fini) struct op_context ox = {.arena = NULL};
        op_context_init(&ox, s->t, s->prefix, &head, &arena);
        TRY(op_account_any(&ox, account.v, &a));
        TRY(copy_staging_settle(&ox, a, id.b, &record));
        TRY(op_context_flush(&ox));
    }
    return store_optional(e);
}

/* --- the commit --- */

enum err copy_staging_plan_commit(struct op_context *ox, const struct copy_step *step, struct copy_commit *io)
{
    struct keyword_table table;
    struct slice *names;
    if (!step->recorded || !is_staging_for(&step->record, io->to)) {
        return ERR_STALE;
    }
    if (io->to->row.filling == UINT16_MAX) {
        return ERR_LIMIT;
    }
    TRY(staging_load(ox, io->to->account, step->record.staging, &io->staging));
    TRY(staging_check_room(ox, io->to, io->staging, &(struct op_rows){.n = 0}));
    TRY(keyword_table_get(&ox->store, step->account, io->staging->id, io->staging->row.keywords, ox->arena, &table));
    TRY(op_strings(ox, table.names, table.n, &names));
    return op_keywords_plan(ox, io->to, names, table.n, true, &io->keywords);
}

enum err copy_staging_commit(struct op_context *ox, struct copy_step *step, const struct copy_commit *c,
                             uint32_t *out_first)
{
    const uint32_t first = c->to->row.uidnext;
    if (c->staging->row.messages == 0) {
        *out_first = 0;
        return staging_discard(ox, c->staging, step->id, &step->record);
    }
    struct mailbox_work w = op_work(ox, c->to);
    TRY(op_keywords_commit(ox, c->to, &c->keywords));
    TRY(message_reserve(&w, &c->staging->row));
    c->to->row.filling++;
    c->staging->row.modseq = w.modseq; /* All copies get this MODSEQ, whenever their rows arrive. */
    step->record.runs[0] = (struct copy_run){first, c->to->row.uidnext - 1};
    step->record.n = 1;
    *out_first = first;
    return fill_step(ox, c->staging, c->to, step->id, &step->record);
}
