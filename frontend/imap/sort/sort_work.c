#include "frontend/imap/sort/sort_work.h"

#include "frontend/imap/imap_metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/schema/sort.pb-c.h"

#define REQUEST_UIDS_MAX 16384
/* Of a usual text, or of the links of a usual message. */
#define TEXT_BYTES_LIKELY 64

bool sort_parse_search(struct imap_cursor *c, struct imap_command *cmd, struct imap_search *out)
{
    bool ok = imap_parse_search_charset(c, out) && imap_parse_search_keys(c, out, &out->key) && imap_parse_end(c);
    cmd->condstore = out->has_modseq;
    cmd->saves = out->returns.save;
    return ok;
}

enum err sort_work_reserve(struct sort_work *w, size_t bytes)
{
    return imap_budget_take(w->s->cfg, w->s->account.id, w->entry_bytes + bytes, &w->grant);
}

enum err sort_work_shrink(struct sort_work *w, size_t bytes)
{
    sort_entry_unref(w->entry);
    w->entry = NULL;
    w->entry_bytes = 0;
    return sort_work_reserve(w, bytes);
}

void sort_work_fini(struct sort_work *w)
{
    uidset_fini(&w->found);
    sort_entry_unref(w->entry);
    imap_budget_give(&w->grant);
}

/* The grant is taken whole at the start, so that commands seldom wait for more while they hold some. */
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
    SCOPED_REPLY(reply);
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    TRY(imap_call(w->s, imap_selected_account(w->s), METHOD_SORT_KEYS, &req->base, &arena, &reply));
    TRY(w->s->out.err);
    uint32_t next_uid = ((const Pb__ReadSortKeysResult *)reply.message)->next_uid;
    if (next_uid != 0 && next_uid <= req->from_uid) {
        return ERR_CORRUPT; /* it would never end */
    }
    req->from_uid = next_uid;
    TRY(sort_batch_add(batch, reply.attach, asked));
    return sort_work_reserve(w, size_max(w->grant.bytes, sort_merge_bytes(old, batch->n, batch->bytes)));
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
    imap_metrics_sort_keys(batch.n);
    TRY(sort_work_reserve(w, sort_merge_bytes(old, batch.n, batch.bytes)));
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
    if (w->entry == NULL) {
        return ERR_NOMEM;
    }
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

enum err sort_work_begin(struct sort_work *w, struct imap_command *cmd, struct imap_search *search,
                         struct slice criteria)
{
    SCOPED_UIDSET(missing);
    if (!backend_has(w->s->cfg->backend, FEATURE_SORT)) {
        return ERR_UNSUPPORTED;
    }
    /* This asks storage for changes, so a guest who has lost the right to read gets nothing from the cache. */
    TRY(imap_search_begin(w->s, cmd, search));
    if (w->s->ended) {
        return OK;
    }
    TRY(imap_search_find(w->s, search, &w->found, &w->modseq));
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
    return sort_work_reserve(w, 0);
}
