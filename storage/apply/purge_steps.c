#include "storage/apply/purge_steps.h"

#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "storage/apply/account/lazy_expunge.h"
#include "storage/apply/account/purge_queue.h"
#include "storage/apply/context/dedupe.h"
#include "storage/apply/context/staging.h"
#include "storage/apply/copy/copy_staging.h"
#include "storage/apply/copy/cross_receipt.h"
#include "storage/apply/delivery/pending.h"
#include "storage/apply/queue/queue_removed.h"
#include "storage/apply/queue/queue_transit.h"
#include "storage/mailbox/archive_pack.h"
#include "storage/mailbox/fence_timeouts.h"
#include "storage/mailbox/index_switch.h"
#include "storage/mailbox/moving.h"
#include "storage/directory/alias_parts.h"

/* --- a mailbox --- */

/* k: the message becomes a kept row; NULL: it is dropped. */
static enum err remove_message(struct mailbox_work *w, uint32_t uid, const struct message_row *row,
                               struct lazy_expunge *k)
{
    if (k != NULL) {
        struct flagset flags;
        TRY(flagset_get(w->store, w->account, w->mailbox, uid, row->flags, &flags));
        TRY(lazy_expunge_add(k, uid, row, &flags));
    }
    return message_remove(w, uid, row, k != NULL);
}

/* Ends its walk before anything is written. */
static enum err first_message(const struct mailbox_work *w, uint32_t *out_uid, struct message_row *out)
{
    SCOPED(message_walk_close) struct message_walk walk = {.next = 0};
    TRY(message_walk_open(&walk, w->store, w->account, w->mailbox, NULL, 1));
    return message_walk_next(&walk, out_uid, out);
}

static enum err remove_messages(struct mailbox_work *w, struct lazy_expunge *k, uint32_t *io_left)
{
    for (; *io_left > 0; (*io_left)--) {
        uint32_t uid;
        struct message_row row;
        enum err e = first_message(w, &uid, &row);
        if (e != OK) {
            return store_optional(e);
        }
        TRY(remove_message(w, uid, &row, k));
    }
    return OK;
}

/* The mailbox's deletion said whether its messages are kept. They are not if the leader keeps nothing any more. */
static enum err keep_or_remove(struct op_context *ox, const struct op_account *a, struct mailbox_work *w,
                               uint32_t *io_left)
{
    struct purge_queued q = {.entry_ms = 0};
    struct lazy_expunge k;
    bool stays = a->row.state == ACCOUNT_LIVE || a->row.state == ACCOUNT_RESTORABLE;
    if (ox->head.keep && stays && w->row->messages > 0) {
        TRY(store_required(purge_queue_get(&ox->store, a->id, w->mailbox, &q)));
    }
    if (q.keep_as.n == 0) {
        return remove_messages(w, NULL, io_left);
    }
    struct slice name = slice_make(arena_dup(ox->arena, q.keep_as.p, q.keep_as.n), q.keep_as.n);
    TRY_ALLOC(name.p);
    TRY(lazy_expunge_begin(&k, ox, a->id, w->mailbox, w->row->keywords, name, q.entry_ms));
    TRY(remove_messages(w, &k, io_left));
    return lazy_expunge_end(&k);
}

static enum err remove_tables(struct op_context *ox, struct account_id a, uint32_t mailbox, bool *out_done)
{
    static const enum account_table tables[] = {ACCOUNT_CHANGES,  ACCOUNT_EXPUNGED,     ACCOUNT_KEYWORDS,
                                                ACCOUNT_OVERFLOW, ACCOUNT_KEYWORD_USES, ACCOUNT_SUMMARIES,
                                                ACCOUNT_GRACE};
    uint32_t budget = PURGE_ROWS_MAX;
    *out_done = true;
    for (size_t i = 0; *out_done && i < sizeof(tables) / sizeof(tables[0]); i++) {
        struct key k;
        key_mailbox(&k, &ox->store, a, tables[i], mailbox);
        TRY(store_del_range(&ox->store, &k, &budget, out_done));
    }
    return OK;
}

/* Deletes the mailbox's row and its place in the queue. It has none when the whole account is purged. */
static enum err forget_mailbox(struct op_context *ox, struct account_id a, uint32_t mailbox)
{
    struct key k;
    struct purge_queued q;
    key_mailbox(&k, &ox->store, a, ACCOUNT_MAILBOXES, mailbox);
    TRY(store_del_must(&ox->store, &k));
    enum err e = purge_queue_get(&ox->store, a, mailbox, &q);
    if (e != OK) {
        return store_optional(e);
    }
    return purge_queue_del(&ox->store, a, mailbox);
}

enum err purge_mailbox(struct op_context *ox, struct op_account *a, uint32_t mailbox, bool *out_done)
{
    struct mailbox_row row;
    uint32_t left = OP_UIDS_MAX;
    *out_done = false;
    TRY(store_required(mailbox_get(&ox->store, a->id, mailbox, &row)));
    row.state = MAILBOX_DELETED;
    struct mailbox_work w = {
        .store = &ox->store,
        .account = a->id,
        .mailbox = mailbox,
        .acct = &a->row,
        .row = &row,
        .modseq = row.modseq,
        .entry_ms = ox->head.entry_ms,
    };
    TRY(keep_or_remove(ox, a, &w, &left));
    if (left > 0) {
        TRY(remove_tables(ox, a->id, mailbox, out_done));
    }
    if (*out_done) {
        return forget_mailbox(ox, a->id, mailbox);
    }
    return mailbox_put(&ox->store, a->id, mailbox, &row);
}

/* --- reservations --- */

struct stage_found {
    uint64_t index;
    struct stage_row row;
};

/* Reservations to be killed: those of one account, or (0) those that have expired. */
static enum err find_staged(struct op_context *ox, uint64_t account, struct stage_found *found, size_t *out_n)
{
    struct key prefix;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    *out_n = 0;
    key_shard(&prefix, &ox->store, SHARD_STAGED);
    TRY(scan_open(&sc, &ox->store, &prefix));
    while (*out_n < PURGE_STAGED_MAX) {
        struct stage_found *f = &found[*out_n];
        struct slice rest;
        struct slice value;
        enum err e = scan_next(&sc, &rest, &value);
        if (e != OK) {
            return store_optional(e);
        }
        if (rest.n != 8 || !stage_decode(value, &f->row)) {
            return ERR_HERE(ERR_CORRUPT);
        }
        f->index = get_be64(rest.p);
        bool dies = f->row.account == account;
        if (account == 0) {
            dies = stage_expired(&f->row, ox->head.entry_ms);
        }
        *out_n += dies;
    }
    return OK;
}

static enum err kill_staged(struct op_context *ox, uint64_t account, size_t *out_n)
{
    struct stage_found *found = arena_calloc(ox->arena, PURGE_STAGED_MAX, sizeof(*found));
    TRY_ALLOC(found);
    TRY(find_staged(ox, account, found, out_n));
    for (size_t i = 0; i < *out_n; i++) {
        TRY(stage_kill(ox, found[i].index, &found[i].row));
    }
    return OK;
}

/* --- an account --- */

static enum err first_mailbox(struct op_context *ox, struct account_id a, uint32_t *out)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&prefix, &ox->store, a, ACCOUNT_MAILBOXES);
    TRY(scan_open(&sc, &ox->store, &prefix));
    TRY(scan_next(&sc, &rest, &value));
    if (rest.n != 4) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = get_be32(rest.p);
    return OK;
}

/* The cross copies of a removed account stay until their driver has ended them: nothing else releases a receipt. */
static enum err remove_cross_copies(struct op_context *ox, const struct op_account *a, uint32_t *io_budget,
                                    bool *out_done)
{
    struct key k;
    if (a->row.state == ACCOUNT_REMOVED) {
        return OK;
    }
    cross_copy_list_key(&k, &ox->store, a->id);
    TRY(store_del_any(&ox->store, &k));
    key_account(&k, &ox->store, a->id, ACCOUNT_CROSS_COPIES);
    return store_del_range(&ox->store, &k, io_budget, out_done);
}

/* The packs of an account that lives in another shard have their rows there, and do not die. */
static enum err remove_packs(struct op_context *ox, const struct op_account *a, uint32_t *io_budget, bool *out_done)
{
    for (*out_done = false; *io_budget > 0; (*io_budget)--) {
        struct archive_pack pack;
        const enum err e = archive_pack_next(&ox->store, ARCHIVE_PACKS, (struct archive_name){.account = a->id}, &pack);
        if (e != OK) {
            *out_done = true;
            return store_optional(e);
        }
        if (a->row.state == ACCOUNT_REMOVED || planted(PLANT_ARCHIVE_PURGE_KILLS)) {
            TRY(archive_pack_kill(&ox->store, pack, ox->head.entry_ms));
        } else {
            TRY(archive_pack_del(&ox->store, &pack));
        }
    }
    return OK;
}

static enum err remove_rest(struct op_context *ox, const struct op_account *account, bool *out_done)
{
    static const enum account_table tables[] = {
        ACCOUNT_NODES,          ACCOUNT_SUBSCRIBED_NAMES, ACCOUNT_SUBSCRIBED,       ACCOUNT_TREE,
        ACCOUNT_ANNOTATIONS,    ACCOUNT_DUP_RECORDS,      ACCOUNT_DUP_RECORD_TIMES, ACCOUNT_SCRIPT_ON,
        ACCOUNT_SCRIPTS,        ACCOUNT_SCRIPT_DATA,      ACCOUNT_RIGHTS,           ACCOUNT_GRANTEES,
        ACCOUNT_SHARE_POINTERS, ACCOUNT_RECEIPTS,         ACCOUNT_RECEIPT_EMAILS,   ACCOUNT_FOLDER_LOG,
        ACCOUNT_POP3,           ACCOUNT_ESTIMATES,        ACCOUNT_IMPORTED,         ACCOUNT_IMPORTED_FILES,
        ACCOUNT_FAILOVER,       ACCOUNT_ARCHIVE,          ACCOUNT_REMOTE,           ACCOUNT_KEPT_TOTAL,
        ACCOUNT_SECRET,
    };
    const struct account_id a = account->id;
    uint32_t budget = PURGE_ROWS_MAX;
    struct key k;
    TRY(index_switch_put(&ox->store, a, false));
    TRY(fence_timeouts_del(&ox->store, a));
    key_shard(&k, &ox->store, SHARD_COPIES);
    key_u64(&k, a.v);
    TRY(store_del_range(&ox->store, &k, &budget, out_done));
    if (*out_done) {
        TRY(remove_cross_copies(ox, account, &budget, out_done));
    }
    if (*out_done && ox->head.level >= LEVEL_ARCHIVE) {
        TRY(remove_packs(ox, account, &budget, out_done));
    }
    for (size_t i = 0; *out_done && i < sizeof(tables) / sizeof(tables[0]); i++) {
        key_account(&k, &ox->store, a, tables[i]);
        TRY(store_del_range(&ox->store, &k, &budget, out_done));
    }
    return OK;
}

/* A removed account keeps its records of requests as long as a retry may come, even one of the removal itself. Its row
 * goes with the last of them, and not before its cross copies or its queued mail. An account whose mail is waiting
 * leaves the purge queue, where it would hide work that is due. The walk over accounts (housekeeping.c) finds it again.
 */
static enum err remove_row(struct op_context *ox, struct op_account *a)
{
    struct key k;
    bool no_copies;
    bool no_parcels;
    TRY(parcel_none(&ox->store, a->id, &no_parcels));
    if (!no_parcels) {
        return purge_queue_del(&ox->store, a->id, 0);
    }
    TRY(cross_copy_none(&ox->store, a->id, &no_copies));
    TRY(dedupe_expire(&ox->store, a->id, &a->row, ox->head.entry_ms, DEDUPE_MS_DEFAULT, PURGE_DEDUPE_MAX));
    a->dirty = a->row.dedupe_to != 0 || !no_copies;
    if (a->dirty) {
        return OK;
    }
    key_account(&k, &ox->store, a->id, ACCOUNT_ROW);
    TRY(store_del_must(&ox->store, &k));
    return purge_queue_del(&ox->store, a->id, 0);
}

/* For an account that lives in another shard, and has no rows here but its own and its records of requests. Its row
 * stays as the forwarding row. Below LEVEL_HANDOFF_RECEIPTS that goes after a day, which counts from created_ms. The
 * account leaves the queue at once, as thousands of such accounts would hide work that is due. The walk over accounts
 * (housekeeping.c) finds it again. */
static enum err remove_away(struct op_context *ox, struct op_account *a)
{
    struct key k;
    struct purge_queued q;
    enum err e = purge_queue_get(&ox->store, a->id, 0, &q);
    if (e == OK) {
        a->row.created_ms = ox->head.entry_ms;
        return purge_queue_del(&ox->store, a->id, 0);
    }
    TRY(store_optional(e));
    TRY(dedupe_expire(&ox->store, a->id, &a->row, ox->head.entry_ms, DEDUPE_MS_DEFAULT, PURGE_DEDUPE_MAX));
    const bool stays = ox->head.level >= LEVEL_HANDOFF_RECEIPTS && !planted(PLANT_FORWARDING_EXPIRES);
    if (stays || !moved_over(&a->row, ox->head.entry_ms)) {
        return OK;
    }
    a->dirty = false;
    key_account(&k, &ox->store, a->id, ACCOUNT_ROW);
    return store_del_must(&ox->store, &k);
}

/* The account's row in the purge queue stores the position. That row is missing if the account has waited for its
 * outgoing mail (remove_row), and is then put back. */
static enum err purge_removed_sender(struct op_context *ox, const struct op_account *a, bool *out_done)
{
    struct purge_queued queued = {.entry_ms = ox->head.entry_ms};
    struct parcel_id next = {.account = a->id};
    struct key position = {.n = 0};
    bool no_parcels;
    TRY(store_optional(purge_queue_get(&ox->store, a->id, 0, &queued)));
    if (queued.keep_as.n == PARCEL_KEY_BYTES) {
        next.email = get_be64(queued.keep_as.p);
        next.number = get_be32(queued.keep_as.p + 8);
    }
    TRY(parcel_none(&ox->store, a->id, &no_parcels));
    if (no_parcels) {
        TRY(queue_purge(ox, a, out_done));
    } else {
        TRY(queue_removed_step(ox, a, &next, out_done));
        key_u64(&position, next.email);
        key_u32(&position, next.number);
    }
    queued.keep_as = key_slice(&position);
    return purge_queue_put(&ox->store, a->id, 0, &queued);
}

static enum err purge_queued_mail(struct op_context *ox, const struct op_account *a, bool *out_done)
{
    if (queue_account_is_removed(a->row.state) && ox->head.level >= LEVEL_REMOVED_SENDERS) {
        return purge_removed_sender(ox, a, out_done);
    }
    return queue_purge(ox, a, out_done);
}

/* Deletes what comes first: queued mail, a receipt, a mailbox, kept messages, then other rows. out_done: only the
 * account's own row and its records of requests are left, and the cross copies and outgoing mail of a removed one. */
static enum err purge_content(struct op_context *ox, struct op_account *a, bool *out_done)
{
    uint32_t mailbox;
    bool mailbox_done;
    bool none_before;
    *out_done = false;
    TRY(purge_queued_mail(ox, a, &none_before));
    if (none_before) {
        TRY(receipt_expire(ox, a->id, UINT64_MAX, &none_before));
    }
    if (!none_before) {
        return OK;
    }
    enum err e = first_mailbox(ox, a->id, &mailbox);
    if (e == OK) {
        return purge_mailbox(ox, a, mailbox, &mailbox_done);
    }
    TRY(store_optional(e));
    TRY(lazy_expunge_drop_account(ox, a->id, KEPT_DROP_MAX, out_done));
    if (*out_done) {
        return remove_rest(ox, a, out_done);
    }
    return OK;
}

static enum err purge_moved(struct op_context *ox, struct op_account *a)
{
    bool bare = false;
    bool done;
    TRY(moving_account_bare(&ox->store, a->id, &bare));
    if (bare) {
        return remove_away(ox, a);
    }
    return purge_content(ox, a, &done);
}

/* Only the queued mail of an account that is kept. */
static enum err purge_restorable(struct op_context *ox, struct op_account *a)
{
    bool done;
    TRY(purge_queued_mail(ox, a, &done));
    if (done) {
        return purge_queue_del(&ox->store, a->id, 0);
    }
    return OK;
}

enum err purge_account(struct op_context *ox, struct op_account *a)
{
    size_t killed = 0;
    bool done;
    a->dirty = true;
    if (a->row.state == ACCOUNT_MOVED) {
        return purge_moved(ox, a);
    }
    if (a->row.uploads > 0) {
        TRY(kill_staged(ox, a->id.v, &killed));
    }
    if (killed > 0) {
        return OK;
    }
    if (a->row.state == ACCOUNT_RESTORABLE) {
        return purge_restorable(ox, a);
    }
    TRY(purge_content(ox, a, &done));
    if (done) {
        return remove_row(ox, a);
    }
    return OK;
}

static enum err first_email(struct op_context *ox, struct account_id a, uint64_t *out)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&prefix, &ox->store, a, ACCOUNT_EMAILS);
    TRY(scan_open(&sc, &ox->store, &prefix));
    TRY(scan_next(&sc, &rest, &value));
    if (rest.n != 8) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = get_be64(rest.p);
    return OK;
}

/* Drops the first OP_UIDS_MAX emails of a copy. */
static enum err drop_emails(struct op_context *ox, struct account_id a, bool *out_done)
{
    for (uint32_t i = 0; i < OP_UIDS_MAX; i++) {
        uint64_t email;
        enum err e = first_email(ox, a, &email);
        if (e == ERR_NOTFOUND) {
            *out_done = true;
            return OK;
        }
        TRY(e);
        TRY(email_drop_row(&ox->store, a, email, ox->head.entry_ms));
    }
    *out_done = false;
    return OK;
}

enum err purge_cancelled(struct op_context *ox, struct op_account *a)
{
    static const enum account_table tables[] = {
        ACCOUNT_MAILBOXES, ACCOUNT_NODES,        ACCOUNT_SUBSCRIBED, ACCOUNT_TREE,    ACCOUNT_KEYWORDS,
        ACCOUNT_MESSAGES,  ACCOUNT_OVERFLOW,     ACCOUNT_EMAIL_REFS, ACCOUNT_THREADS, ACCOUNT_CHANGES,
        ACCOUNT_EXPUNGED,  ACCOUNT_KEYWORD_USES, ACCOUNT_SUMMARIES,  ACCOUNT_GRACE};
    uint32_t budget = PURGE_ROWS_MAX;
    bool done = false;
    a->dirty = true;
    TRY(queue_purge(ox, a, &done));
    if (done) {
        TRY(drop_emails(ox, a->id, &done));
    }
    if (done) {
        TRY(lazy_expunge_forget_account(ox, a->id, KEPT_DROP_MAX, &done));
    }
    for (size_t i = 0; done && i < sizeof(tables) / sizeof(tables[0]); i++) {
        struct key k;
        key_account(&k, &ox->store, a->id, tables[i]);
        TRY(store_del_range(&ox->store, &k, &budget, &done));
    }
    if (done) {
        TRY(remove_rest(ox, a, &done));
    }
    /* The copy may have brought dedupe records, but not their bounds. */
    if (done && ox->head.level >= LEVEL_HANDOFF_RECEIPTS) {
        TRY(dedupe_bounds_find(&ox->store, a->id, &a->row));
    }
    if (done) {
        return remove_away(ox, a);
    }
    return OK;
}

/* --- the shard --- */

struct copy_found {
    uint64_t account;
    uint8_t id[16];
    struct copy_record record;
};

/* Takes the record if it is due. The records of a removed account are deleted with that account. */
static enum err take_copy(struct op_context *ox, struct slice rest, struct slice value, struct copy_found *out)
{
    struct account_row row;
    if (rest.n != 24) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(copy_record_decode(value, &out->record));
    if (!copy_record_due(&out->record, ox->head.entry_ms, ox->head.level)) {
        return OK;
    }
    struct account_id a = {get_be64(rest.p)};
    enum err e = account_get_live(&ox->store, a, &row);
    if (e == ERR_NOTFOUND || e == ERR_UNAVAILABLE || e == ERR_MOVED) {
        return OK;
    }
    TRY(e);
    if (account_writable(row.state) == OK) {
        out->account = a.v;
        memcpy(out->id, rest.p + 8, sizeof(out->id));
    }
    return OK;
}

/* Finds the first record that is due. The account is 0 if there is none. */
static enum err find_copy(struct op_context *ox, struct copy_found *out)
{
    struct key prefix;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_shard(&prefix, &ox->store, SHARD_COPIES);
    TRY(scan_open(&sc, &ox->store, &prefix));
    while (out->account == 0) {
        struct slice rest;
        struct slice value;
        enum err e = scan_next(&sc, &rest, &value);
        if (e != OK) {
            return store_optional(e);
        }
        TRY(take_copy(ox, rest, value, out));
    }
    return OK;
}

static enum err end_copy(struct op_context *ox)
{
    struct op_account *a;
    struct copy_found *found = arena_zalloc(ox->arena, sizeof(*found));
    TRY_ALLOC(found);
    TRY(find_copy(ox, found));
    if (found->account == 0) {
        return OK;
    }
    if (found->record.staging != 0) {
        TRY(op_account(ox, found->account, &a));
        return copy_staging_settle(ox, a, found->id, &found->record);
    }
    if (ox->head.level >= LEVEL_COPY_STEPS) {
        ox->changed = true;
        return copy_record_del(&ox->store, (struct account_id){found->account}, found->id);
    }
    TRY(op_account(ox, found->account, &a));
    return copy_undo_step(ox, a, found->id, &found->record, op_set(ox));
}

enum err purge_shard(struct op_context *ox)
{
    struct op_account *shard;
    size_t killed;
    TRY(op_account_any(ox, 0, &shard));
    TRY(kill_staged(ox, 0, &killed));
    TRY(end_copy(ox));
    TRY(pending_expire(ox));
    TRY(dir_alias_parts_expire(&ox->store, ox->head.entry_ms));
    shard->dirty = shard->dirty || dedupe_expiry_due(&shard->row, ox->head.entry_ms, DEDUPE_MS_DEFAULT);
    return dedupe_expire(&ox->store, shard->id, &shard->row, ox->head.entry_ms, DEDUPE_MS_DEFAULT, PURGE_DEDUPE_MAX);
}

enum err purge_cancel_arrival(struct op_context *ox, struct op_account *a)
{
    const struct purge_queued q = {.entry_ms = ox->head.entry_ms};
    /* The `inbox` field of an arriving account holds its source shard, and a cancelled account keeps that value. */
    a->row.state = ACCOUNT_CANCELLED;
    a->dirty = true;
    TRY(arrival_del(&ox->store, a->id));
    return purge_queue_put(&ox->store, a->id, 0, &q);
}
