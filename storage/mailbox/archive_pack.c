#include "storage/mailbox/archive_pack.h"

#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"

/* --- keys --- */

static void shard_key(struct key *k, const struct store *s, enum archive_table table)
{
    key_shard(k, s, SHARD_ARCHIVE);
    key_u8(k, (uint8_t)table);
}

void archive_account_key(struct key *k, const struct store *s, struct account_id a, enum archive_table table)
{
    key_account(k, s, a, ACCOUNT_ARCHIVE);
    key_u8(k, (uint8_t)table);
}

void archive_pack_key(struct key *k, const struct store *s, enum archive_table table, const struct archive_name *name)
{
    if (table == ARCHIVE_DEAD || table == ARCHIVE_OPEN) {
        shard_key(k, s, table);
        key_u64(k, name->account.v);
    } else {
        archive_account_key(k, s, name->account, table);
    }
    key_bytes(k, name->id.b, sizeof(name->id));
}

enum err archive_name_make(uint64_t account, struct slice id, struct archive_name *out)
{
    if (id.n != sizeof(out->id)) {
        return ERR_INVAL;
    }
    out->account.v = account;
    memcpy(out->id.b, id.p, id.n);
    return OK;
}

struct archive_name archive_name_after(struct archive_name name)
{
    for (size_t i = sizeof(name.id); i > 0; i--) {
        if (++name.id.b[i - 1] != 0) {
            return name;
        }
    }
    name.account.v++;
    return name;
}

/* --- totals, and the index of open packs --- */

static bool is_open(const struct archive_pack *p)
{
    return p->state < ARCHIVE_PACK_CLOSED;
}

enum err archive_totals_get(const struct store *s, struct archive_totals *out)
{
    struct key k;
    *out = (struct archive_totals){.packs = 0};
    shard_key(&k, s, ARCHIVE_TOTALS);
    return store_optional(store_get_row(s, &k, out, sizeof(*out)));
}

static uint64_t plus(uint64_t a, uint64_t b)
{
    return a + b;
}

static enum err totals_change(const struct store *s, const struct archive_pack *p, uint64_t (*by)(uint64_t, uint64_t))
{
    const bool is_needed = !is_open(p) && p->emails > 0;
    struct archive_totals t;
    struct key k;
    TRY(archive_totals_get(s, &t));
    if (p->state == ARCHIVE_PACK_DEAD) {
        t.dead = by(t.dead, 1);
        t.dead_bytes = by(t.dead_bytes, p->bytes);
    } else {
        t.packs = by(t.packs, 1);
        t.open = by(t.open, is_open(p));
        t.single = by(t.single, is_needed && p->copies == 1);
        t.lost = by(t.lost, is_needed && p->copies == 0);
        t.bytes = by(t.bytes, p->bytes);
        t.messages = by(t.messages, p->emails);
    }
    shard_key(&k, s, ARCHIVE_TOTALS);
    if (t.packs == 0 && t.dead == 0) {
        return store_del_any(s, &k);
    }
    return store_put_row(s, &k, &t, sizeof(t));
}

static enum err open_rows_del(const struct store *s, const struct archive_name *name)
{
    struct key k;
    archive_pack_key(&k, s, ARCHIVE_OPEN, name);
    TRY(store_del_any(s, &k));
    archive_pack_key(&k, s, ARCHIVE_CONTENTS, name);
    return store_del_long(s, &k);
}

static enum archive_table table_of(const struct archive_pack *p)
{
    if (p->state == ARCHIVE_PACK_DEAD) {
        return ARCHIVE_DEAD;
    }
    return ARCHIVE_PACKS;
}

static enum err pack_add(const struct store *s, const struct archive_pack *p)
{
    struct key k;
    archive_pack_key(&k, s, table_of(p), &p->name);
    TRY(store_put_row(s, &k, p, sizeof(*p)));
    if (is_open(p)) {
        archive_pack_key(&k, s, ARCHIVE_OPEN, &p->name);
        TRY(store_put_row(s, &k, p, sizeof(*p)));
    }
    return totals_change(s, p, plus);
}

/* --- packs --- */

enum err archive_pack_get(const struct store *s, enum archive_table table, const struct archive_name *name,
                          struct archive_pack *out)
{
    struct key k;
    archive_pack_key(&k, s, table, name);
    return store_get_row(s, &k, out, sizeof(*out));
}

enum err archive_pack_next(const struct store *s, enum archive_table table, struct archive_name from,
                           struct archive_pack *out)
{
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    if (table == ARCHIVE_PACKS) {
        archive_account_key(&k, s, from.account, table);
    } else {
        shard_key(&k, s, table);
    }
    TRY(scan_open(&sc, s, &k));
    archive_pack_key(&k, s, table, &from);
    TRY(scan_seek(&sc, &k, &rest, &value));
    if (value.n != sizeof(*out)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(out, value.p, sizeof(*out));
    archive_pack_key(&k, s, table, &out->name);
    if (!slice_eq(rest, slice_sub(key_slice(&k), sc.prefix.n, k.n))) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

enum err archive_pack_put(const struct store *s, const struct archive_pack *pack)
{
    struct archive_pack old;
    const enum err e = archive_pack_get(s, table_of(pack), &pack->name, &old);
    if (e != ERR_NOTFOUND) {
        TRY(e);
        TRY(totals_change(s, &old, u64_minus));
        if (is_open(&old) && !is_open(pack)) {
            TRY(open_rows_del(s, &pack->name));
        }
    }
    return pack_add(s, pack);
}

enum err archive_pack_del(const struct store *s, const struct archive_pack *pack)
{
    struct key k;
    archive_pack_key(&k, s, table_of(pack), &pack->name);
    TRY(store_del_must(s, &k));
    if (is_open(pack)) {
        TRY(open_rows_del(s, &pack->name));
    }
    return totals_change(s, pack, u64_minus);
}

enum err archive_pack_kill(const struct store *s, struct archive_pack pack, uint64_t now_ms)
{
    TRY(archive_pack_del(s, &pack));
    pack.state = ARCHIVE_PACK_DEAD;
    pack.state_ms = now_ms;
    pack.emails = 0;
    pack.live_bytes = 0;
    return archive_pack_put(s, &pack);
}

/* --- moves --- */

bool archive_row_is_valid(struct slice key, struct slice value)
{
    struct archive_pack p;
    if (key.n != 1 + sizeof(p.name.id) || key.p[0] != ARCHIVE_PACKS || value.n != sizeof(p)) {
        return (key.n == 19 && key.p[0] == ARCHIVE_CONTENTS) || (key.n == 11 && key.p[0] == ARCHIVE_LOCATIONS) ||
               (key.n == 1 && key.p[0] == ARCHIVE_RECALLED);
    }
    memcpy(&p, value.p, sizeof(p));
    return p.state != 0 && p.state < ARCHIVE_PACK_DEAD && memcmp(key.p + 1, p.name.id.b, sizeof(p.name.id)) == 0;
}

enum err archive_row_arrived(const struct store *s, struct account_id a, struct slice key, struct slice value)
{
    struct archive_pack p;
    if (key.p[0] != ARCHIVE_PACKS) {
        return OK;
    }
    memcpy(&p, value.p, sizeof(p));
    p.name.account = a;
    return pack_add(s, &p);
}

enum err archive_account_check(const struct store *s, struct account_id a)
{
    struct account_row row;
    struct slice move;
    struct key k;
    TRY(account_get(s, a, &row));
    if (row.state == ACCOUNT_FENCED || row.state == ACCOUNT_ARRIVED) {
        return ERR_LOCKED;
    }
    if (row.state != ACCOUNT_LIVE && row.state != ACCOUNT_RESTORABLE) {
        return ERR_NOTFOUND;
    }
    key_shard(&k, s, SHARD_MOVES);
    key_u64(&k, a.v);
    const enum err e = store_get(s, &k, &move);
    if (e == OK && !planted(PLANT_ARCHIVE_MOVING)) {
        return ERR_LOCKED;
    }
    return store_optional(e);
}

/* --- single rows --- */

enum err archive_pass_get(const struct store *s, struct archive_pass *out)
{
    struct key k;
    *out = (struct archive_pass){.number = 0};
    shard_key(&k, s, ARCHIVE_PASS);
    return store_optional(store_get_row(s, &k, out, sizeof(*out)));
}

enum err archive_pass_put(const struct store *s, const struct archive_pass *pass)
{
    struct key k;
    shard_key(&k, s, ARCHIVE_PASS);
    return store_put_row(s, &k, pass, sizeof(*pass));
}

enum err archive_recalled_get(const struct store *s, struct account_id a, bool *out)
{
    struct key k;
    struct slice value;
    archive_account_key(&k, s, a, ARCHIVE_RECALLED);
    const enum err e = store_get(s, &k, &value);
    *out = e != ERR_NOTFOUND;
    return store_optional(e);
}

enum err archive_recalled_put(const struct store *s, struct account_id a, bool recalled)
{
    struct key k;
    archive_account_key(&k, s, a, ARCHIVE_RECALLED);
    if (recalled) {
        return store_put(s, &k, slice_str(""));
    }
    return store_del_any(s, &k);
}
