#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "storage/check/check_internal.h"
#include "storage/mailbox/fence_timeouts.h"
#include "storage/mailbox/grace.h"
#include "storage/mailbox/moving.h"
#include "storage/mailbox/secret.h"
#include "storage/mailbox/subscription.h"
#include "storage/mailbox/subscription_index.h"
#include "storage/mailbox/tree.h"

struct subscriptions {
    struct check_account *a;
    uint32_t n;
    uint32_t indexed;
};

static enum err indexed_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct subscriptions *s = ctx;
    const struct store *store = &s->a->run->store;
    const struct slice id = slice_sub(rest, rest.n - SUBSCRIPTION_ID_BYTES, rest.n);
    struct key k;
    struct slice name;
    bool found;
    s->indexed++;
    key_account(&k, store, s->a->id, ACCOUNT_SUBSCRIBED);
    key_bytes(&k, id.p, id.n);
    TRY(check_get(s->a->run, &k, &name, &found));
    if (found) {
        subscription_index_key(&k, store, s->a->id, name, id);
    }
    if (!found || value.n != 0 || !slice_eq(slice_sub(key_slice(&k), prefix->n, k.n), rest)) {
        check_problem_row(s->a->run, prefix, rest, "the subscription index contains a name that is not subscribed");
    }
    return OK;
}

static enum err subscription_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct subscriptions *s = ctx;
    s->n++;
    if (rest.n != 9 || get_be64(rest.p) != hash_stable(value.p, value.n)) {
        check_problem_row(s->a->run, prefix, rest, "a folder subscription is stored under the hash of another name");
    }
    return OK;
}

static enum err check_subscriptions(struct check_account *a, const struct key *row_key)
{
    struct key prefix;
    struct subscriptions s = {.a = a};
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_SUBSCRIBED);
    TRY(check_walk(a->run, &prefix, &s, subscription_row));
    if (s.n != a->row.subscriptions) {
        check_problem(a->run, row_key, "an account's stored number of subscriptions is wrong");
    }
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_SUBSCRIBED_NAMES);
    TRY(check_walk(a->run, &prefix, &s, indexed_row));
    if (s.indexed != 0 && s.indexed < s.n) {
        check_problem(a->run, &prefix, "the index of subscriptions lacks a name that is subscribed");
    }
    return OK;
}

static enum err dedupe_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_account *a = ctx;
    if (rest.n != 22 || (get_be16(rest.p + 20) == 0 && value.n < 4)) {
        check_problem_row(a->run, prefix, rest, "a record for detecting repeated requests cannot be read");
        return OK;
    }
    uint32_t bucket = get_be32(rest.p);
    if (bucket < a->row.dedupe_from || bucket > a->row.dedupe_to) {
        check_problem_row(a->run, prefix, rest,
                          "a record for detecting repeated requests is outside the time range stored for its account");
    }
    return OK;
}

static enum err check_dedupe(struct check_account *a)
{
    struct key prefix;
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_DEDUPE);
    return check_walk(a->run, &prefix, a, dedupe_row);
}

static enum err check_secret(struct check_account *a, const struct key *row_key)
{
    struct secret secret;
    bool found;
    TRY(check_found(secret_get(&a->run->store, a->id, &secret), &found));
    if (!found || secret.version != a->row.secret_version) {
        check_problem(a->run, row_key, "the account's credentials are missing or of another version");
    }
    return OK;
}

static enum err index_switch_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_account *a = ctx;
    if (rest.n != 0 || value.n != 0) {
        check_problem_row(a->run, prefix, rest, "an account's full-text index setting cannot be read");
    }
    return OK;
}

static enum err check_index_switch(struct check_account *a)
{
    struct key prefix;
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_INDEX_OFF);
    return check_walk(a->run, &prefix, a, index_switch_row);
}

static enum err fence_timeouts_row_check(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_account *a = ctx;
    if (rest.n != 0 || value.n != sizeof(struct fence_timeouts_row)) {
        check_problem_row(a->run, prefix, rest,
                          "an account's count of abandoned moves to another shard cannot be read");
    }
    return OK;
}

static enum err check_fence_timeouts(struct check_account *a)
{
    struct key prefix;
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_FENCE_TIMEOUTS);
    return check_walk(a->run, &prefix, a, fence_timeouts_row_check);
}

static enum err grace_row_check(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_account *a = ctx;
    struct mailbox_row mailbox;
    if (rest.n != sizeof(uint32_t) || value.n != sizeof(struct grace_row)) {
        check_problem_row(a->run, prefix, rest, "a folder's grace period for autoexpunge cannot be read");
    } else if (check_is_whole(a) && mailbox_get(&a->run->store, a->id, get_be32(rest.p), &mailbox) == ERR_NOTFOUND) {
        check_problem_row(a->run, prefix, rest, "a grace period for autoexpunge belongs to no folder");
    }
    return OK;
}

static enum err check_grace(struct check_account *a)
{
    struct key prefix;
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_GRACE);
    return check_walk(a->run, &prefix, a, grace_row_check);
}

static void check_totals_of(struct check_account *a, const struct key *row_key)
{
    static const struct counted none;
    const struct counted *staged = counts_find(&a->run->staged, a->id.v, 0);
    if (staged == NULL) {
        staged = &none;
    }
    if (a->row.staged_bytes != staged->value || a->row.uploads != staged->refs) {
        check_problem(a->run, row_key, "an account's stored number or size of unfinished uploads is wrong");
    }
    if (!check_is_whole(a)) {
        return;
    }
    if (a->row.used_messages != a->live_messages || a->row.used_bytes != a->live_bytes) {
        check_problem(a->run, row_key, "an account's stored quota usage (messages or bytes) is wrong");
    }
}

static enum err check_rows(struct check_account *a, const struct key *row_key)
{
    bool parts = a->row.state == ACCOUNT_ARRIVING || a->row.state == ACCOUNT_CANCELLED;
    bool mail = a->row.state != ACCOUNT_SHARD && !parts;
    if (parts) {
        TRY(check_bodies_of(a));
    } else {
        TRY(check_dedupe(a));
    }
    if (mail) {
        TRY(check_mailboxes(a));
    }
    TRY(check_kept(a));
    TRY(check_queue(a));
    TRY(check_index_switch(a));
    TRY(check_fence_timeouts(a));
    TRY(check_grace(a));
    if (!parts) {
        TRY(check_cross_copies(a));
        TRY(check_emails(a));
        TRY(check_archive(a));
    }
    if (check_is_whole(a) || a->row.state == ACCOUNT_SHARD) {
        TRY(check_dup_records(a));
    }
    if (check_is_whole(a)) {
        TRY(check_tree(a));
        TRY(check_annotations(a));
        TRY(check_folder_log(a));
        TRY(check_rights(a));
        TRY(check_remote(a));
        TRY(check_subscriptions(a, row_key));
        TRY(check_scripts(a));
        TRY(check_secret(a, row_key));
    }
    check_totals_of(a, row_key);
    return OK;
}

/* An account that arrives has a row of its arrival; no other account has one. */
static enum err check_arrival(struct check_run *r, struct account_id id, const struct account_row *row,
                              const struct key *row_key)
{
    struct arrival_row arrival;
    bool arrives = row->state == ACCOUNT_ARRIVING || row->state == ACCOUNT_ARRIVED;
    enum err e = arrival_get(&r->store, id, &arrival);
    if (e != OK && e != ERR_NOTFOUND && e != ERR_CORRUPT) {
        return e;
    }
    if (e == ERR_CORRUPT || (e == OK) != arrives ||
        (arrives && (arrival.ready != 0) != (row->state == ACCOUNT_ARRIVED))) {
        check_problem(r, row_key,
                      "an account is marked as arriving from another shard but has no arrival row, or the reverse");
    }
    return OK;
}

static enum err check_fence(struct check_run *r, struct account_id id, const struct account_row *row,
                            const struct key *row_key)
{
    struct move_row move;
    bool found;
    if (row->state != ACCOUNT_FENCED) {
        return OK;
    }
    TRY(check_found(move_get(&r->store, id, &move), &found));
    if (!found || move.state != MOVE_FENCED) {
        check_problem(r, row_key,
                      "an account's writes are blocked for a move to another shard, but no move is in progress");
    }
    return OK;
}

static void account_fini(struct check_account *a)
{
    counts_fini(&a->emails);
    counts_fini(&a->threads);
    counts_fini(&a->mailboxes);
}

/* ctx is the account with its row, and without counts. */
static enum err check_account_part(void *ctx, struct counts_part part)
{
    struct key k;
    SCOPED(account_fini) struct check_account a = *(const struct check_account *)ctx;
    counts_init(&a.emails);
    counts_init(&a.threads);
    counts_init(&a.mailboxes);
    a.emails.part = a.threads.part = part;
    key_account(&k, &a.run->store, a.id, ACCOUNT_ROW);
    return check_rows(&a, &k);
}

enum err check_account(struct check_run *r, struct account_id id)
{
    struct key k;
    bool found;
    struct check_account a = {.run = r, .id = id};
    key_account(&k, &r->store, id, ACCOUNT_ROW);
    TRY(check_found(account_get(&r->store, id, &a.row), &found));
    if (!found) {
        check_problem(r, &k, "an account has rows, but its account row is missing or cannot be read");
        return OK;
    }
    bool is_shard = a.row.state == ACCOUNT_SHARD;
    if (is_shard != (id.v == 0) || a.row.state < ACCOUNT_LIVE || a.row.state > ACCOUNT_RESTORABLE) {
        check_problem(r, &k, "an account is in an unknown state");
        return OK;
    }
    r->totals.accounts += id.v != 0;
    TRY(check_arrival(r, id, &a.row, &k));
    TRY(check_fence(r, id, &a.row, &k));
    TRY(check_restorable(&a, &k));
    key_account(&k, &r->store, id, ACCOUNT_EMAILS);
    return check_in_parts(r, &k, a.row.next_email, &a, check_account_part);
}

/* --- the folder tree --- */

struct tree_walk {
    struct check_account *a;
    uint32_t nodes;     /* rows of ACCOUNT_TREE */
    uint32_t node_rows; /* rows of ACCOUNT_NODES */
};

static enum err tree_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct tree_walk *w = ctx;
    struct check_account *a = w->a;
    struct key k;
    struct slice up;
    bool found;
    w->nodes++;
    if (rest.n <= 4 || value.n != 8) {
        check_problem_row(a->run, prefix, rest, "a row of the folder tree cannot be read");
        return OK;
    }
    uint32_t node = get_le32(value.p);
    uint32_t mailbox = get_le32(value.p + 4);
    struct counted *m = counts_find(&a->mailboxes, mailbox, 0);
    if (mailbox != 0 && (m == NULL || m->value != node || m->seen)) {
        check_problem_row(a->run, prefix, rest,
                          "the folder tree names a mailbox that does not belong at that position");
    } else if (m != NULL) {
        m->seen = true;
    }
    key_mailbox(&k, &a->run->store, a->id, ACCOUNT_NODES, node);
    TRY(check_get(a->run, &k, &up, &found));
    if (!found || up.n != rest.n || get_le32(up.p) != get_be32(rest.p) ||
        !slice_eq(slice_sub(up, 4, up.n), slice_sub(rest, 4, rest.n))) {
        check_problem_row(a->run, prefix, rest, "a folder's link to its parent does not match the folder tree");
    }
    return OK;
}

static enum err node_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct tree_walk *w = ctx;
    struct tree_entry entry = {0, 0};
    bool found;
    w->node_rows++;
    if (rest.n != 4 || value.n <= 4 || value.n > 4 + NAME_COMPONENT_BYTES_MAX) {
        check_problem_row(w->a->run, prefix, rest, "a folder tree node cannot be read");
        return OK;
    }
    struct slice name = slice_sub(value, 4, value.n);
    TRY(check_found(tree_child(&w->a->run->store, w->a->id, get_le32(value.p), name, &entry), &found));
    if (!found || entry.node != get_be32(rest.p)) {
        check_problem_row(w->a->run, prefix, rest, "a folder node is missing from the folder tree");
    }
    return OK;
}

/* Each live mailbox is in the tree, and INBOX is where the account's row says. */
static enum err check_reached(struct check_account *a)
{
    struct tree_entry inbox = {0, 0};
    bool found;
    struct key k;
    struct hmap_iter it = hmap_iter_make(&a->mailboxes.map);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        const struct counted *m = HMAP_ENTRY(n, struct counted, node);
        if (!m->seen) {
            key_mailbox(&k, &a->run->store, a->id, ACCOUNT_MAILBOXES, (uint32_t)m->a);
            check_problem(a->run, &k, "a mailbox is not reachable from the folder tree");
        }
    }
    TRY(check_found(tree_child(&a->run->store, a->id, 0, slice_str("INBOX"), &inbox), &found));
    if (!found || inbox.mailbox == 0 || inbox.mailbox != a->row.inbox) {
        key_account(&k, &a->run->store, a->id, ACCOUNT_ROW);
        check_problem(a->run, &k, "INBOX is missing or differs from the mailbox that the account row names");
    }
    return OK;
}

enum err check_tree(struct check_account *a)
{
    struct key k;
    struct tree_walk w = {.a = a};
    key_account(&k, &a->run->store, a->id, ACCOUNT_TREE);
    TRY(check_walk(a->run, &k, &w, tree_row));
    key_account(&k, &a->run->store, a->id, ACCOUNT_NODES);
    TRY(check_walk(a->run, &k, &w, node_row));
    if (w.nodes != a->row.nodes || w.nodes != w.node_rows) {
        key_account(&k, &a->run->store, a->id, ACCOUNT_ROW);
        check_problem(a->run, &k, "an account's stored number of folders is wrong");
    }
    return check_reached(a);
}
