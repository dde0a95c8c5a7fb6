/* Takes a page of ReadFetchResult apart into its messages. */
#pragma once

#include "proto/base/bytes.h"
#include "proto/mail/fetch_columns.h"

#define FETCH_ROW_KEYWORDS_MAX 1024

/* What was not asked for is 0. It points into the page. */
struct fetch_row {
    size_t index; /* in the page */
    uint32_t uid;
    uint64_t flags;
    const uint8_t *overflow; /* NULL: it has none */
    const uint8_t *overflow_more;
    int64_t internal_s;
    int64_t saved_s;
    uint32_t size;
    struct slice content; /* empty: the message is too large for a page */
};

struct fetch_rows {
    const Pb__ReadFetchResult *page;
    uint32_t columns;
    struct reader texts;
    size_t next;
    size_t overflows;
};

/* Of the texts, `columns` may have only FETCH_COL_CONTENT. ERR_PROTOCOL: the page lacks a column. */
MUST_CHECK enum err fetch_rows_begin(const Pb__ReadFetchResult *page, uint32_t columns, struct slice attach,
                                     struct fetch_rows *out);
/* To be called once for each of the page's rows. ERR_CORRUPT. */
MUST_CHECK enum err fetch_rows_next(struct fetch_rows *r, struct fetch_row *out);
/* The row's keywords, and how many they are. */
size_t fetch_row_keywords(const Pb__ReadFetchResult *page, const struct fetch_row *row,
                          char *out[FETCH_ROW_KEYWORDS_MAX]);
