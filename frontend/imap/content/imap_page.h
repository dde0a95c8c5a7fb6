/* A page of ReadFetch, checked: every column has as many values as there are rows. */
#pragma once

#include "frontend/imap/content/imap_fetch_item.h"
#include "frontend/imap/session/imap_flag.h"

struct imap_page {
    const Pb__ReadFetchResult *r;
    uint32_t columns;
    struct {
        const uint8_t *values;
        size_t width;         /* bytes of one row */
        unsigned id;          /* enum fetch_column_id */
    } fixed[FETCH_N_COLUMNS]; /* those that were asked for */
    unsigned n_fixed;
    struct imap_overflow overflow;
    struct slice attach; /* the texts of all rows, one after another */
    size_t text_at;      /* bytes of it that the rows so far have taken */
};
MUST_CHECK enum err imap_page_init(struct imap_page *p, const Pb__ReadFetchResult *r, struct slice attach,
                                   uint32_t columns);
/* Row i; rows must be asked for in order from 0, as each one's texts begin where the last one's ended. seq and recent
 * are left to the caller. */
MUST_CHECK enum err imap_page_row(struct imap_page *p, uint32_t i, struct imap_row *out);
