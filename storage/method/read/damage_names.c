/* ReadDamageNames: what damaged bodies and rows belong to. The key of a row says whose it is. No row leads from a body
 * or an email to its messages, so for these the shard is walked, and damaged rows are stepped over. ERR_INVAL,
 * ERR_LIMIT. */
#include "proto/base/scope.h"
#include "proto/schema/damage.pb-c.h"
#include "replication/volume_health.h"
#include "storage/apply/delivery/handoff.h"
#include "storage/mailbox/content.h"
#include "storage/mailbox/email.h"
#include "storage/mailbox/kept.h"
#include "storage/mailbox/secret.h"
#include "storage/mailbox/tree.h"
#include "storage/method/read.h"
#include "storage/queue/queued.h"

#define PAGE_ROWS 4096
#define PAGE_BYTES (64 * 1024) /* a page with this much is closed */
#define ROW_NAMES_MAX 32       /* for the damaged pieces of one message; so many fit into the rest of a reply */
#define ACCOUNT_HEAD_BYTES 10  /* of a key: table, account, table */
#define KEPT_KEY_BYTES 18      /* behind that: time, mailbox, UID, piece */

/* A position is one of these, then the number of the next damage (4 bytes) or the key at which the walk goes on. */
enum stage { STAGE_KEYS = 'k', STAGE_WALK = 'w' };

struct naming {
    struct store store;
    struct arena *arena;
    const Pb__ReadDamageNames *req;
    struct buf *meta;
    struct key next; /* the position of the next page */
};

/* A key of the state, without the prefix. */
struct row_key {
    uint8_t shard_table;
    uint8_t table; /* of an account; else 0 */
    struct account_id account;
    struct slice rest; /* behind the account's table */
};

static struct row_key row_key_of(struct slice key)
{
    struct row_key k = {.shard_table = key.n > 0 ? key.p[0] : 0};
    if (k.shard_table == SHARD_ACCOUNTS && key.n >= ACCOUNT_HEAD_BYTES) {
        k.account.v = get_be64(key.p + 1);
        k.table = key.p[9];
        k.rest = slice_sub(key, ACCOUNT_HEAD_BYTES, key.n);
    }
    return k;
}

/* The key of a damaged row of the state. Empty for any other damage. */
static struct slice state_key_of(const Pb__Damage *d)
{
    if (d->is_body || d->key.len == 0 || d->key.data[0] != 'S') {
        return slice_str("");
    }
    return slice_sub(pb_slice(d->key), 1, d->key.len);
}

/* A row that is missing or damaged leaves a gap in a name. */
static enum err unless_unreadable(enum err e)
{
    if (e == ERR_CORRUPT) {
        return OK;
    }
    return store_optional(e);
}

/* --- names --- */

static enum err text_set(struct naming *n, struct slice text, char **out)
{
    char *copy = arena_slice_str(n->arena, text);
    TRY_ALLOC(copy);
    *out = copy;
    return OK;
}

static enum err address_set(struct naming *n, Pb__DamageName *name)
{
    struct secret secret;
    TRY(secret_get(&n->store, (struct account_id){name->account}, &secret));
    return text_set(n, secret.name, &name->name);
}

/* For a mailbox whose own row cannot be read. */
static enum err folder_search(struct naming *n, uint32_t mailbox, Pb__DamageName *name)
{
    SCOPED(tree_scan_close) struct tree_scan w = {.depth = 0};
    struct tree_item item;
    tree_scan_open(&w, &n->store, (struct account_id){name->account}, 0);
    do {
        TRY(tree_scan_next(&w, &item));
    } while (item.entry.mailbox != mailbox);
    return text_set(n, item.path, &name->folder);
}

static enum err folder_set(struct naming *n, uint32_t mailbox, Pb__DamageName *name)
{
    const struct account_id a = {name->account};
    struct mailbox_row row;
    SCOPED_BUF(path, NAME_BYTES_MAX + 1);
    const enum err e = mailbox_get_live(&n->store, a, mailbox, &row);
    if (e == ERR_CORRUPT) {
        return folder_search(n, mailbox, name);
    }
    TRY(e);
    TRY(tree_path(&n->store, a, row.node, &path));
    return text_set(n, buf_slice(&path), &name->folder);
}

static enum err queue_id_set(struct naming *n, uint64_t email, Pb__DamageName *name)
{
    struct queued_row row;
    Pb__QueueMessage *message;
    TRY(queued_get(&n->store, (struct account_id){name->account}, email, n->arena, &row, &message));
    name->what = message->id;
    return OK;
}

static bool table_goes_by_mailbox(uint8_t table)
{
    return table == ACCOUNT_MAILBOXES || table == ACCOUNT_KEYWORDS || table == ACCOUNT_KEYWORD_USES ||
           table == ACCOUNT_CHANGES || table == ACCOUNT_SUMMARIES || table == ACCOUNT_EXPUNGED;
}

static enum err account_row_describe(struct naming *n, const struct row_key *k, Pb__DamageName *name)
{
    if ((k->table == ACCOUNT_MESSAGES || k->table == ACCOUNT_OVERFLOW) && k->rest.n == 8) {
        name->kind = PB__DAMAGE_NAME__KIND__MESSAGE;
        name->uid = get_be32(k->rest.p + 4);
        return folder_set(n, get_be32(k->rest.p), name);
    }
    if (k->table == ACCOUNT_KEPT && k->rest.n == KEPT_KEY_BYTES) {
        name->kind = PB__DAMAGE_NAME__KIND__KEPT;
        name->uid = get_be32(k->rest.p + 12);
        return folder_set(n, get_be32(k->rest.p + 8), name);
    }
    if ((k->table == ACCOUNT_QUEUED || k->table == ACCOUNT_PARCELS) && k->rest.n >= 8) {
        name->kind = PB__DAMAGE_NAME__KIND__QUEUED;
        return queue_id_set(n, get_be64(k->rest.p), name);
    }
    if (table_goes_by_mailbox(k->table) && k->rest.n >= 4) {
        name->kind = PB__DAMAGE_NAME__KIND__FOLDER;
        return folder_set(n, get_be32(k->rest.p), name);
    }
    name->kind = PB__DAMAGE_NAME__KIND__ACCOUNT;
    return OK;
}

static enum err row_describe(struct naming *n, const struct row_key *k, Pb__DamageName *name)
{
    if (k->table != 0) {
        name->account = k->account.v;
        TRY(unless_unreadable(address_set(n, name)));
        return unless_unreadable(account_row_describe(n, k, name));
    }
    if (k->shard_table == SHARD_HANDOFFS || k->shard_table == SHARD_PENDING) {
        name->kind = PB__DAMAGE_NAME__KIND__HANDOFF;
        return OK;
    }
    name->kind = PB__DAMAGE_NAME__KIND__OTHER;
    return text_set(n, slice_str(k->shard_table == SHARD_DIRECTORY ? "a row of the directory" : "a row of the shard"),
                    &name->what);
}

/* Protobuf joins the lists of messages that are packed one after the other. */
static enum err name_add(struct naming *n, size_t damage, const struct row_key *k)
{
    Pb__ReadDamageNamesResult part = PB__READ_DAMAGE_NAMES_RESULT__INIT;
    Pb__DamageName name = PB__DAMAGE_NAME__INIT;
    Pb__DamageName *names[] = {&name};
    name.damage = (uint32_t)damage;
    TRY(row_describe(n, k, &name));
    part.n_names = 1;
    part.names = names;
    return pb_pack(&part.base, n->meta);
}

/* --- rows, by their keys --- */

/* False: the damage is neither a body nor the row of a piece of one. */
static bool body_of(const Pb__Damage *d, uint64_t *out_index, uint16_t *out_ordinal)
{
    const bool is_piece_row = !d->is_body && d->key.len > 8 && d->key.data[0] == 'P';
    *out_index = is_piece_row ? get_be64(d->key.data + 1) : d->index;
    *out_ordinal = is_piece_row ? 0 : (uint16_t)d->ordinal;
    return d->is_body || is_piece_row;
}

static bool needs_walk(const Pb__Damage *d)
{
    uint64_t index;
    uint16_t ordinal;
    return body_of(d, &index, &ordinal) || row_key_of(state_key_of(d)).table == ACCOUNT_EMAILS;
}

static enum err keys_name(struct naming *n, uint32_t from)
{
    bool walks = false;
    for (size_t i = 0; i < n->req->n_damage; i++) {
        const Pb__Damage *d = n->req->damage[i];
        const struct row_key k = row_key_of(state_key_of(d));
        walks = walks || needs_walk(d);
        if (i < from || needs_walk(d)) {
            continue;
        }
        if (n->meta->len >= PAGE_BYTES) {
            key_u8(&n->next, STAGE_KEYS);
            key_u32(&n->next, (uint32_t)i);
            return OK;
        }
        TRY(name_add(n, i, &k));
    }
    if (walks) {
        key_u8(&n->next, STAGE_WALK);
    }
    return OK;
}

/* --- bodies and emails, by a walk --- */

/* What a row refers to. */
struct target {
    uint64_t email; /* 0: none */
    bool has_body;
    struct body_ref body;
};

static uint64_t email_of(const struct row_key *k, struct slice value)
{
    if (k->table == ACCOUNT_MESSAGES && value.n == sizeof(struct message_row)) {
        return get_le64(value.p + offsetof(struct message_row, email));
    }
    if (k->table == ACCOUNT_KEPT && k->rest.n == KEPT_KEY_BYTES && get_be16(k->rest.p + 16) == 0 &&
        value.n >= sizeof(struct kept_row)) {
        return get_le64(value.p + offsetof(struct kept_row, email));
    }
    if (k->table == ACCOUNT_QUEUED && k->rest.n == QUEUED_KEY_BYTES && get_be16(k->rest.p + 8) == 0) {
        return get_be64(k->rest.p);
    }
    return 0;
}

static enum err target_matches(struct naming *n, const struct row_key *k, const struct target *t, const Pb__Damage *d,
                               bool *out)
{
    const struct row_key damaged = row_key_of(state_key_of(d));
    uint64_t index;
    uint16_t ordinal;
    *out = damaged.table == ACCOUNT_EMAILS && damaged.account.v == k->account.v && damaged.rest.n >= 8 &&
           get_be64(damaged.rest.p) == t->email;
    if (!t->has_body || !body_of(d, &index, &ordinal)) {
        return OK;
    }
    return unless_unreadable(content_body_has(&n->store, t->body, index, ordinal, out));
}

static enum err email_body_find(struct naming *n, struct account_id a, struct target *io)
{
    struct email_row email;
    TRY(email_get(&n->store, a, io->email, &email));
    io->has_body = true;
    io->body = email_body(&email);
    return OK;
}

static enum err row_visit(struct naming *n, struct slice key, struct slice value)
{
    const struct row_key k = row_key_of(key);
    struct target t = {.email = email_of(&k, value)};
    t.has_body = handoff_row_body(key, value, &t.body);
    if (t.email != 0) {
        TRY(unless_unreadable(email_body_find(n, k.account, &t)));
    } else if (!t.has_body) {
        return OK;
    }
    for (size_t i = 0, found = 0; i < n->req->n_damage && found < ROW_NAMES_MAX; i++) {
        bool matches;
        TRY(target_matches(n, &k, &t, n->req->damage[i], &matches));
        if (matches) {
            TRY(name_add(n, i, &k));
            found++;
        }
    }
    return OK;
}

/* A page ends before a sound row, since a seek may not find a damaged key again. */
static enum err rows_walk(struct naming *n, struct slice from)
{
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    struct key at = {.n = 0};
    struct slice key;
    struct slice value;
    key_bytes(&at, n->store.prefix, STORE_PREFIX_BYTES);
    TRY(scan_open(&sc, &n->store, &at));
    key_bytes(&at, from.p, from.n);
    enum err e = scan_seek(&sc, &at, &key, &value);
    sc.positioned = true;
    for (size_t rows = 0; e == OK || (e == ERR_CORRUPT && rows < 2 * PAGE_ROWS); rows++) {
        if (e == OK && (rows >= PAGE_ROWS || n->meta->len >= PAGE_BYTES)) {
            key_u8(&n->next, STAGE_WALK);
            key_bytes(&n->next, key.p, key.n);
            return OK;
        }
        if (e == OK) {
            TRY(row_visit(n, key, value));
        }
        e = scan_next(&sc, &key, &value);
    }
    return store_optional(e);
}

static enum err page_make(struct naming *n, struct slice position)
{
    if (position.n == 0) {
        return keys_name(n, 0);
    }
    if (position.p[0] == STAGE_KEYS && position.n == 5) {
        return keys_name(n, get_be32(position.p + 1));
    }
    if (position.p[0] != STAGE_WALK || position.n - 1 > KV_KEY_BYTES_MAX - STORE_PREFIX_BYTES) {
        return ERR_INVAL;
    }
    return rows_walk(n, slice_sub(position, 1, position.n));
}

static enum err damage_names_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                 struct buf *attach)
{
    const Pb__ReadDamageNames *req = (const Pb__ReadDamageNames *)(const void *)request;
    struct naming n = {.store = method_store(rc), .arena = rc->arena, .req = req, .meta = meta};
    Pb__ReadDamageNamesResult end = PB__READ_DAMAGE_NAMES_RESULT__INIT;
    (void)attach;
    if (req->n_damage > VOLUME_DAMAGE_MAX) {
        return ERR_LIMIT;
    }
    TRY(page_make(&n, pb_slice(req->position)));
    end.next_position = pb_bytes(key_slice(&n.next));
    return pb_pack(&end.base, meta);
}

STORAGE_METHOD(damage_names) = {
    .method = METHOD_DAMAGE_NAMES,
    .run = damage_names_run,
};
