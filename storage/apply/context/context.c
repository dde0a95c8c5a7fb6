#include "storage/apply/context/op_internal.h"

#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "storage/apply/context/dedupe.h"
#include "storage/apply/context/event_log.h"
#include "storage/apply/context/quota.h"
#include "storage/mailbox/spelling.h"

bool op_error_is_fatal(enum err e)
{
    return e == ERR_NOMEM || e == ERR_FULL || e == ERR_CORRUPT || e == ERR_IO;
}

const struct storage_op *storage_op_find(unsigned method)
{
    for (size_t i = 0; storage_op_table[i] != NULL; i++) {
        if ((unsigned)storage_op_table[i]->method == method) {
            return storage_op_table[i];
        }
    }
    return NULL;
}

void op_context_init(struct op_context *ox, struct kv_txn *t, const uint8_t prefix[5], const struct entry_head *h,
                     struct arena *arena)
{
    memset(ox, 0, sizeof(*ox));
    ox->store.t = t;
    memcpy(ox->store.prefix, prefix, STORE_PREFIX_BYTES);
    ox->head = *h;
    ox->arena = arena;
}

void op_context_fini(struct op_context *ox)
{
    for (size_t i = 0; i < ox->n_sets; i++) {
        uidset_fini(&ox->sets[i]);
    }
    ox->n_sets = 0;
    for (struct op_mailbox *m = ox->mailboxes; m != NULL; m = m->next) {
        summary_edit_fini(&m->summary);
    }
}

/* Below the level no leader proposes a request with an actor, and older replicas would skip that field. */
static enum err op_access(struct op_context *ox, const struct storage_op *op, const void *req)
{
    if (ox->head.level < LEVEL_SHARES) {
        return OK;
    }
    enum err e = access_check(&ox->store, &op->access, req, ox->arena, &ox->guest);
    if (e == ERR_UNAVAILABLE || e == ERR_MOVED) {
        ox->unrecorded = true;
    }
    return e;
}

enum err op_finish_again(struct op_context *ox, const struct storage_op *op, const void *req, struct buf *result)
{
    enum err e = op_access(ox, op, req);
    if (e == OK) {
        return op->finish(ox, req, result);
    }
    if (op_error_is_fatal(e)) {
        return e;
    }
    return OK;
}

enum err op_prepare(struct op_context *ox, const struct storage_op *op, const void *req, void **out_plan)
{
    *out_plan = NULL;
    TRY(op_access(ox, op, req));
    if (op->plan_bytes > 0) {
        *out_plan = arena_zalloc(ox->arena, op->plan_bytes);
        TRY_ALLOC(*out_plan);
    }
    if (op->prepare == NULL) {
        return OK;
    }
    return op->prepare(ox, req, *out_plan);
}

/* --- accounts --- */

enum err op_account_add(struct op_context *ox, uint64_t account, const struct account_row *row, struct op_account **out)
{
    struct op_account *a = arena_zalloc(ox->arena, sizeof(*a));
    TRY_ALLOC(a);
    a->id.v = account;
    a->row = *row;
    a->percent_before = quota_percent(row);
    struct op_account **end = &ox->accounts;
    while (*end != NULL) {
        end = &(*end)->next;
    }
    *end = a;
    *out = a;
    return OK;
}

enum err op_account_any(struct op_context *ox, uint64_t account, struct op_account **out)
{
    struct account_row row;
    struct account_id id = {account};
    for (struct op_account *a = ox->accounts; a != NULL; a = a->next) {
        if (a->id.v == account) {
            *out = a;
            return OK;
        }
    }
    enum err e = account_get(&ox->store, id, &row);
    if (e == ERR_NOTFOUND && account == 0) {
        memset(&row, 0, sizeof(row));
        row.version = ROW_VERSION;
        row.state = ACCOUNT_SHARD;
        e = OK;
    }
    TRY(e);
    return op_account_add(ox, account, &row, out);
}

enum err op_account(struct op_context *ox, uint64_t account, struct op_account **out)
{
    struct op_account *a;
    if (account == 0) {
        return ERR_NOTFOUND;
    }
    TRY(op_account_any(ox, account, &a));
    enum err e = account_writable(a->row.state);
    if (!ox->changed && (e == ERR_UNAVAILABLE || e == ERR_MOVED)) {
        ox->unrecorded = true;
    }
    TRY(e);
    *out = a;
    return OK;
}

enum err op_own_account(struct op_context *ox, uint64_t account, struct op_account **out)
{
    if (ox->head.account.v != 0 && ox->head.account.v != account) {
        return ERR_INVAL;
    }
    return op_account(ox, account, out);
}

uint64_t op_modseq(struct op_context *ox, struct op_account *a)
{
    ASSERT(!ox->precheck);
    if (a->modseq == 0) {
        a->row.modseq++;
        a->modseq = a->row.modseq;
    }
    a->dirty = true;
    ox->changed = true;
    return a->modseq;
}

/* --- mailboxes --- */

enum err op_mailbox_add(struct op_context *ox, struct op_account *a, uint32_t id, const struct mailbox_row *row,
                        struct op_mailbox **out)
{
    struct op_mailbox *m = arena_zalloc(ox->arena, sizeof(*m));
    TRY_ALLOC(m);
    m->account = a;
    m->id = id;
    m->row = *row;
    summary_edit_init(&m->summary, &ox->store, a->id, id);
    if (ox->last_mailbox == NULL) {
        ox->mailboxes = m;
    } else {
        ox->last_mailbox->next = m;
    }
    ox->last_mailbox = m;
    *out = m;
    return OK;
}

enum err op_mailbox(struct op_context *ox, struct op_account *a, uint64_t mailbox, struct op_mailbox **out)
{
    struct mailbox_row row;
    for (struct op_mailbox *m = ox->mailboxes; m != NULL; m = m->next) {
        if (m->account == a && m->id == mailbox) {
            *out = m;
            return OK;
        }
    }
    TRY(mailbox_get_live(&ox->store, a->id, mailbox, &row));
    return op_mailbox_add(ox, a, (uint32_t)mailbox, &row, out);
}

enum err op_name_spell(struct op_context *ox, const struct op_account *a, struct slice name, struct slice *out)
{
    if (ox->head.level < LEVEL_NAME_FORMS) {
        *out = name;
        return OK;
    }
    return spelling_find(&ox->store, a->id, name, ox->arena, out);
}

enum err op_name(struct op_context *ox, const struct op_account *a, const char *name, struct name_path *out)
{
    struct slice spelled;
    TRY(op_name_spell(ox, a, slice_str(name), &spelled));
    return name_split(spelled, out);
}

enum err op_mailbox_named(struct op_context *ox, struct op_account *a, const char *name, struct op_mailbox **out)
{
    struct name_path path;
    struct tree_entry entry;
    uint32_t parent;
    TRY(op_name(ox, a, name, &path));
    if (name_is_inbox(&path)) {
        return op_mailbox(ox, a, a->row.inbox, out);
    }
    TRY(tree_find(&ox->store, a->id, &path, &entry, &parent));
    if (entry.mailbox == 0) {
        return ERR_NOTFOUND;
    }
    return op_mailbox(ox, a, entry.mailbox, out);
}

struct mailbox_work op_work(struct op_context *ox, struct op_mailbox *m)
{
    struct mailbox_work w = {
        .store = &ox->store,
        .account = m->account->id,
        .mailbox = m->id,
        .acct = &m->account->row,
        .row = &m->row,
        .summary = &m->summary,
        .modseq = op_modseq(ox, m->account),
        .entry_ms = ox->head.entry_ms,
    };
    m->dirty = true;
    return w;
}

/* --- ids, sets, strings --- */

struct u128 op_new_id(struct op_context *ox)
{
    struct u128 id;
    uint8_t text[sizeof(ox->head.random) - 16 + 8];
    memcpy(text, ox->head.random + 16, sizeof(ox->head.random) - 16);
    for (size_t half = 0; half < 2; half++) {
        put_le64(text + sizeof(text) - 8, ox->ids++);
        put_be64(id.b + 8 * half, siphash24(ox->head.random, text, sizeof(text)));
    }
    return id;
}

struct uidset *op_set(struct op_context *ox)
{
    ASSERT(ox->n_sets < OP_SETS_MAX);
    struct uidset *s = &ox->sets[ox->n_sets++];
    uidset_init(s);
    return s;
}

enum err op_uids(struct op_context *ox, ProtobufCBinaryData in, struct uidset **out)
{
    struct uidset *s = op_set(ox);
    enum err e = uidset_decode(s, pb_slice(in), OP_UIDS_MAX);
    if (e == ERR_CORRUPT) {
        return ERR_INVAL;
    }
    TRY(e);
    *out = s; /* a run may be wide (1:*): whoever walks the set counts the messages that exist */
    return OK;
}

enum err op_pack_uids(struct op_context *ox, const struct uidset *set, ProtobufCBinaryData *out)
{
    SCOPED_BUF(b, SIZE_MAX / 2);
    TRY(uidset_encode(set, &b));
    out->data = arena_dup(ox->arena, buf_slice(&b).p, b.len);
    out->len = b.len;
    TRY_ALLOC(out->data);
    return OK;
}

enum err op_strings(struct op_context *ox, char *const *strings, size_t n, struct slice **out)
{
    struct slice *s = arena_calloc(ox->arena, n + 1, sizeof(*s));
    TRY_ALLOC(s);
    for (size_t i = 0; i < n; i++) {
        s[i] = slice_str(strings[i]);
    }
    *out = s;
    return OK;
}

/* --- guests --- */

void op_mask_flags(uint32_t rights, struct flagset *io)
{
    io->bits &= rights_flags(rights);
}

/* --- limits --- */

enum err op_uid_room(const struct op_mailbox *m, uint32_t messages)
{
    if (m->row.uidnext == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (UINT32_MAX - m->row.uidnext <= messages) {
        return ERR_LIMIT;
    }
    return OK;
}

/* --- dedupe --- */

enum err op_dedupe_owner(struct op_context *ox, struct op_account **out)
{
    enum err e = op_account_any(ox, ox->head.account.v, out);
    if (e == ERR_NOTFOUND) {
        return op_account_any(ox, 0, out);
    }
    return e;
}

enum err op_dedupe_find(struct op_context *ox, const struct op_account *owner, uint64_t dedupe_ms, struct buf *result,
                        bool *out_found)
{
    const struct entry_head *h = &ox->head;
    TRY(dedupe_find(&ox->store, owner->id, &owner->row, h->entry_ms, dedupe_ms, &h->request_id, result, out_found));
    if (*out_found || owner->id.v == 0) {
        return OK;
    }
    /* Before the account was made, account 0 kept its records. */
    if (h->entry_ms > owner->row.created_ms + dedupe_ms + 2 * DEDUPE_BUCKET_MS) {
        return OK;
    }
    struct op_account *shard;
    TRY(op_account_any(ox, 0, &shard));
    return dedupe_find(&ox->store, shard->id, &shard->row, h->entry_ms, dedupe_ms, &h->request_id, result, out_found);
}

/* --- the end --- */

/* Describes the change if the operation changes only messages, and only in one mailbox of the account. */
static struct rpc_change change_of(const struct op_context *ox, const struct op_mailbox *m)
{
    bool plain = method_has(ox->head.method, METHOD_TRAIT_MESSAGES_ONLY);
    plain = plain && m->row.created_modseq != m->account->modseq; /* A delivery can create its mailbox. */
    for (const struct op_mailbox *other = ox->mailboxes; other != NULL && plain; other = other->next) {
        plain = other == m || other->account != m->account || !other->dirty;
    }
    if (!plain) {
        return (struct rpc_change){.kind = RPC_CHANGE_UNKNOWN};
    }
    return m->change.kind == RPC_CHANGE_FLAGS ? m->change : (struct rpc_change){.kind = RPC_CHANGE_MAILBOX};
}

/* m: NULL when no mailbox has changed. */
static enum err op_announce(struct op_context *ox, const struct op_account *a, const struct op_mailbox *m)
{
    struct storage_event ev = {.shard = ox->head.shard, .account = a->id, .modseq = a->modseq};
    if (m != NULL) {
        ev.mailbox.v = m->id;
        ev.change = change_of(ox, m);
    }
    return event_log_push(ox->events, &ev);
}

static enum err flush_mailboxes(struct op_context *ox)
{
    for (struct op_mailbox *m = ox->mailboxes; m != NULL; m = m->next) {
        if (!m->dirty) {
            continue;
        }
        TRY(summary_edit_flush(&m->summary));
        TRY(mailbox_put(&ox->store, m->account->id, m->id, &m->row));
        if (m->account->modseq != 0) {
            TRY(op_announce(ox, m->account, m));
            m->account->announced = true;
        }
    }
    return OK;
}

enum err op_context_flush(struct op_context *ox)
{
    TRY(flush_mailboxes(ox));
    for (struct op_account *a = ox->accounts; a != NULL; a = a->next) {
        if (!a->dirty) {
            continue;
        }
        TRY(account_put(&ox->store, a->id, &a->row));
        if (a->modseq != 0 && !a->announced) {
            TRY(op_announce(ox, a, NULL));
        }
    }
    return OK;
}
