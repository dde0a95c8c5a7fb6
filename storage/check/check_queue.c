#include "proto/base/scope.h"
#include "storage/check/check_internal.h"
#include "storage/queue/hold.h"
#include "storage/queue/list_steps.h"
#include "storage/queue/queue_index.h"
#include "storage/queue/queued.h"
#include "storage/queue/future_release.h"
#include "storage/queue/send_counter.h"
#include "storage/queue/source_queue.h"

/* --- of an account --- */

/* Of a copy that is not whole only single rows can be checked. */
static bool is_partial(const struct check_account *a)
{
    return a->row.state == ACCOUNT_ARRIVING || a->row.state == ACCOUNT_CANCELLED;
}

static enum err check_has_parcel(struct check_account *a, uint64_t email, const struct key *prefix, struct slice rest)
{
    struct key parcels;
    bool none;
    key_account(&parcels, &a->run->store, a->id, ACCOUNT_PARCELS);
    key_u64(&parcels, email);
    TRY(store_range_empty(&a->run->store, &parcels, &none));
    if (none && (check_is_whole(a) || a->id.v == 0)) { /* a purge deletes the parcels first */
        check_problem_row(a->run, prefix, rest, "a queued message has no queue entries for its recipients");
    }
    return OK;
}

static enum err check_queued(struct check_account *a, uint64_t email, const struct key *prefix, struct slice rest)
{
    struct queued_row row;
    Pb__QueueMessage *message;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(store_required(queued_get(&a->run->store, a->id, email, &arena, &row, &message)));
    if (get_be16(rest.p + 8) != 0) {
        return OK;
    }
    if (queued_is_warning(&row)) {
        return check_has_parcel(a, email, prefix, rest);
    }
    struct counted *refs = counts_get(&a->emails, email, 0);
    TRY_ALLOC(refs);
    refs->refs++;
    refs->value = row.size;
    return check_has_parcel(a, email, prefix, rest);
}

static enum err queued_piece(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_account *a = ctx;
    struct queued_row row;
    if (rest.n != QUEUED_KEY_BYTES) {
        check_problem_row(a->run, prefix, rest, "a queued message has an invalid database key");
        return OK;
    }
    if (get_be16(rest.p + 8) == 0) {
        TRY(queued_decode(value, &row));
        queue_totals_add_message(&a->run->queue, row.size);
        a->queued_bytes += row.charged_bytes;
    }
    if (is_partial(a)) {
        return OK;
    }
    return check_queued(a, get_be64(rest.p), prefix, rest);
}

static enum err check_indexed(struct check_run *r, const struct parcel *p)
{
    struct queue_index_entry entry = queue_index_entry_of(p->id, &p->row);
    struct key k;
    struct slice value;
    bool found;
    queue_index_key(&k, &r->store, &entry);
    TRY(check_get(r, &k, &value, &found));
    if (!found) {
        check_problem(r, &k, "a queue entry is missing from the queue's index");
    }
    return OK;
}

/* Mail for a remote account that is in line behind no message would wait for ever. */
static enum err check_turn(struct check_account *a, const struct parcel *p, const struct key *prefix, struct slice rest)
{
    struct source_queue queue;
    if (is_partial(a) || !parcel_is_source_mail(&p->row) || p->row.state == PARCEL_HELD) {
        return OK;
    }
    TRY(source_queue_get(&a->run->store, a->id, &queue));
    bool in_line = p->row.state == PARCEL_WAITING && p->row.due_ms == QUEUE_DUE_NEVER && queue.turn != 0;
    if (queue.turn != p->id.email && !in_line) {
        check_problem_row(a->run, prefix, rest,
                          "mail for an account that is still on its old server is neither next to be sent nor waiting "
                          "behind other mail");
    }
    return OK;
}

static enum err source_queue_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_account *a = ctx;
    struct source_queue queue;
    struct parcel p;
    bool found;
    if (rest.n != 0 || value.n != sizeof(queue)) {
        check_problem_row(a->run, prefix, rest,
                          "the state of queued mail for an account that is still on its old server cannot be read");
        return OK;
    }
    TRY(source_queue_get(&a->run->store, a->id, &queue));
    TRY(check_found(parcel_get(&a->run->store, source_queue_parcel(a->id, queue.turn), &p), &found));
    if (queue.turn != 0 && check_is_whole(a) && (!found || !parcel_is_source_mail(&p.row))) {
        check_problem_row(a->run, prefix, rest,
                          "the next message to be sent to an account's old server is not in the queue");
    }
    return OK;
}

static enum err parcel_row_check(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_account *a = ctx;
    struct parcel p;
    struct queued_row message;
    Pb__QueueParcel *content;
    bool found;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(parcel_decode(a->id, rest, value, &p));
    queue_totals_add(&a->run->queue, &p.row);
    TRY(parcel_unpack(&p, &arena, &content));
    TRY(check_found(queued_get_row(&a->run->store, a->id, p.id.email, &message), &found));
    if (!is_partial(a) && (!found || p.id.number >= message.next_parcel)) {
        check_problem_row(a->run, prefix, rest, "a queue entry belongs to no queued message");
    }
    TRY(check_turn(a, &p, prefix, rest));
    return check_indexed(a->run, &p);
}

static enum err list_step_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_account *a = ctx;
    struct queued_row message;
    bool found;
    if (rest.n != LIST_STEP_KEY_BYTES || value.n % 8 != 0) {
        check_problem_row(a->run, prefix, rest, "a progress record of a mailing list's expansion cannot be read");
        return OK;
    }
    TRY(check_found(queued_get_row(&a->run->store, a->id, get_be64(rest.p), &message), &found));
    if (!found && !is_partial(a)) {
        check_problem_row(a->run, prefix, rest,
                          "a progress record of a mailing list's expansion belongs to no queued message");
    }
    return OK;
}

static enum err hold_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_account *a = ctx;
    struct account_id listed;
    bool found;
    (void)value;
    if (rest.n == 1 && rest.p[0] == HOLD_SAVED_SUFFIX && account_readable(a->row.state) != OK) {
        return OK;
    }
    TRY(check_found(hold_next(&a->run->store, a->id.v, &listed), &found));
    if (rest.n != 0 || !found || listed.v != a->id.v) {
        check_problem_row(a->run, prefix, rest,
                          "an account whose outgoing mail is held is missing from the shard's list of such accounts");
    }
    return OK;
}

static enum err send_counts_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_account *a = ctx;
    if (rest.n != 0 || value.n != sizeof(struct send_counter)) {
        check_problem_row(a->run, prefix, rest, "the counters of sent mail cannot be read");
    }
    return OK;
}

static enum err scheduled_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_account *a = ctx;
    if (rest.n != 0 || value.n != sizeof(struct future_release)) {
        check_problem_row(a->run, prefix, rest, "the counters of scheduled mail cannot be read");
    }
    return OK;
}

static enum err check_queued_bytes_row(struct check_account *a)
{
    struct key k;
    uint64_t bytes;
    bool found;
    TRY(check_found(queued_bytes_get(&a->run->store, a->id, &bytes), &found));
    if (!found || (check_is_whole(a) && bytes != a->queued_bytes)) {
        key_account(&k, &a->run->store, a->id, ACCOUNT_QUEUED_BYTES);
        check_problem(a->run, &k, "an account's stored total size of queued mail is wrong");
    }
    return OK;
}

enum err check_queue(struct check_account *a)
{
    struct key prefix;
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_QUEUED);
    TRY(check_walk(a->run, &prefix, a, queued_piece));
    TRY(check_queued_bytes_row(a));
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_PARCELS);
    TRY(check_walk(a->run, &prefix, a, parcel_row_check));
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_LIST_STEPS);
    TRY(check_walk(a->run, &prefix, a, list_step_row));
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_HOLD);
    TRY(check_walk(a->run, &prefix, a, hold_row));
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_SOURCE_QUEUE);
    TRY(check_walk(a->run, &prefix, a, source_queue_row));
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_SCHEDULED);
    TRY(check_walk(a->run, &prefix, a, scheduled_row));
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_SEND_COUNTS);
    return check_walk(a->run, &prefix, a, send_counts_row);
}

/* --- of the shard --- */

static enum err index_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    struct queue_index_entry is;
    struct parcel p;
    TRY(queue_index_decode(rest, value, &is));
    TRY(store_required(parcel_get(&r->store, is.id, &p)));
    struct queue_index_entry want = queue_index_entry_of(p.id, &p.row);
    if (is.site != want.site || is.subqueue != want.subqueue || is.due_ms != want.due_ms ||
        is.aged_ms != want.aged_ms) {
        check_problem_row(r, prefix, rest, "a row of the queue's index does not match its queue entry");
    }
    return OK;
}

static enum err listed_hold_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    struct hold hold = {.on = false};
    if (rest.n == 8 && value.n == 0) {
        TRY(hold_get(&r->store, (struct account_id){get_be64(rest.p)}, &hold));
    }
    if (!hold.on) {
        check_problem_row(r, prefix, rest,
                          "the shard lists a hold on an account's outgoing mail, but the hold does not exist");
    }
    return OK;
}

enum err check_queue_shard(struct check_run *r)
{
    struct key k;
    struct queue_totals totals;
    bool found;
    key_shard(&k, &r->store, SHARD_QUEUE_INDEX);
    TRY(check_walk(r, &k, r, index_row));
    key_shard(&k, &r->store, SHARD_HOLDS);
    TRY(check_walk(r, &k, r, listed_hold_row));
    TRY(check_found(queue_totals_get(&r->store, &totals), &found));
    if (!found || memcmp(&totals, &r->queue, sizeof(totals)) != 0) {
        key_shard(&k, &r->store, SHARD_QUEUE_TOTAL);
        check_problem(r, &k, "the stored totals of the shard's mail queue are wrong");
    }
    return OK;
}
