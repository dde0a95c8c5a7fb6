/* The sessions of one list of the session table, in the order of their numbers. Not thread-safe. */
#pragma once

#include "proto/base/err.h"
#include "proto/base/id.h"
#include "proto/schema/read.pb-c.h"

struct session_row {
    uint32_t number;
    uint32_t text_bytes;
    struct account_id account;
    uint64_t version;
    uint64_t began_ms; /* wraps below 0 if the session is older than this machine's clock */
    uint64_t checked;  /* the shard's applied index at which it was good; 0: none */
    char *text;        /* user, protocol, address, TLS and master, each with its NUL */
};

/* All zero: empty. */
struct session_rows {
    struct session_row *at;
    size_t n;
    size_t room;
    size_t bytes; /* of memory, about */
};

void session_rows_fini(struct session_rows *rows);
/* Where the first row with this number or a higher one is. */
size_t session_rows_find(const struct session_rows *rows, uint64_t number);
/* Copies sessions and numbers them from `first` on; no row has these numbers. After ERR_NOMEM only fini may follow. */
MUST_CHECK enum err session_rows_add(struct session_rows *rows, uint32_t first, Pb__SessionRow *const *sessions,
                                     size_t n, uint64_t now_ms);
/* Removes the rows whose numbers are at least `from` and below `to`. */
void session_rows_remove_range(struct session_rows *rows, uint64_t from, uint64_t to);
void session_rows_remove(struct session_rows *rows, const uint32_t *numbers, size_t n);
/* Points into the row. */
Pb__SessionRow session_row_show(const struct session_row *row, uint64_t now_ms);
