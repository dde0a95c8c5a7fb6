#include "proto/cluster/tables.h"

#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/plant.h"

#define ROW_WIRE_BYTES 24 /* at most, besides the value */

static uint64_t row_hash(const struct tables_row *r)
{
    uint8_t bytes[20];
    put_le32(bytes, (uint32_t)r->kind);
    put_le64(bytes + 4, r->id);
    put_le64(bytes + 12, hash_stable(r->value.p, r->value.n));
    return hash_stable(bytes, sizeof(bytes));
}

static void value_free(struct tables_row *r)
{
    mem_free((void *)(uintptr_t)r->value.p); /* our copy */
    r->value = slice_make(NULL, 0);
}

static int key_compare(const struct tables_row *r, Pb__TableKind kind, uint64_t id)
{
    if (r->kind != kind) {
        return (uint32_t)r->kind < (uint32_t)kind ? -1 : 1;
    }
    return (r->id > id) - (r->id < id);
}

size_t tables_seek(const struct tables *t, Pb__TableKind kind, uint64_t id)
{
    size_t low = 0;
    size_t high = t->n;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (key_compare(&t->rows[middle], kind, id) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static bool is_at(const struct tables *t, size_t i, Pb__TableKind kind, uint64_t id)
{
    return i < t->n && key_compare(&t->rows[i], kind, id) == 0;
}

const struct tables_row *tables_find(const struct tables *t, Pb__TableKind kind, uint64_t id)
{
    const size_t i = tables_seek(t, kind, id);
    if (is_at(t, i, kind, id) && !t->rows[i].gone) {
        return &t->rows[i];
    }
    return NULL;
}

void tables_fini(struct tables *t)
{
    for (size_t i = 0; i < t->n; i++) {
        value_free(&t->rows[i]);
    }
    mem_free(t->rows);
    *t = (struct tables){.n = 0};
}

/* --- tables that are being built: they have no `seq`, and no rows that are gone --- */

static enum err row_insert(struct tables *t, size_t at, Pb__TableKind kind, uint64_t id, struct slice value)
{
    if (t->n == TABLES_ROWS_MAX || value.n > TABLES_VALUE_BYTES_MAX || kind == PB__TABLE_KIND__TABLE_NONE) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (t->n == t->cap) {
        const size_t cap = size_max(16, t->cap * 2);
        struct tables_row *rows = mem_realloc(t->rows, cap * sizeof(*rows));
        TRY_ALLOC(rows);
        t->rows = rows;
        t->cap = cap;
    }
    uint8_t *copy = mem_alloc(value.n + 1);
    TRY_ALLOC(copy);
    if (value.n > 0) {
        memcpy(copy, value.p, value.n);
    }
    memmove(&t->rows[at + 1], &t->rows[at], (t->n - at) * sizeof(t->rows[0]));
    t->rows[at] = (struct tables_row){.kind = kind, .id = id, .value = slice_make(copy, value.n)};
    t->digest += row_hash(&t->rows[at]);
    t->n++;
    return OK;
}

static void row_remove(struct tables *t, size_t at)
{
    t->digest -= row_hash(&t->rows[at]);
    value_free(&t->rows[at]);
    t->n--;
    memmove(&t->rows[at], &t->rows[at + 1], (t->n - at) * sizeof(t->rows[0]));
}

enum err tables_append(struct tables *t, Pb__TableKind kind, uint64_t id, struct slice value)
{
    if (t->n > 0 && key_compare(&t->rows[t->n - 1], kind, id) >= 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return row_insert(t, t->n, kind, id, value);
}

/* --- the next version --- */

/* What becomes of a row that the next version lacks. */
static struct tables_row row_gone(const struct tables_row *was, uint64_t version)
{
    if (was->gone) {
        return *was;
    }
    return (struct tables_row){.kind = was->kind, .id = was->id, .seq = version, .gone = true};
}

/* Moves the rows of `fresh` to out, with the old ones between them as gone. Returns how many there are. */
static size_t rows_merge(const struct tables *old, struct tables *fresh, uint64_t version, struct tables_row *out)
{
    size_t n = 0;
    size_t i = 0;
    for (size_t k = 0; k < fresh->n; k++) {
        struct tables_row row = fresh->rows[k];
        while (i < old->n && key_compare(&old->rows[i], row.kind, row.id) < 0) {
            out[n++] = row_gone(&old->rows[i++], version);
        }
        const bool known = is_at(old, i, row.kind, row.id);
        row.seq = version;
        if (known && !old->rows[i].gone && slice_eq(old->rows[i].value, row.value)) {
            row.seq = old->rows[i].seq;
        }
        out[n++] = row;
        i += known;
    }
    while (i < old->n) {
        out[n++] = row_gone(&old->rows[i++], version);
    }
    fresh->n = 0;
    return n;
}

static void gone_drop(struct tables *t)
{
    size_t n = 0;
    for (size_t i = 0; i < t->n; i++) {
        if (!t->rows[i].gone) {
            t->rows[n++] = t->rows[i];
        }
    }
    t->n = n;
    t->floor = t->version;
}

enum err tables_advance(struct tables *t, struct tables *fresh, uint64_t version)
{
    if (version <= t->version) {
        return ERR_STALE;
    }
    struct tables next = {.version = version,
                          .checked = t->checked,
                          .digest = fresh->digest,
                          .floor = t->version == 0 ? version : t->floor,
                          .cap = t->n + fresh->n + 1};
    next.rows = mem_alloc(next.cap * sizeof(next.rows[0]));
    TRY_ALLOC(next.rows);
    next.n = rows_merge(t, fresh, version, next.rows);
    if (next.n > TABLES_ROWS_MAX) {
        gone_drop(&next);
    }
    tables_fini(fresh);
    tables_fini(t);
    *t = next;
    return OK;
}

bool tables_compare(struct tables *t, uint64_t version, uint64_t digest)
{
    if (version <= t->version) {
        return false;
    }
    if (t->version != 0 && digest == t->digest) {
        t->version = version;
    } else if (version <= t->checked) {
        t->version = t->checked;
    }
    return version > t->version;
}

/* --- answering --- */

static bool is_sent(const struct tables_row *r, const Pb__TablesPage *page, uint64_t since)
{
    return page->whole ? !r->gone : r->seq > since;
}

/* Sets n_rows and more. */
static void page_measure(const struct tables *t, size_t from, uint64_t since, size_t page_bytes, Pb__TablesPage *page)
{
    size_t bytes = 0;
    for (size_t i = from; i < t->n && !page->more; i++) {
        if (is_sent(&t->rows[i], page, since)) {
            page->more = bytes >= page_bytes;
            page->n_rows += !page->more;
            bytes += ROW_WIRE_BYTES + t->rows[i].value.n;
        }
    }
}

static enum err page_fill(const struct tables *t, size_t from, uint64_t since, struct arena *arena,
                          Pb__TablesPage *page)
{
    Pb__TableRow *rows = arena_calloc(arena, page->n_rows + 1, sizeof(*rows));
    page->rows = arena_calloc(arena, page->n_rows + 1, sizeof(*page->rows));
    if (rows == NULL || page->rows == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = from, n = 0; n < page->n_rows; i++) {
        const struct tables_row *r = &t->rows[i];
        if (!is_sent(r, page, since)) {
            continue;
        }
        pb__table_row__init(&rows[n]);
        rows[n].kind = r->kind;
        rows[n].id = r->id;
        rows[n].gone = r->gone;
        rows[n].value.len = r->value.n;
        if (r->value.n > 0 && (rows[n].value.data = arena_dup(arena, r->value.p, r->value.n)) == NULL) {
            return ERR_NOMEM;
        }
        page->rows[n] = &rows[n];
        n++;
    }
    return OK;
}

enum err tables_answer(const struct tables *t, const Pb__TablesAsk *ask, size_t page_bytes, struct arena *arena,
                       Pb__MapChanges *out)
{
    out->tables_version = t->version;
    out->tables_digest = t->digest;
    if (ask == NULL) {
        return OK;
    }
    out->tables = arena_alloc(arena, sizeof(*out->tables));
    TRY_ALLOC(out->tables);
    pb__tables_page__init(out->tables);
    if (ask->since >= t->version) {
        return OK;
    }
    size_t from = tables_seek(t, ask->after_kind, ask->after_id);
    from += is_at(t, from, ask->after_kind, ask->after_id);
    out->tables->whole = ask->since < t->floor;
    page_measure(t, from, ask->since, page_bytes, out->tables);
    return page_fill(t, from, ask->since, arena, out->tables);
}

/* --- fetching --- */

void tables_fetch_fini(struct tables_fetch *f)
{
    tables_fini(&f->draft);
    *f = (struct tables_fetch){.begun = false};
}

Pb__TablesAsk tables_fetch_ask(const struct tables_fetch *f, const struct tables *have)
{
    Pb__TablesAsk ask = PB__TABLES_ASK__INIT;
    ask.since = f->begun ? f->since : have->version;
    ask.after_kind = f->after_kind;
    ask.after_id = f->after_id;
    return ask;
}

static enum err pass_begin(struct tables_fetch *f, const struct tables *have, const Pb__MapChanges *answer)
{
    const bool copy = !f->begun && !answer->tables->whole;
    f->since = tables_fetch_ask(f, have).since;
    f->begun = true;
    f->first_version = answer->tables_version;
    if (answer->tables->whole) {
        tables_fini(&f->draft);
    }
    for (size_t i = 0; copy && i < have->n; i++) {
        if (!have->rows[i].gone) {
            TRY(tables_append(&f->draft, have->rows[i].kind, have->rows[i].id, have->rows[i].value));
        }
    }
    return OK;
}

static enum err row_take(struct tables_fetch *f, const Pb__TableRow *r)
{
    const struct tables_row last = {.kind = f->after_kind, .id = f->after_id};
    if (r->kind == PB__TABLE_KIND__TABLE_NONE || key_compare(&last, r->kind, r->id) >= 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    f->after_kind = r->kind;
    f->after_id = r->id;
    const size_t at = tables_seek(&f->draft, r->kind, r->id);
    if (is_at(&f->draft, at, r->kind, r->id)) {
        row_remove(&f->draft, at);
    }
    if (r->gone) {
        return OK;
    }
    return row_insert(&f->draft, at, r->kind, r->id, slice_make(r->value.data, r->value.len));
}

/* The draft is not what the answer's digest says. If the tables changed during the pass, their changes may repair
 * it. */
static enum err pass_again(struct tables_fetch *f, const Pb__MapChanges *answer)
{
    if (f->first_version == answer->tables_version && f->since == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    f->since = f->first_version < answer->tables_version ? f->first_version : 0;
    f->after_kind = PB__TABLE_KIND__TABLE_NONE;
    f->after_id = 0;
    return OK;
}

static enum err page_take(struct tables_fetch *f, const struct tables *have, const Pb__MapChanges *answer,
                          enum tables_step *out)
{
    const Pb__TablesPage *page = answer->tables;
    if (page == NULL || (page->more && page->n_rows == 0)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (f->after_kind == PB__TABLE_KIND__TABLE_NONE) {
        TRY(pass_begin(f, have, answer));
    }
    for (size_t i = 0; i < page->n_rows; i++) {
        TRY(row_take(f, page->rows[i]));
    }
    const bool ready = !page->more && (f->draft.digest == answer->tables_digest || planted(PLANT_TABLES_UNCHECKED));
    if (!page->more && !ready) {
        TRY(pass_again(f, answer));
    }
    *out = ready ? TABLES_READY : TABLES_MORE;
    return OK;
}

enum err tables_fetch_take(struct tables_fetch *f, const struct tables *have, const Pb__MapChanges *answer,
                           enum tables_step *out)
{
    enum err e = OK;
    const bool current = answer->tables_version <= have->version;
    if (current) {
        *out = TABLES_CURRENT;
    } else {
        e = page_take(f, have, answer, out);
    }
    if (e != OK || (current && f->first_version <= have->version)) {
        tables_fetch_fini(f);
    }
    return e;
}
