#include "storage/backup/restore/backup_account.h"

#include "proto/base/kv_scope.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/rpc/method.h"
#include "replication/log/body.h"
#include "replication/offline/load.h"
#include "storage/apply/context/staging.h"
#include "storage/apply/copy/copy_staging.h"
#include "storage/apply/restoring_settle.h"
#include "storage/apply/backup_entries.h"
#include "storage/backup/backup_io.h"
#include "storage/backup/backup_numbers.h"
#include "storage/backup/restore/backup_cuts.h"
#include "storage/backup/restore/backup_relevance.h"
#include "storage/backup/restore/backup_shard.h"
#include "storage/kv/kv_mem.h"
#include "storage/mailbox/archive_location.h"
#include "storage/mailbox/email.h"
#include "storage/mailbox/moving.h"

#define NAME_ARENA_BYTES (64 * 1024)
#define COMMIT_BYTES ((size_t)1 << 20)
#define ENTRY_COST_BYTES 2048 /* of pages that an entry touches, roughly */
#define ACCOUNT_HEAD_BYTES 10 /* of a key: table, account, table */

/* One shard that is searched for the account. */
struct filter {
    const struct backup_account_config *cfg;
    const struct backup_input *in;
    struct account_id account;
    struct backup_accounts *several; /* If this is not NULL, it replaces `account`. */
    struct shard_id shard;
    struct kv *kv;
    struct store store;
    size_t written; /* in the open transaction */
    struct storage_fsm *machine;
    struct repl_fsm fsm;
    uint64_t last; /* entry about the account */
    bool shared;   /* one of them is about others too */
    uint64_t full_index;
    struct backup_numbers bodies;
};

static void filter_fini(struct filter *f)
{
    if (f->store.t != NULL) {
        kv_abort(f->store.t);
    }
    storage_fsm_free(f->machine);
    backup_numbers_fini(&f->bodies);
}

static bool filter_wants(const struct filter *f, uint64_t account)
{
    return f->several != NULL ? backup_numbers_has(&f->several->wanted, account) : account == f->account.v;
}

static enum err commit_some(struct filter *f, size_t bytes)
{
    size_t events;
    f->written += bytes;
    if (f->written < COMMIT_BYTES) {
        return OK;
    }
    f->written = 0;
    TRY(kv_commit(kv_txn_take(&f->store.t)));
    f->fsm.committed(f->fsm.ctx);
    (void)storage_fsm_events(f->machine, &events); /* nobody is to hear of them */
    (void)storage_fsm_queue_events(f->machine, &events);
    return kv_begin(f->kv, true, &f->store.t);
}

/* --- first pass: what the log says of the account --- */

static enum err entry_check(void *ctx, const struct repl_entry *entry)
{
    struct filter *f = ctx;
    enum backup_relevance relevance;
    TRY(backup_relevance_of(entry, f->account, &relevance));
    if (relevance != BACKUP_RELEVANCE_NONE) {
        f->last = entry->head.index;
    }
    f->shared = f->shared || relevance == BACKUP_RELEVANCE_SHARED;
    return OK;
}

/* --- second pass: rows --- */

/* Apply never looks into the record of a stored email. */
static enum err email_strip(struct filter *f, const struct load_row *row)
{
    struct email_row email;
    struct key k = {.n = 0};
    if (row->key.n != ACCOUNT_HEAD_BYTES + sizeof(uint64_t) || !email_row_parse(row->value, &email)) {
        return OK;
    }
    email.record_bytes = 0;
    key_bytes(&k, f->store.prefix, STORE_PREFIX_BYTES);
    key_bytes(&k, row->key.p, row->key.n);
    TRY(store_put_row(&f->store, &k, &email, email_row_bytes(&email)));
    return commit_some(f, k.n + email_row_bytes(&email));
}

static bool table_is_needed(const struct filter *f, uint8_t table)
{
    bool for_others = table == SHARD_HANDOFFS || table == SHARD_PENDING;
    return table != SHARD_TRACES && table != SHARD_ABUSE && table != SHARD_AUDIT && (f->shared || !for_others);
}

/* A chunk would be charged to an account that is not there. */
static bool is_others_reservation(const struct filter *f, const struct load_row *row)
{
    struct stage_row stage;
    if (f->shared || row->letter != 'S' || row->key.p[0] != SHARD_STAGED || !stage_decode(row->value, &stage)) {
        return false;
    }
    return stage.account != 0 && stage.account != f->account.v;
}

static enum err row_filter(struct filter *f, const struct load_row *row)
{
    if (row->letter != 'P' && (row->letter != 'S' || !table_is_needed(f, row->key.p[0]))) {
        return OK;
    }
    if (is_others_reservation(f, row)) {
        return OK;
    }
    if (row->letter == 'S' && row->key.p[0] == SHARD_ACCOUNTS && row->key.n >= ACCOUNT_HEAD_BYTES) {
        uint64_t owner = get_be64(row->key.p + 1);
        bool records = owner == 0 && (row->key.p[9] == ACCOUNT_ROW || row->key.p[9] == ACCOUNT_DEDUPE);
        if (owner != f->account.v && !f->shared && !records) {
            return OK;
        }
        if (!filter_wants(f, owner) && row->key.p[9] == ACCOUNT_EMAILS && !row->gone) {
            return email_strip(f, row);
        }
    }
    TRY(load_row_write(f->store.t, f->store.prefix, row));
    return commit_some(f, row->bytes.n);
}

static enum err rows_filter(void *ctx, struct slice rows)
{
    while (rows.n > 0) {
        struct load_row row;
        TRY(load_row_take(&rows, &row));
        TRY(row_filter(ctx, &row));
    }
    return OK;
}

static enum err full_record(void *ctx, uint64_t index, uint64_t term)
{
    struct filter *f = ctx;
    (void)term;
    f->full_index = index;
    return OK;
}

/* Writes the data that replaces an OpArchiveEmail which must have no effect; otherwise `out` stays empty. Without its
 * location the operation changes no email, but it still releases the reservation of a staged stub. */
static enum err archiving_cancel(struct filter *f, const struct repl_entry *entry, struct buf *out)
{
    struct entry_head head;
    struct slice packed;
    struct email_row email;
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
    if (!backup_entry_command(entry, &head, &packed) || head.method != METHOD_ARCHIVE_EMAIL ||
        pb_unpack(&pb__op_archive_email__descriptor, packed, &arena, &m) != OK) {
        return OK;
    }
    Pb__OpArchiveEmail *op = (void *)m;
    if (!filter_wants(f, op->account) ||
        email_find(&f->store, (struct account_id){op->account}, op->email, &email) != OK ||
        !(email_is_archived(&email) ? f->cfg->keeps_packs : f->cfg->keeps_bodies)) {
        return OK;
    }
    op->location = NULL;
    TRY(buf_append(out, entry->head.data.p, ENTRY_HEAD_BYTES));
    return pb_pack(&op->base, out);
}

static enum err arrived_account_add(struct filter *f, const struct repl_entry *entry)
{
    struct entry_head head;
    struct slice packed;
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, 2 * REPL_ENTRY_BYTES_MAX);
    if (f->several == NULL || !backup_entry_command(entry, &head, &packed) || head.method != METHOD_ARRIVE_ROWS) {
        return OK;
    }
    TRY(pb_unpack(&pb__op_arrive_rows__descriptor, packed, &arena, &m));
    const Pb__OpArriveRows *op = (void *)m;
    return backup_numbers_add(&f->several->arrived, op->account);
}

/* A chunk does not say whose it is. Without its reservation it is refused. */
static enum err entry_filter(void *ctx, const struct repl_entry *entry)
{
    struct filter *f = ctx;
    enum backup_relevance relevance = BACKUP_RELEVANCE_SHARED;
    struct repl_entry without_body = {.head = entry->head};
    SCOPED_BUF(replacement, REPL_ENTRY_BYTES_MAX);
    if (entry->head.index > f->last) {
        return OK;
    }
    if (!f->shared && entry->head.type != REPL_ENTRY_CHUNK) {
        TRY(backup_relevance_of(entry, f->account, &relevance));
    }
    if (relevance == BACKUP_RELEVANCE_NONE) {
        return OK;
    }
    TRY(arrived_account_add(f, entry));
    TRY(archiving_cancel(f, entry, &replacement));
    if (replacement.len > 0) {
        without_body.head.data = buf_slice(&replacement);
    }
    TRY(load_entry(f->store.t, f->store.prefix, &f->fsm, &without_body));
    return commit_some(f, entry->head.data.n + ENTRY_COST_BYTES);
}

/* --- third pass: bodies --- */

static enum err body_want(struct filter *f, struct body_ref body)
{
    struct repl_piece piece;
    TRY(backup_numbers_add(&f->bodies, body.index));
    for (uint64_t at = 0; at < body.bytes; at += repl_piece_span(piece.bytes, piece.raw_bytes)) {
        enum err e = repl_body_piece(f->store.t, f->store.prefix, body.index, at, &piece);
        if (e != OK) {
            return store_optional(e); /* it was not staged */
        }
        TRY(backup_numbers_add(&f->bodies, piece.index));
    }
    return OK;
}

static enum err bodies_want(struct filter *f, struct account_id account)
{
    struct key prefix;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&prefix, &f->store, account, ACCOUNT_EMAILS);
    TRY(scan_open(&sc, &f->store, &prefix));
    for (;;) {
        struct email_row email;
        struct slice rest;
        struct slice value;
        enum err e = scan_next(&sc, &rest, &value);
        if (e != OK) {
            return store_optional(e);
        }
        if (rest.n == sizeof(uint64_t) && email_row_parse(value, &email)) {
            TRY(body_want(f, email_body(&email)));
        }
    }
}

static enum err chunks_pick(void *ctx, struct slice rows)
{
    struct filter *f = ctx;
    while (rows.n > 0) {
        struct load_row row;
        TRY(load_row_take(&rows, &row));
        if (row.letter == 'B' && row.index <= f->full_index && backup_numbers_has(&f->bodies, row.index)) {
            TRY(load_row_write(f->store.t, f->store.prefix, &row));
            TRY(commit_some(f, row.bytes.n));
        }
    }
    return OK;
}

static enum err body_pick(void *ctx, const struct repl_entry *entry)
{
    struct filter *f = ctx;
    if (entry->body.n == 0 || !backup_numbers_has(&f->bodies, entry->head.index)) {
        return OK;
    }
    TRY(body_write_entry(f->store.t, get_be32(f->store.prefix), entry, false));
    return commit_some(f, entry->body.n);
}

/* --- a shard --- */

static enum err rows_fill(struct filter *f, uint64_t dedupe_ms, struct buf *why)
{
    const struct storage_fsm_config cfg = {.shard = f->shard, .dedupe_ms = dedupe_ms, .replays = true};
    const struct backup_visitor rows = {.ctx = f, .rows = rows_filter, .full_end = full_record, .entry = entry_filter};
    TRY(storage_fsm_new(&cfg, &f->machine));
    storage_fsm_set_prefix(f->machine, f->store.prefix);
    storage_fsm_bind(f->machine, &f->fsm);
    TRY(kv_begin(f->kv, true, &f->store.t));
    return backup_input_read(f->in, f->shard, &rows, why);
}

static enum err bodies_fill(struct filter *f, struct buf *why)
{
    const struct backup_visitor bodies = {.ctx = f, .rows = chunks_pick, .entry = body_pick};
    backup_numbers_sort(&f->bodies);
    TRY(backup_input_read(f->in, f->shard, &bodies, why));
    return kv_commit(kv_txn_take(&f->store.t));
}

/* *out: what the shard has of the account; all 0: nothing. Only a whole one gets its bodies. */
static enum err shard_search(const struct backup_account_config *cfg, const struct backup_input *in,
                             struct backup_account *io, struct restoring_account *out, struct buf *why)
{
    SCOPED(filter_fini)
    struct filter f = {.cfg = cfg, .in = in, .account = io->account, .shard = io->shard, .kv = cfg->kv};
    const struct backup_visitor log = {.ctx = &f, .entry = entry_check};
    const struct restoring_location here = {io->account.v, io->shard.v};
    *out = (struct restoring_account){.whole = 0};
    load_prefix(io->shard.v, io->prefix);
    memcpy(f.store.prefix, io->prefix, sizeof(io->prefix));
    TRY(backup_input_read(in, io->shard, &log, why));
    TRY(rows_fill(&f, cfg->dedupe_ms, why));
    TRY(store_optional(restoring_account_get(&f.store, io->shard, io->account, out)));
    if (!out->whole) {
        return OK;
    }
    TRY(restoring_account_settle(&f.store, io->shard, &here, 0));
    TRY(copy_staging_fill_all(&f.store, io->account));
    TRY(bodies_want(&f, io->account));
    return bodies_fill(&f, why);
}

void backup_accounts_fini(struct backup_accounts *a)
{
    backup_numbers_fini(&a->wanted);
    backup_numbers_fini(&a->arrived);
    backup_numbers_fini(&a->whole);
}

enum err backup_accounts_fill(const struct backup_account_config *cfg, struct backup_accounts *io, struct buf *why)
{
    const struct backup_input in = {.set = cfg->set, .dir = cfg->dir, .until_ms = cfg->until_ms};
    SCOPED(filter_fini)
    struct filter f = {
        .cfg = cfg, .in = &in, .several = io, .shard = io->shard, .kv = cfg->kv, .last = UINT64_MAX, .shared = true};
    backup_numbers_sort(&io->wanted);
    load_prefix(io->shard.v, io->prefix);
    memcpy(f.store.prefix, io->prefix, sizeof(io->prefix));
    TRY(rows_fill(&f, cfg->dedupe_ms, why));
    backup_numbers_sort(&io->arrived);
    for (size_t i = 0; i < io->wanted.n; i++) {
        const struct account_id account = {io->wanted.at[i]};
        struct restoring_account found = {.whole = 0};
        TRY(store_optional(restoring_account_get(&f.store, io->shard, account, &found)));
        if (found.whole) {
            TRY(backup_numbers_add(&io->whole, account.v));
            TRY(copy_staging_fill_all(&f.store, account));
            TRY(bodies_want(&f, account));
        }
    }
    return bodies_fill(&f, why);
}

/* The directory may have been saved before or after a move. A shard that has had the account names the next one to
 * look in; without that, all others are searched. A sealed copy is whole, but the next shard may have later mail. */
static enum err shards_search(const struct backup_account_config *cfg, const struct backup_input *in,
                              struct backup_account *io, bool *searched, struct buf *why)
{
    const uint32_t shards = cfg->set->shards;
    struct restoring_account best = {.whole = 0};
    struct backup_account at = *io;
    for (uint32_t other = 1; at.shard.v != 0 && at.shard.v <= shards;) {
        struct restoring_account found;
        searched[at.shard.v] = true;
        TRY(shard_search(cfg, in, &at, &found, why));
        if (found.whole && (!best.whole || found.modseq > best.modseq)) {
            best = found;
            *io = at;
        }
        while (other <= shards && (searched[other] || backup_set_tip(cfg->set, (struct shard_id){other}) == NULL)) {
            other++;
        }
        bool named = found.elsewhere != 0 && found.elsewhere <= shards && !searched[found.elsewhere];
        if (best.whole && (!named || in->cuts == NULL)) {
            return OK;
        }
        at.shard.v = named ? found.elsewhere : other;
    }
    return ERR_NOTFOUND;
}

/* A backup without cuts, such as one of some shards, is read by time alone. If that finds the account nowhere, a time
 * that was refused is the reason. */
enum err backup_account_fill(const struct backup_account_config *cfg, struct backup_account *io, struct buf *why)
{
    struct backup_input in = {.set = cfg->set, .dir = cfg->dir, .until_ms = cfg->until_ms};
    uint64_t *cuts = NULL;
    SCOPED_BUF(quiet, 8192);
    bool *searched = mem_calloc(cfg->set->shards + 1, sizeof(*searched));
    TRY_ALLOC(searched);
    enum err e = backup_cuts_find(&in, &cuts, &quiet);
    const bool refused = e == ERR_INVAL;
    in.cuts = cuts;
    if (backup_error_is_outage(e)) {
        (void)!buf_append_slice(why, buf_slice(&quiet)); /* the error says enough without it */
    } else {
        e = shards_search(cfg, &in, io, searched, why);
    }
    mem_free(searched);
    mem_free(cuts);
    if (e == ERR_NOTFOUND && refused && why->len == 0) {
        TRY(buf_append_slice(why, buf_slice(&quiet)));
        return ERR_INVAL;
    }
    return e;
}

/* --- the directory --- */

static enum err name_find(const struct backup_restore_config *cfg, struct slice text, struct backup_account *out,
                          struct buf *why)
{
    struct backup_restored restored;
    struct dir_account found;
    struct dir_name name;
    struct store s;
    SCOPED(backup_shard_fini) struct backup_shard directory = {.cfg = cfg, .out = &restored, .why = why};
    SCOPED_ARENA(arena, NAME_ARENA_BYTES);
    TRY(backup_shard_fill(&directory));
    TRY(backup_shard_store(&directory, &s));
    TRY(dir_name_parse(&arena, text, &name));
    TRY(dir_account_get(&s, &name, &found));
    *out = (struct backup_account){.account = found.account, .shard = found.shard};
    return OK;
}

enum err backup_account_find(const struct backup_account_config *cfg, struct slice name, struct backup_account *out,
                             struct buf *why)
{
    struct backup_restore_config in_memory = {
        .set = cfg->set, .dir = cfg->dir, .node = {1}, .until_ms = cfg->until_ms, .dedupe_ms = cfg->dedupe_ms};
    TRY(kv_mem_new(&in_memory.kv));
    enum err e = name_find(&in_memory, name, out, why);
    kv_close(in_memory.kv);
    return e;
}
