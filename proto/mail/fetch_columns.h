/* The columns of ReadFetchResult. storage/method/read/fetch.c writes an answer by this table; the frontends and
 * `ctl restore` check and read it by the same rows. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

#include "proto/mail/flags.h"
#include "proto/schema/read.pb-c.h"

/* X(NAME, field of ReadFetchResult, bytes of one value, bits of ReadFetch.columns). A row of the answer has one value
 * for each of the bits that was asked for; FETCH_COL_ALWAYS is in every answer. Part of the wire. */
#define FETCH_COL_ALWAYS 0u
#define FETCH_COLUMNS(X)                                                                                               \
    X(UID, uid, 4, FETCH_COL_ALWAYS)                                                                                   \
    X(FLAGS, flags, 8, FETCH_COL_FLAGS)                                                                                \
    X(MODSEQ, modseq, 8, FETCH_COL_MODSEQ)                                                                             \
    X(INTERNAL, internal_s, 8, FETCH_COL_INTERNAL)                                                                     \
    X(SAVED, save_s, 8, FETCH_COL_SAVED)                                                                               \
    X(SIZE, size, 4, FETCH_COL_SIZE)                                                                                   \
    X(OBJECTID, objectid, 32, FETCH_COL_OBJECTID) /* EMAILID, THREADID */                                              \
    X(LENS, lens, 4, FETCH_COL_TEXT_MASK)         /* of the texts in the attachment */

enum fetch_column_id {
#define FETCH_COLUMN_ID(name, field, bytes, bits) FETCH_##name,
    FETCH_COLUMNS(FETCH_COLUMN_ID)
#undef FETCH_COLUMN_ID
        FETCH_N_COLUMNS
};

struct fetch_column {
    size_t field; /* offset of its ProtobufCBinaryData in Pb__ReadFetchResult */
    uint32_t bytes;
    uint32_t bits;
};
static const struct fetch_column fetch_columns[FETCH_N_COLUMNS] = {
#define FETCH_COLUMN_ROW(name, field, bytes, bits) {offsetof(Pb__ReadFetchResult, field), bytes, bits},
    FETCH_COLUMNS(FETCH_COLUMN_ROW)
#undef FETCH_COLUMN_ROW
};

/* Bytes that one row of the answer has in this column; 0: nobody asked for it. */
static inline size_t fetch_column_width(enum fetch_column_id id, uint32_t asked)
{
    const struct fetch_column *c = &fetch_columns[id];
    if (c->bits == FETCH_COL_ALWAYS) {
        return c->bytes;
    }
    size_t width = 0;
    for (uint32_t left = asked & c->bits; left != 0; left &= left - 1) {
        width += c->bytes;
    }
    return width;
}

static inline ProtobufCBinaryData fetch_column(const Pb__ReadFetchResult *r, enum fetch_column_id id)
{
    ProtobufCBinaryData data;
    memcpy(&data, (const char *)r + fetch_columns[id].field, sizeof(data));
    return data;
}

/* The i-th value. A column of one bit has one value a row. */
static inline const uint8_t *fetch_column_value(const Pb__ReadFetchResult *r, enum fetch_column_id id, size_t i)
{
    return fetch_column(r, id).data + i * fetch_columns[id].bytes;
}

/* Whether the answer has what was asked for, for all of its rows. Otherwise it may not be read. */
static inline bool fetch_columns_complete(const Pb__ReadFetchResult *r, uint32_t asked)
{
    for (int id = 0; id < FETCH_N_COLUMNS; id++) {
        size_t width = fetch_column_width((enum fetch_column_id)id, asked);
        if (width > 0 && fetch_column(r, (enum fetch_column_id)id).len != r->rows * width) {
            return false;
        }
    }
    return true;
}
