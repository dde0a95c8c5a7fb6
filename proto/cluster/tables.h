/* The cluster's tables in memory: the directory's rows about nodes and shards, as packed messages
 * (proto/schema/map.proto), and their way from one process to another by MAP. Pure; the caller does the locking.
 *
 * A version is an index of the directory's log, and the tables of a version are what the directory had at that index.
 * So versions mean the same everywhere, and each page may come from another node. A row's `seq` is the version
 * at which this process first saw its value, and the changes since a version are the rows with a later `seq`. That
 * misses a row that changed and changed back between two versions that the process saw. Therefore a receiver compares a
 * digest of all rows before it takes anything, and fetches all rows if it differs. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/schema/map.pb-c.h"

#define TABLES_ROWS_MAX 65536
#define TABLES_VALUE_BYTES_MAX (32 * 1024)

struct tables_row {
    Pb__TableKind kind;
    uint64_t id;
    uint64_t seq;
    bool gone; /* it was deleted, and has no value */
    struct slice value;
};

/* All zero: empty, at version 0. */
struct tables {
    uint64_t version;
    uint64_t digest;
    uint64_t checked;        /* who reads the directory itself: it had just these rows at this index too */
    uint64_t floor;          /* the changes since earlier versions are not known */
    struct tables_row *rows; /* ascending by kind and id */
    size_t n;
    size_t cap;
};

void tables_fini(struct tables *t);
/* The index in t->rows of this row, or of the next one. Rows that are gone are among them. */
size_t tables_seek(const struct tables *t, Pb__TableKind kind, uint64_t id);
/* NULL: there is no such row, or it is gone. */
const struct tables_row *tables_find(const struct tables *t, Pb__TableKind kind, uint64_t id);
/* Adds a row behind the others, to tables that are being built; the value is copied. ERR_CORRUPT: it is out of order,
 * or beyond the limits above. ERR_NOMEM. */
MUST_CHECK enum err tables_append(struct tables *t, Pb__TableKind kind, uint64_t id, struct slice value);
/* Makes t what `fresh` is, at a later version, and gives that `seq` to the rows that differ. Empties `fresh`. ERR_STALE
 * (the version is not later) and ERR_NOMEM leave t as it was. */
MUST_CHECK enum err tables_advance(struct tables *t, struct tables *fresh, uint64_t version);
/* Whether another process's tables are newer, and must be fetched. If t is known to be right at their version or at a
 * later one, it only takes that version. */
bool tables_compare(struct tables *t, uint64_t version, uint64_t digest);

/* Sets version and digest of an answer and, unless ask is NULL, a page of about page_bytes, all of it in the arena. */
MUST_CHECK enum err tables_answer(const struct tables *t, const Pb__TablesAsk *ask, size_t page_bytes,
                                  struct arena *arena, Pb__MapChanges *out);

/* Newer tables on their way. All zero: none are. */
struct tables_fetch {
    bool begun;
    struct tables draft;
    uint64_t first_version; /* of the first page of this pass over the rows */
    uint64_t since;
    Pb__TableKind after_kind;
    uint64_t after_id;
};

void tables_fetch_fini(struct tables_fetch *f);
/* What to put into MapSince.tables. One such request may be under way at a time. */
Pb__TablesAsk tables_fetch_ask(const struct tables_fetch *f, const struct tables *have);

enum tables_step {
    TABLES_CURRENT, /* the node has nothing newer */
    TABLES_MORE,    /* ask again at once */
    TABLES_READY,   /* call tables_advance(have, &f->draft, answer->tables_version), then tables_fetch_fini */
};
/* Takes the answer to tables_fetch_ask. After ERR_CORRUPT and ERR_NOMEM the fetch begins anew. */
MUST_CHECK enum err tables_fetch_take(struct tables_fetch *f, const struct tables *have, const Pb__MapChanges *answer,
                                      enum tables_step *out);
