#include "proto/base/scope.h"
#include "storage/apply/context/staging.h"
#include "storage/apply/copy/copy_record.h"
#include "storage/apply/copy/cross_copy.h"
#include "storage/apply/delivery/handoff.h"
#include "storage/apply/delivery/handoff_receipt.h"
#include "storage/check/check_internal.h"
#include "storage/directory/cluster.h"
#include "storage/directory/counts.h"
#include "storage/directory/directory.h"
#include "storage/directory/nodes.h"
#include "storage/directory/plans.h"
#include "storage/mailbox/moving.h"
#include "storage/directory/alias_rows.h"

/* --- handoffs --- */

static bool handoff_readable(const struct handoff_head *head, struct slice op)
{
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    if ((head->flags & HANDOFF_SEND) != 0) {
        return pb_unpack(&pb__op_send__descriptor, op, &arena, &m) == OK &&
               ((const Pb__OpSend *)m)->n_recipients == head->recipients;
    }
    return pb_unpack(&pb__op_deliver__descriptor, op, &arena, &m) == OK &&
           ((const Pb__OpDeliver *)m)->n_recipients == head->recipients;
}

static enum err check_handoff(struct check_run *r, const struct key *prefix, struct slice rest)
{
    struct key k = *prefix;
    struct handoff_head head;
    struct slice op;
    key_bytes(&k, rest.p, 12);
    SCOPED_BUF(value, SIZE_MAX / 2);
    TRY(store_get_long(&r->store, &k, &value));
    if (handoff_decode(buf_slice(&value), &head, &op) != OK || !handoff_readable(&head, op)) {
        check_problem(r, &k, "a pending delivery to another shard (a handoff) cannot be read");
        return OK;
    }
    check_body_take(r, handoff_body(&head));
    return OK;
}

/* A further piece follows a full one. */
static enum err check_handoff_piece(struct check_run *r, const struct key *prefix, struct slice rest)
{
    struct key before = *prefix;
    struct slice v;
    bool found;
    key_bytes(&before, rest.p, 12);
    key_u16(&before, (uint16_t)(get_be16(rest.p + 12) - 1));
    TRY(check_get(r, &before, &v, &found));
    if (!found || v.n != KV_CHUNK_BYTES) {
        check_problem_row(
            r, prefix, rest,
            "a piece of a pending delivery to another shard (a handoff) does not continue the previous piece");
    }
    return OK;
}

static enum err handoff_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    (void)value;
    if (rest.n != 14) {
        check_problem_row(r, prefix, rest,
                          "a pending delivery to another shard (a handoff) has an invalid database key");
        return OK;
    }
    if (get_be16(rest.p + 12) == 0) {
        return check_handoff(r, prefix, rest);
    }
    return check_handoff_piece(r, prefix, rest);
}

static enum err check_shard_receipt_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    if (!handoff_receipt_row_is_valid(rest, value)) {
        check_problem_row(ctx, prefix, rest, "the receipt of a delivery from another shard (a handoff) cannot be read");
    }
    return OK;
}

/* --- other rows --- */

static enum err staged_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    struct stage_row row;
    if (rest.n != 8 || !stage_decode(value, &row)) {
        check_problem_row(r, prefix, rest, "an upload reservation has an invalid size");
        return OK;
    }
    struct counted *mine = counts_get(&r->staged, row.account, 0);
    struct counted *all = counts_get(&r->staged, 0, 0);
    struct counted *upload = counts_get(&r->uploads, get_be64(rest.p), 0);
    if (mine == NULL || all == NULL || upload == NULL) {
        return ERR_NOMEM;
    }
    mine->value += row.staged;
    mine->refs++;
    if (all != mine) {
        all->value += row.staged;
        all->refs++;
    }
    upload->value = row.staged;
    if (row.staged > row.size) {
        check_problem_row(r, prefix, rest, "an unfinished upload has more bytes than were reserved for it");
    }
    return OK;
}

/* It runs after staged_row, which has counted the reservation. */
static enum err staged_mail_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    ProtobufCMessage *m;
    SCOPED_BUF(request, SIZE_MAX / 2);
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    (void)value;
    struct counted *upload = rest.n == 10 ? counts_find(&r->uploads, get_be64(rest.p), 0) : NULL;
    if (upload == NULL) {
        check_problem_row(r, prefix, rest, "an unfinished message upload has no space reservation");
        return OK;
    }
    TRY(store_optional(stage_mail_get(&r->store, upload->a, &request)));
    enum err e = pb_unpack(&pb__op_append__descriptor, buf_slice(&request), &arena, &m);
    if (e == ERR_NOMEM) {
        return e;
    }
    const Pb__OpAppend *op = e == OK ? (const Pb__OpAppend *)m : NULL;
    if (op == NULL || op->body == NULL || op->body->size != upload->value) {
        check_problem_row(r, prefix, rest,
                          "an unfinished message upload cannot be read, or its size differs from the size of its body");
        return OK;
    }
    upload->blob = (op->packed & PACKED_BODY) != 0;
    return OK;
}

static enum err cross_copies_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    bool none = true;
    if (rest.n == 12 && get_be64(rest.p) == 0 && get_be32(rest.p + 8) <= SHARDS_MAX && value.n == 8) {
        return OK; /* storage/apply/copy/cross_cause.h */
    }
    if (rest.n == 8) {
        TRY(cross_copy_none(&r->store, (struct account_id){get_be64(rest.p)}, &none));
    }
    if (none) {
        check_problem_row(
            r, prefix, rest,
            "the shard's list of accounts with a COPY or MOVE to another account in progress has an invalid row");
    }
    return OK;
}

static enum err copy_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    struct copy_record record;
    if (rest.n != 24 || copy_record_decode(value, &record) != OK) {
        check_problem_row(r, prefix, rest, "the record of an IMAP COPY or MOVE cannot be read");
        return OK;
    }
    struct account_row account;
    struct account_id a = {get_be64(rest.p)};
    enum err e = account_get(&r->store, a, &account);
    if (e == ERR_NOTFOUND) {
        check_problem_row(r, prefix, rest,
                          "the record of an IMAP COPY or MOVE belongs to an account that does not exist");
        return OK;
    }
    TRY(e);
    uint32_t last = 0;
    for (uint32_t i = 0; i < record.n; i++) {
        if (record.runs[i].first <= last || record.runs[i].last < record.runs[i].first) {
            check_problem_row(r, prefix, rest,
                              "the UIDs in the record of an IMAP COPY or MOVE are not in ascending order");
            return OK;
        }
        last = record.runs[i].last;
    }
    return OK;
}

/* Whether the account, or with `id` its mailbox, is to be purged. */
static enum err is_deleted(struct check_run *r, struct account_id a, uint32_t id, bool *out)
{
    struct account_row account;
    struct mailbox_row mailbox;
    TRY(account_get(&r->store, a, &account));
    if (id == 0) {
        *out = account.state == ACCOUNT_REMOVED || account.state == ACCOUNT_RESTORABLE ||
               account.state == ACCOUNT_MOVED || account.state == ACCOUNT_CANCELLED;
        return OK;
    }
    TRY(mailbox_get(&r->store, a, id, &mailbox));
    *out = mailbox.state == MAILBOX_DELETED;
    return OK;
}

static enum err purge_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    bool found;
    bool deleted = false;
    if (rest.n != 12 || value.n < 8) {
        check_problem_row(r, prefix, rest, "an entry of the purge queue cannot be read");
        return OK;
    }
    struct account_id a = {get_be64(rest.p)};
    TRY(check_found(is_deleted(r, a, get_be32(rest.p + 8), &deleted), &found));
    if (!found || !deleted) {
        check_problem_row(r, prefix, rest, "the purge queue names a mailbox or account that is not deleted");
    }
    return OK;
}

static enum err move_row_check(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    struct move_row row;
    struct account_row account;
    if (rest.n != 8 || move_decode(value, &row) != OK) {
        check_problem_row(r, prefix, rest, "the record of an account move cannot be read");
        return OK;
    }
    enum err e = account_get(&r->store, (struct account_id){get_be64(rest.p)}, &account);
    bool fenced = e == OK && account.state == ACCOUNT_FENCED;
    bool moved = e == OK && account.state == ACCOUNT_MOVED && account.inbox == row.to;
    if (fenced != (row.state == MOVE_FENCED) || (row.state == MOVE_SEALED && !moved)) {
        check_problem_row(r, prefix, rest, "an account's state does not match the state of its move");
    }
    return store_optional(e);
}

static enum err arrival_row_check(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_run *r = ctx;
    struct arrival_row row;
    struct account_row account;
    if (rest.n != 8 || arrival_decode(value, &row) != OK) {
        check_problem_row(r, prefix, rest,
                          "the record of an account that is arriving from another shard cannot be read, or the account "
                          "does not exist");
        return OK;
    }
    enum err e = account_get(&r->store, (struct account_id){get_be64(rest.p)}, &account);
    if (e == ERR_NOTFOUND) {
        check_problem_row(r, prefix, rest,
                          "the record of an account that is arriving from another shard cannot be read, or the account "
                          "does not exist");
        return OK;
    }
    return e;
}

/* --- the directory --- */

#define NODES_ARENA_BYTES (16 * 1024 * 1024)

struct directory_walk {
    struct check_run *run;
    struct dir_counts stored;
    uint32_t counts[SHARDS_MAX + 1];
};

static enum err name_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct directory_walk *d = ctx;
    struct dir_name name;
    struct dir_account account;
    uint8_t seq;
    bool exists = false;
    if (dir_key_split(DIRECTORY_NAMES, rest, &name, &seq) != OK || dir_account_decode(value, &account) != OK ||
        account.shard.v == 0 || account.shard.v > SHARDS_MAX) {
        check_problem_row(d->run, prefix, rest, "a user's name in the directory shard cannot be read");
        return OK;
    }
    d->counts[account.shard.v]++;
    if (account.account.v >= d->stored.next_account) {
        check_problem_row(d->run, prefix, rest,
                          "an account id is higher than the last id that the directory shard has assigned");
    }
    TRY(dir_domain_exists(&d->run->store, name.domain, &exists));
    if (!exists) {
        check_problem_row(d->run, prefix, rest, "a user's name belongs to a domain that does not exist");
    }
    return OK;
}

static bool alias_value_is_valid(uint8_t seq, struct slice value)
{
    bool valid = value.n > 0 && value.p[value.n - 1] != 0;
    while (valid && value.n > 0) {
        const struct slice target = dir_alias_row_next(&value);
        valid = target.n > 0 && target.n <= DIR_ADDRESS_BYTES_MAX && (value.n == 0 || seq >= DIR_ALIAS_PACKED);
    }
    return valid;
}

static enum err alias_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct directory_walk *d = ctx;
    struct dir_name name;
    uint8_t seq;
    bool exists = false;
    if (dir_key_split(DIRECTORY_ALIASES, rest, &name, &seq) != OK || !alias_value_is_valid(seq, value)) {
        check_problem_row(d->run, prefix, rest, "an alias cannot be read");
        return OK;
    }
    TRY(dir_domain_exists(&d->run->store, name.domain, &exists));
    if (!exists) {
        check_problem_row(d->run, prefix, rest, "an alias belongs to a domain that does not exist");
    }
    return OK;
}

static enum err check_nodes(struct check_run *r)
{
    struct key k;
    struct dir_nodes nodes;
    bool readable;
    SCOPED_ARENA(arena, NODES_ARENA_BYTES);
    dir_key(&k, &r->store, DIRECTORY_NODES);
    TRY(check_found(dir_nodes_get(&r->store, &arena, &nodes), &readable));
    if (!readable) {
        check_problem(r, &k, "a row of the node table cannot be read");
        return OK;
    }
    if (dir_nodes_live(&nodes) > DIR_NODES_LIVE_MAX) {
        check_problem(r, &k, "the node table has too many nodes");
    }
    for (size_t i = 0; i < nodes.n; i++) {
        if (!nodes.rows[i]->removed && dir_nodes_find_peer(&nodes, nodes.rows[i]->peer) != nodes.rows[i]) {
            check_problem(r, &k, "two nodes have the same peer address");
        }
    }
    return OK;
}

static enum err read_cluster(struct check_run *r)
{
    struct dir_cluster cluster;
    struct dir_pins pins;
    struct dir_plans plans;
    SCOPED_ARENA(arena, NODES_ARENA_BYTES);
    TRY(dir_cluster_get(&r->store, &arena, &cluster));
    TRY(dir_plans_get(&r->store, &arena, &plans));
    return dir_pins_get(&r->store, &arena, &pins);
}

static enum err check_cluster(struct check_run *r)
{
    struct key k;
    bool readable;
    TRY(check_found(read_cluster(r), &readable));
    if (!readable) {
        dir_key(&k, &r->store, DIRECTORY_CLUSTER);
        check_problem(r, &k,
                      "the cluster's settings, or the record that pins a shard to specific nodes, cannot be read");
    }
    return OK;
}

static enum err check_directory(struct check_run *r)
{
    struct key k;
    struct directory_walk d = {.run = r};
    bool readable;
    TRY(check_found(dir_counts_get(&r->store, LEVEL_FIRST, &d.stored), &readable));
    if (!readable) {
        dir_key(&k, &r->store, DIRECTORY_CONFIG);
        check_problem(r, &k, "the directory shard's counters cannot be read");
        return OK;
    }
    dir_key(&k, &r->store, DIRECTORY_NAMES);
    TRY(check_walk(r, &k, &d, name_row));
    dir_key(&k, &r->store, DIRECTORY_ALIASES);
    TRY(check_walk(r, &k, &d, alias_row));
    bool agree;
    TRY(dir_counts_agree(&r->store, &d.stored, d.counts, &agree));
    if (!agree) {
        dir_key(&k, &r->store, DIRECTORY_CONFIG);
        check_problem(r, &k, "the stored number of accounts per shard is wrong");
    }
    TRY(check_settings(r));
    TRY(check_referrers(r));
    TRY(check_tokens(r));
    TRY(check_webhooks(r));
    TRY(check_tenants(r));
    TRY(check_tls_counts(r));
    TRY(check_reports(r));
    TRY(check_cluster(r));
    return check_nodes(r);
}

enum err check_shard_rows(struct check_run *r)
{
    static const struct {
        enum shard_table table;
        enum err (*row)(void *ctx, const struct key *prefix, struct slice rest, struct slice value);
    } walks[] = {
        {SHARD_HANDOFFS, handoff_row},
        {SHARD_PENDING, handoff_row},
        {SHARD_STAGED, staged_row},
        {SHARD_COPIES, copy_row},
        {SHARD_ARRIVALS, arrival_row_check},
        {SHARD_MOVES, move_row_check},
        {SHARD_PURGE, purge_row},
        {SHARD_STAGED_MAIL, staged_mail_row},
        {SHARD_CROSS_COPIES, cross_copies_row},
        {SHARD_RECEIPTS, check_shard_receipt_row},
    };
    for (size_t i = 0; i < sizeof(walks) / sizeof(walks[0]); i++) {
        struct key prefix;
        key_shard(&prefix, &r->store, walks[i].table);
        TRY(check_walk(r, &prefix, r, walks[i].row));
    }
    return check_directory(r);
}
