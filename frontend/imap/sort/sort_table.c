#include "frontend/imap/sort/sort_table.h"

#include "frontend/imap/sort/sort_pace.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"

/* For so few items, or behind so many words of their keys, whole keys are compared. */
#define ITEMS_FEW 8
#define WORDS_MAX 4

struct sort_page {
    struct sort_page *next; /* the one that came before it */
    size_t n;
    uint8_t rows[];
};

struct item {
    uint64_t word; /* of the row's key */
    const uint8_t *row;
};

static bool row_is_whole(struct slice rest, bool links)
{
    if (rest.n < SORT_ROW_HEAD_BYTES || sort_row_bytes(rest.p) > rest.n) {
        return false;
    }
    size_t key_bytes = sort_row_key(rest.p).n;
    if (!links) {
        return key_bytes > SORT_UID_BYTES;
    }
    return key_bytes == SORT_NUMBER_BYTES + SORT_UID_BYTES && sort_row_links(rest.p).n >= SORT_LINKS_REFERENCES;
}

enum err sort_batch_add(struct sort_batch *b, struct slice rows, const struct uidset *asked)
{
    size_t n = 0;
    uint32_t last_uid = b->last_uid;
    if (rows.n == 0) {
        return OK;
    }
    for (struct slice rest = rows; rest.n > 0; rest = slice_sub(rest, sort_row_bytes(rest.p), rest.n)) {
        if (!row_is_whole(rest, b->links) || sort_row_uid(rest.p) <= last_uid ||
            !uidset_has(asked, sort_row_uid(rest.p))) {
            return ERR_HERE(ERR_CORRUPT);
        }
        last_uid = sort_row_uid(rest.p);
        n++;
    }
    struct sort_page *page = mem_alloc(sizeof(*page) + rows.n);
    TRY_ALLOC(page);
    page->next = b->pages;
    page->n = n;
    memcpy(page->rows, rows.p, rows.n);
    b->pages = page;
    b->bytes += rows.n;
    b->n += n;
    b->last_uid = last_uid;
    return OK;
}

void sort_batch_fini(struct sort_batch *b)
{
    while (b->pages != NULL) {
        struct sort_page *page = b->pages;
        b->pages = page->next;
        mem_free(page);
    }
}

static bool row_before(const uint8_t *a, const uint8_t *b)
{
    struct slice x = sort_row_key(a);
    struct slice y = sort_row_key(b);
    return memcmp(x.p, y.p, size_min(x.n, y.n)) < 0;
}

/* Eight bytes of the key, filled up with zeros. */
static uint64_t key_word(const uint8_t *row, size_t depth)
{
    struct slice rest = slice_sub(sort_row_key(row), depth * sizeof(uint64_t), SIZE_MAX);
    uint8_t padded[sizeof(uint64_t)] = {0};
    if (rest.n < sizeof(padded)) {
        rest.p = memcpy(padded, rest.p, rest.n);
    }
    return get_be64(rest.p);
}

/* In the order of the UIDs, which is often close to that of the keys. */
static void items_fill(const struct sort_batch *b, struct item *items)
{
    size_t first = b->n;
    for (const struct sort_page *page = b->pages; page != NULL; page = page->next) {
        const uint8_t *row = page->rows;
        first -= page->n;
        for (size_t i = 0; i < page->n; i++, row += sort_row_bytes(row)) {
            items[first + i].row = row;
        }
        fiber_yield();
    }
}

struct sorter {
    struct item *spare; /* as many as there are items */
    bool by_rows;       /* whole keys are compared, and not only words */
    unsigned steps;
};

static bool item_before(const struct sorter *s, const struct item *a, const struct item *b)
{
    return s->by_rows ? row_before(a->row, b->row) : a->word < b->word;
}

/* How many of n items, which are in order, stay in front of `other`. */
static size_t items_in_front(const struct sorter *s, const struct item *items, size_t n, const struct item *other)
{
    size_t low = 0;
    while (low < n) {
        size_t middle = low + (n - low) / 2;
        if (item_before(s, other, &items[middle])) {
            n = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

/* Merges items[0, middle) and items[middle, n), which are each in order. */
static void items_merge(struct sorter *s, struct item *items, size_t middle, size_t n)
{
    const struct item *left = memcpy(s->spare, items, middle * sizeof(*items));
    const struct item *right = items + middle;
    for (struct item *to = items; left < s->spare + middle; to++) {
        bool from_right = right < items + n && item_before(s, right, left);
        *to = *(from_right ? right : left);
        right += from_right;
        left += !from_right;
        sort_pace(&s->steps);
    }
}

static void items_reverse(struct sorter *s, struct item *items, size_t n)
{
    for (size_t i = 0; i < n / 2; i++) {
        struct item first = items[i];
        items[i] = items[n - 1 - i];
        items[n - 1 - i] = first;
        sort_pace(&s->steps);
    }
}

/* A merge sort, since qsort can neither yield nor promise n log n. It is linear for items that are nearly in order or
 * in reverse order, as dates are. */
static void items_merge_all(struct sorter *s, struct item *items, size_t n)
{
    if (n > ITEMS_FEW && item_before(s, &items[n - 1 - n / 4], &items[n / 4])) {
        items_reverse(s, items, n);
    }
    for (size_t width = 1; width < n; width *= 2) {
        for (size_t at = 0; at + width < n; at += 2 * width) {
            const struct item *right = &items[at + width];
            if (item_before(s, right, right - 1)) {
                size_t stay = items_in_front(s, items + at, width - 1, right);
                items_merge(s, items + at + stay, width - stay, size_min(2 * width, n - at) - stay);
            }
            sort_pace(&s->steps);
        }
    }
}

/* The keys agree in their first `depth` words. Sorting by the next word needs one look at each row, and not one for
 * each comparison. Runs with the same word are then sorted by what follows. */
static void items_sort(struct sorter *s, struct item *items, size_t n, size_t depth)
{
    s->by_rows = depth == WORDS_MAX || n <= ITEMS_FEW;
    if (s->by_rows) {
        items_merge_all(s, items, n);
        return;
    }
    for (size_t i = 0; i < n; i++) {
        items[i].word = key_word(items[i].row, depth);
        sort_pace(&s->steps);
    }
    items_merge_all(s, items, n);
    for (size_t first = 0, end = 1; first < n; first = end++) {
        for (; end < n && items[end].word == items[first].word; end++) {
            sort_pace(&s->steps);
        }
        items_sort(s, items + first, end - first, depth + 1);
        sort_pace(&s->steps);
    }
}

static void table_append(struct sort_table *t, const uint8_t *row)
{
    memcpy(t->rows + t->bytes, row, sort_row_bytes(row));
    t->bytes += sort_row_bytes(row);
}

static void table_fill(struct sort_table *t, const struct sort_table *old, const struct item *items, size_t n)
{
    struct sort_walk w = {.table = old, .wanted = &t->uids};
    const uint8_t *kept = sort_walk_next(&w);
    for (size_t i = 0; i < n; i++) {
        for (; kept != NULL && row_before(kept, items[i].row); kept = sort_walk_next(&w)) {
            table_append(t, kept);
        }
        table_append(t, items[i].row);
        sort_pace(&w.steps);
    }
    for (; kept != NULL; kept = sort_walk_next(&w)) {
        table_append(t, kept);
    }
}

size_t sort_merge_bytes(const struct sort_table *old, size_t n, size_t batch_bytes)
{
    return old->bytes + 2 * batch_bytes + 2 * n * sizeof(struct item);
}

enum err sort_table_merge(const struct sort_table *old, const struct sort_batch *b, struct sort_table *io_table)
{
    io_table->rows = mem_alloc(old->bytes + b->bytes);
    TRY_ALLOC(io_table->rows);
    struct item *items = mem_alloc(2 * b->n * sizeof(*items));
    TRY_ALLOC(items);
    items_fill(b, items);
    items_sort(&(struct sorter){.spare = items + b->n}, items, b->n, 0);
    table_fill(io_table, old, items, b->n);
    mem_free(items);
    /* The rows of expunged messages have left room, which the table's size does not count. */
    uint8_t *shorter = mem_realloc(io_table->rows, io_table->bytes);
    TRY_ALLOC(shorter);
    io_table->rows = shorter;
    return OK;
}

void sort_table_fini(struct sort_table *t)
{
    uidset_fini(&t->uids);
    mem_free(t->rows);
}

const uint8_t *sort_walk_next(struct sort_walk *w)
{
    while (w->at < w->table->bytes) {
        const uint8_t *row = w->table->rows + w->at;
        w->at += sort_row_bytes(row);
        sort_pace(&w->steps);
        if (uidset_has(w->wanted, sort_row_uid(row))) {
            return row;
        }
    }
    return NULL;
}
