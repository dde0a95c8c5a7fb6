#include "deploy/admin/verbs/accounts/fetch_rows.h"

enum err fetch_rows_begin(const Pb__ReadFetchResult *page, uint32_t columns, struct slice attach,
                          struct fetch_rows *out)
{
    if (!fetch_columns_complete(page, columns)) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    *out = (struct fetch_rows){.page = page, .columns = columns, .texts = reader_make(attach)};
    return OK;
}

static uint64_t row_number(const struct fetch_rows *r, enum fetch_column_id id)
{
    const size_t width = fetch_column_width(id, r->columns);
    if (width == 0) {
        return 0;
    }
    if (width == 4) {
        return get_le32(fetch_column_value(r->page, id, r->next));
    }
    return get_le64(fetch_column_value(r->page, id, r->next));
}

static enum err row_overflow_take(struct fetch_rows *r, struct fetch_row *io_row)
{
    const Pb__ReadFetchResult *page = r->page;
    const size_t i = r->overflows++;
    if (page->overflow.len < FLAG_OVERFLOW_BYTES * r->overflows) {
        return ERR_HERE(ERR_CORRUPT);
    }
    io_row->overflow = page->overflow.data + FLAG_OVERFLOW_BYTES * i;
    if (page->overflow_more.len >= FLAG_OVERFLOW_MORE_BYTES * r->overflows) {
        io_row->overflow_more = page->overflow_more.data + FLAG_OVERFLOW_MORE_BYTES * i;
    }
    return OK;
}

enum err fetch_rows_next(struct fetch_rows *r, struct fetch_row *out)
{
    struct fetch_row row = {.index = r->next,
                            .uid = (uint32_t)row_number(r, FETCH_UID),
                            .flags = row_number(r, FETCH_FLAGS),
                            .internal_s = (int64_t)row_number(r, FETCH_INTERNAL),
                            .saved_s = (int64_t)row_number(r, FETCH_SAVED),
                            .size = (uint32_t)row_number(r, FETCH_SIZE)};
    if ((row.flags & FLAG_OVERFLOW) != 0) {
        TRY(row_overflow_take(r, &row));
    }
    row.content = reader_bytes(&r->texts, row_number(r, FETCH_LENS));
    if (r->texts.failed) {
        return ERR_HERE(ERR_CORRUPT);
    }
    r->next++;
    *out = row;
    return OK;
}

static bool row_has_keyword(const struct fetch_row *row, size_t i)
{
    if (i < FLAG_KEYWORDS_MAX) {
        return (row->flags >> (FLAG_KEYWORD_SHIFT + i) & 1) != 0;
    }
    size_t bit = i - FLAG_KEYWORDS_MAX;
    const uint8_t *bits = row->overflow;
    if (bit >= 8 * FLAG_OVERFLOW_BYTES) {
        bits = row->overflow_more;
        bit -= 8 * FLAG_OVERFLOW_BYTES;
    }
    return bits != NULL && (bits[bit / 8] >> bit % 8 & 1) != 0;
}

size_t fetch_row_keywords(const Pb__ReadFetchResult *page, const struct fetch_row *row,
                          char *out[FETCH_ROW_KEYWORDS_MAX])
{
    size_t n = 0;
    if (row->flags >> FLAG_KEYWORD_SHIFT == 0) {
        return 0;
    }
    for (size_t i = 0; i < page->n_keywords && i < FETCH_ROW_KEYWORDS_MAX; i++) {
        if (row_has_keyword(row, i)) {
            out[n++] = page->keywords[i];
        }
    }
    return n;
}
