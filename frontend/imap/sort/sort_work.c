#include "frontend/imap/sort/sort_work.h"

#include "frontend/net/fiber.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/schema/sort.pb-c.h"

#define REQUEST_UIDS_MAX 16384
/* Of a usual text, or of the links of a usual message. */
#define TEXT_BYTES_LIKELY 64

METRIC_COUNTER(metric_keys, "pillarbox_imap_sort_keys_total",
               "Number of messages whose keys for SORT and THREAD had to be read from storage.");

void sort_work_metrics_register(void)
{
    metric_register(&metric_keys);
}

bool sort_parse_search(struct imap_cursor *c, struct imap_command *cmd, struct imap_search *out)
{
    bool ok = imap_parse_search_charset(c, out) && imap_parse_search_keys(c, out, &out->key) && imap_parse_end(c);
    cmd->condstore = out->has_modseq;
    cmd->saves = out->returns.save;
    return ok;
}

enum err sort_work_reserve(struct sort_work *w, size_t bytes)
{
    bytes = size_max(w->entry_bytes + bytes, w->grant.bytes);
    enum err e = imap_budget_try(w->s->cfg, w->s->account.id, bytes, &w->grant);
    if (e != OK) {
        w->refused_bytes = bytes;
    }
    return e;
}

static void entry_drop(struct sort_work *w)
{
    sort_entry_unref(w->entry);
    w->entry = NULL;
    w->entry_bytes = 0;
}

void sort_work_fini(struct sort_work *w)
{
    uidset_fini(&w->found);
    entry_drop(w);
    buf_fini(&w->answer);
    imap_budget_give(&w->grant);
}

/* A command that finds no room should find that out before it reads keys. */
static enum err reserve_likely(struct sort_work *w, const struct sort_table *old, struct slice criteria, size_t n)
{
    size_t row_bytes = SORT_ROW_HEAD_BYTES + SORT_UID_BYTES;
    for (size_t i = 0; i < criteria.n; i++) {
        row_bytes += sort_key_of(criteria.p[i]) > SORT_KEY_DATE ? TEXT_BYTES_LIKELY : SORT_NUMBER_BYTES;
    }
    /* A guess must not take all that the account may have. */
    size_t bytes_max = imap_budget_grant_bytes_max(w->s->cfg) / 2;
    return sort_work_reserve(w, size_min(sort_merge_bytes(old, n, n * row_bytes), bytes_max));
}

/* Reads a page, and moves req->from_uid to the next one. */
static enum err read_keys_page(struct sort_work *w, const struct sort_table *old, const struct uidset *asked,
                               Pb__ReadSortKeys *req, struct sort_batch *batch)
{
    const Pb__ReadSortKeysResult *result = NULL;
    SCOPED_REPLY(reply);
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    TRY(imap_call(w->s, imap_selected_account(w->s), rpc_sort_keys(req, &result), &arena, &reply));
    TRY(w->s->out.err);
    uint32_t next_uid = result->next_uid;
    if (next_uid != 0 && next_uid <= req->from_uid) {
        return ERR_HERE(ERR_CORRUPT); /* it would never end */
    }
    req->from_uid = next_uid;
    TRY(sort_batch_add(batch, reply.attach, asked));
    return sort_work_reserve(w, sort_merge_bytes(old, batch->n, batch->bytes));
}

static enum err read_keys_of(struct sort_work *w, const struct sort_table *old, struct slice criteria,
                             const struct uidset *asked, struct sort_batch *batch)
{
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    uint8_t bytes[SORT_CRITERIA_MAX];
    Pb__ReadSortKeys req = PB__READ_SORT_KEYS__INIT;
    req.account = imap_selected_account(w->s)->id.v;
    req.mailbox = w->s->view->mailbox.v;
    req.criteria = (ProtobufCBinaryData){.len = criteria.n, .data = memcpy(bytes, criteria.p, criteria.n)};
    TRY(imap_put_uids(asked, &arena, &req.uids));
    do {
        TRY(read_keys_page(w, old, asked, &req, batch));
    } while (req.from_uid != 0);
    return OK;
}

/* Fills io_table with the rows of `old` and those of `missing`. */
static enum err read_and_merge(struct sort_work *w, const struct sort_table *old, struct slice criteria,
                               const struct uidset *missing, struct sort_table *io_table)
{
    SCOPED_UIDSET(asked);
    SCOPED(sort_batch_fini) struct sort_batch batch = {.links = criteria.p[0] == SORT_KEY_THREAD};
    struct imap_chunks chunks = {.set = missing};
    bool more;
    TRY(reserve_likely(w, old, criteria, uidset_count(missing)));
    TRY(imap_chunk_next(&chunks, REQUEST_UIDS_MAX, &asked, &more));
    while (more) {
        TRY(read_keys_of(w, old, criteria, &asked, &batch));
        TRY(imap_chunk_next(&chunks, REQUEST_UIDS_MAX, &asked, &more));
    }
    metric_add(&metric_keys, (int64_t)batch.n);
    w->s->dirty = w->s->dirty || batch.n < uidset_count(missing); /* as in imap_search_uids */
    return sort_table_merge(old, &batch, io_table);
}

/* A new table leaves out what the view knows to be expunged. UIDs behind its last one may be newer than the view. */
static enum err uids_to_keep(const struct sort_work *w, const struct sort_table *old, struct uidset *out)
{
    SCOPED_UIDSET(living);
    TRY(uidset_copy(&living, &w->s->view->uids));
    TRY(uidset_add_range(&living, uidset_max(&living), UINT32_MAX));
    TRY(uidset_intersect(out, &old->uids, &living));
    return uidset_union(out, &w->found);
}

static void entry_release(struct sort_entry **e)
{
    sort_entry_unref(*e);
}

/* Puts an entry that also has the missing rows in the place of w->entry. */
static enum err entry_extend(struct sort_work *w, struct slice criteria, const struct uidset *missing)
{
    SCOPED(entry_release) struct sort_entry *old = w->entry;
    w->entry = sort_entry_new(&old->key);
    TRY_ALLOC(w->entry);
    fiber_yield();
    TRY(uids_to_keep(w, &old->table, &w->entry->table.uids));
    return read_and_merge(w, &old->table, criteria, missing, &w->entry->table);
}

static enum err entry_find_or_new(struct sort_work *w, struct slice criteria)
{
    const struct imap_view *v = w->s->view;
    struct sort_cache_key key = {
        .account = imap_selected_account(w->s)->id.v, .mailbox = v->mailbox.v, .uidvalidity = v->uidvalidity};
    memcpy(key.criteria, criteria.p, criteria.n);
    w->entry = sort_cache_get(&key);
    if (w->entry == NULL) {
        w->entry = sort_entry_new(&key);
    }
    return w->entry == NULL ? ERR_NOMEM : OK;
}

/* Sets w->entry to a table with the rows of all that were found. */
static enum err entry_get(struct sort_work *w, struct slice criteria)
{
    SCOPED_UIDSET(missing);
    TRY(entry_find_or_new(w, criteria));
    TRY(uidset_copy(&missing, &w->found));
    TRY(uidset_subtract(&missing, &w->entry->table.uids));
    if (missing.n == 0) {
        return OK;
    }
    TRY(entry_extend(w, criteria, &missing));
    if (!sort_cache_put(w->entry, imap_budget_cache_bytes(w->s->cfg))) {
        w->entry_bytes = sort_entry_bytes(w->entry);
    }
    return OK;
}

static struct sort_cache_key answer_key(const struct sort_work *w, uint8_t form)
{
    struct sort_cache_key key = w->entry->key;
    key.criteria[1] = form;
    return key;
}

void sort_work_keep_answer(const struct sort_work *w, uint8_t form)
{
    struct sort_cache_key key = answer_key(w, form);
    SCOPED(entry_release) struct sort_entry *e = sort_entry_new(&key);
    if (e == NULL || uidset_copy(&e->table.uids, &w->found) != OK) {
        return;
    }
    e->table.rows = mem_dup(buf_slice(&w->answer).p, w->answer.len);
    e->table.bytes = w->answer.len;
    if (e->table.rows != NULL) {
        (void)sort_cache_put(e, imap_budget_cache_bytes(w->s->cfg));
    }
}

static bool uids_equal(const struct uidset *a, const struct uidset *b)
{
    return a->n == b->n && (a->n == 0 || memcmp(a->runs, b->runs, a->n * sizeof(*a->runs)) == 0);
}

enum err sort_work_find_answer(struct sort_work *w, uint8_t form)
{
    struct sort_cache_key key = answer_key(w, form);
    SCOPED(entry_release) struct sort_entry *e = sort_cache_get(&key);
    if (e == NULL || !uids_equal(&e->table.uids, &w->found)) {
        return ERR_NOTFOUND;
    }
    TRY(sort_work_reserve(w, e->table.bytes));
    return buf_append(&w->answer, e->table.rows, e->table.bytes);
}

/* Commands that waited for memory while they held some would wait for each other. So a command that finds no room gives
 * back all that it has, waits for at least twice as much, and begins again. By then the cache may have its keys. */
static enum err answer_within_budget(struct sort_work *w, const struct imap_command *cmd, struct slice criteria,
                                     sort_answer_fn make_answer)
{
    const struct imap_server_config *cfg = w->s->cfg;
    for (;;) {
        w->refused_bytes = 0;
        enum err e = entry_get(w, criteria);
        if (e == OK) {
            e = make_answer(w, cmd);
        }
        entry_drop(w);
        if (w->refused_bytes == 0) {
            return e;
        }
        size_t bytes = size_max(w->refused_bytes, size_min(2 * w->grant.bytes, imap_budget_grant_bytes_max(cfg)));
        imap_budget_give(&w->grant);
        TRY(imap_budget_take(cfg, w->s->account.id, bytes, &w->grant));
    }
}

enum err sort_work_run(struct sort_work *w, struct imap_command *cmd, struct imap_search *search, struct slice criteria,
                       sort_answer_fn make_answer)
{
    if (!backend_has(w->s->cfg->backend, FEATURE_SORT)) {
        return ERR_UNSUPPORTED;
    }
    /* This asks storage for changes, so a guest who has lost the right to read gets nothing from the cache. */
    TRY(imap_search_begin(w->s, cmd, search));
    if (w->s->ended) {
        return OK;
    }
    TRY(imap_search_find(w->s, search, &w->found, &w->modseq));
    buf_init(&w->answer, SIZE_MAX / 4);
    TRY(answer_within_budget(w, cmd, criteria, make_answer));
    return imap_budget_try(w->s->cfg, w->s->account.id, w->answer.len, &w->grant); /* less than it holds */
}
