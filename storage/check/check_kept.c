#include "proto/base/scope.h"
#include "storage/check/check_internal.h"
#include "storage/mailbox/kept.h"

struct kept_check {
    struct check_account *a;
    struct kept_totals have;
    bool parts; /* the account is not complete: its last row may be cut */
};

/* The shard's index has the message's time. Without it the message would never be dropped. */
static enum err check_time(struct check_account *a, const struct key *prefix, struct slice rest)
{
    struct key k;
    struct slice v;
    bool found;
    key_shard(&k, &a->run->store, SHARD_KEPT);
    key_bytes(&k, rest.p, 8);
    key_u64(&k, a->id.v);
    TRY(check_get(a->run, &k, &v, &found));
    if (!found) {
        check_problem_row(a->run, prefix, rest,
                          "an expunged message that is kept for restoring is missing from the shard's time index");
    }
    return OK;
}

static enum err take_email(struct kept_check *c, const struct kept_row *row, const struct key *prefix,
                           struct slice rest)
{
    struct counted *email = counts_get(&c->a->emails, row->email, 0);
    TRY_ALLOC(email);
    email->refs++;
    if (email->refs > 1 && email->value != row->size) {
        check_count_problem(
            c->a->run, prefix, rest,
            "the size of an expunged message that is kept for restoring differs from the size of its copies");
    }
    email->value = row->size;
    c->have.messages++;
    c->have.bytes += row->size;
    return OK;
}

/* Counts a message of which only the first piece is here: that has its size. */
static enum err take_part(struct kept_check *c, const struct key *prefix, struct slice rest)
{
    struct key k = *prefix;
    struct kept_row row;
    struct slice v;
    key_bytes(&k, rest.p, rest.n);
    TRY(store_get(&c->a->run->store, &k, &v));
    if (v.n >= sizeof(row)) {
        memcpy(&row, v.p, sizeof(row));
        c->have.messages++;
        c->have.bytes += row.size;
    }
    return check_time(c->a, prefix, rest);
}

static enum err check_message(struct kept_check *c, const struct key *prefix, struct slice rest)
{
    struct kept kept = {.row = {0}};
    struct kept_key at = {get_be64(rest.p), get_be32(rest.p + 8), get_be32(rest.p + 12)};
    SCOPED_BUF(value, SIZE_MAX / 2);
    bool found;
    TRY(check_found(kept_get(&c->a->run->store, c->a->id, &at, &value, &kept), &found));
    if (!found && c->parts) {
        return take_part(c, prefix, rest);
    }
    if (!found) {
        check_problem_row(c->a->run, prefix, rest, "an expunged message that is kept for restoring cannot be read");
        return OK;
    }
    if (at.uid == 0 || at.mailbox == 0 || (!c->parts && at.mailbox >= c->a->row.next_mailbox)) {
        check_problem_row(c->a->run, prefix, rest,
                          "an expunged message that is kept for restoring names a mailbox or UID that never existed");
    }
    TRY(take_email(c, &kept.row, prefix, rest));
    return check_time(c->a, prefix, rest);
}

/* A further piece follows a full one. */
static enum err check_piece(struct kept_check *c, const struct key *prefix, struct slice rest)
{
    struct key before = *prefix;
    struct slice v;
    bool found;
    key_bytes(&before, rest.p, 16);
    key_u16(&before, (uint16_t)(get_be16(rest.p + 16) - 1));
    TRY(check_get(c->a->run, &before, &v, &found));
    if (!found || v.n != KV_CHUNK_BYTES) {
        check_problem_row(
            c->a->run, prefix, rest,
            "a piece of an expunged message that is kept for restoring does not continue the previous piece");
    }
    return OK;
}

static enum err kept_message_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct kept_check *c = ctx;
    (void)value;
    if (rest.n != 18) {
        check_problem_row(c->a->run, prefix, rest,
                          "an expunged message that is kept for restoring has an invalid database key");
        return OK;
    }
    if (get_be16(rest.p + 16) == 0) {
        return check_message(c, prefix, rest);
    }
    return check_piece(c, prefix, rest);
}

static void check_totals_row(struct check_run *r, const struct key *k, bool found, const struct kept_totals *said,
                             const struct kept_totals *have)
{
    if (!found || said->messages != have->messages || said->bytes != have->bytes) {
        check_problem(r, k, "the stored totals of expunged messages that are kept for restoring are wrong");
    }
}

enum err check_kept(struct check_account *a)
{
    struct kept_check c = {.a = a, .parts = a->row.state == ACCOUNT_ARRIVING || a->row.state == ACCOUNT_CANCELLED};
    struct kept_totals said = {0};
    struct key k;
    bool found;
    key_account(&k, &a->run->store, a->id, ACCOUNT_KEPT);
    TRY(check_walk(a->run, &k, &c, kept_message_row));
    key_account(&k, &a->run->store, a->id, ACCOUNT_KEPT_TOTAL);
    TRY(check_found(kept_totals_get(&a->run->store, a->id, &said), &found));
    check_totals_row(a->run, &k, found, &said, &c.have);
    a->run->kept_messages += c.have.messages;
    a->run->kept_bytes += c.have.bytes;
    return OK;
}

/* --- the shard's rows --- */

static enum err time_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    struct key k;
    bool empty = true;
    if (rest.n == 16 && value.n == 0) {
        struct account_id a = {get_be64(rest.p + 8)};
        key_account(&k, &r->store, a, ACCOUNT_KEPT);
        key_bytes(&k, rest.p, 8);
        TRY(store_range_empty(&r->store, &k, &empty));
    }
    if (empty) {
        check_problem_row(r, prefix, rest,
                          "the time index of restorable expunged messages has an entry without messages");
    }
    return OK;
}

enum err check_kept_shard(struct check_run *r)
{
    struct kept_totals said = {0};
    struct kept_totals have = {.messages = r->kept_messages, .bytes = r->kept_bytes};
    struct key k;
    bool found;
    key_shard(&k, &r->store, SHARD_KEPT);
    TRY(check_walk(r, &k, r, time_row));
    key_shard(&k, &r->store, SHARD_KEPT_TOTAL);
    TRY(check_found(kept_totals_of_shard(&r->store, &said), &found));
    check_totals_row(r, &k, found, &said, &have);
    return OK;
}
