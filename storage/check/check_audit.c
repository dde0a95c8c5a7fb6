/* Audit lines: each can be read and is in its lists, the lists have no others, and the owners' sizes are right. */
#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "storage/audit/audit_rows.h"
#include "storage/check/check_internal.h"
#include "storage/outbox/outbox.h"

struct audit_walk {
    struct check_run *run;
    struct counts owners; /* (hash of a size's key, 0): value = bytes of its lines, less its stored size */
    uint64_t listed;      /* rows that the lines have in lists */
    uint64_t in_lists;    /* rows that the lists have */
};

static enum err owner_count(struct audit_walk *w, struct slice owner, uint64_t plus, uint64_t minus)
{
    struct counted *c = counts_get(&w->owners, hash_table_key(owner.p, owner.n), 0);
    TRY_ALLOC(c);
    c->value += plus - minus;
    return OK;
}

static enum err listing_check(struct audit_walk *w, const struct key *k)
{
    struct slice value;
    w->listed++;
    return store_required(store_get(&w->run->store, k, &value));
}

/* What follows the prefix of all audit rows. */
static struct slice key_rest(const struct key *prefix, const struct key *k)
{
    return slice_sub(key_slice(k), prefix->n, k->n);
}

static enum err audit_line_check(struct audit_walk *w, const struct key *prefix, struct slice rest,
                                 const Pb__AuditLine *line, size_t bytes)
{
    struct audit_line_keys k;
    audit_line_keys_make(&w->run->store, line, &k);
    if (!slice_eq(key_rest(prefix, &k.line), rest)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (size_t i = 0; i < k.n_sums; i++) {
        TRY(owner_count(w, key_rest(prefix, &k.sums[i].size), audit_line_cost(bytes), 0));
        TRY(listing_check(w, &k.sums[i].listed));
    }
    if (k.by_domain.n == 0) {
        return OK;
    }
    return listing_check(w, &k.by_domain);
}

static enum err audit_row_check(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct audit_walk *w = ctx;
    Pb__AuditLine *line;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    const uint8_t table = rest.n > 0 ? rest.p[0] : 0;
    if (table == AUDIT_LINES) {
        TRY(audit_line_unpack(value, &arena, &line));
        return audit_line_check(w, prefix, rest, line, value.n);
    }
    for (enum outbox_kind kind = 0; kind < OUTBOX_KINDS; kind++) {
        if (table == outbox_defs[kind].letter && rest.n == 1 + sizeof(uint64_t)) {
            return outbox_row_check(kind, value);
        }
    }
    if ((table == AUDIT_SIZES || table == AUDIT_USER_SIZES) && value.n == sizeof(uint64_t)) {
        return owner_count(w, rest, 0, get_le64(value.p));
    }
    if (table == AUDIT_BY_OWNER || table == AUDIT_BY_DOMAIN || table == AUDIT_BY_USER) {
        w->in_lists++;
    } else {
        check_problem_row(w->run, prefix, rest, "a row of the audit log has an unknown format");
    }
    return OK;
}

static enum err audit_tables_check(struct audit_walk *w)
{
    struct key k;
    key_shard(&k, &w->run->store, SHARD_AUDIT);
    TRY(check_walk(w->run, &k, w, audit_row_check));
    if (w->in_lists != w->listed) {
        check_problem(w->run, &k, "the indexes of the audit log do not match the log's entries");
    }
    struct hmap_iter it = hmap_iter_make(&w->owners.map);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        if (HMAP_ENTRY(n, struct counted, node)->value != 0) {
            check_problem(w->run, &k, "the stored size of an owner's audit log entries differs from their actual size");
        }
    }
    return OK;
}

enum err check_audit(struct check_run *r)
{
    struct audit_walk w = {.run = r};
    counts_init(&w.owners);
    enum err e = audit_tables_check(&w);
    counts_fini(&w.owners);
    return e;
}
