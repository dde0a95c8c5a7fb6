/* The directory's rows that make up the cluster's tables (proto/cluster/tables.h). The kinds are ordered by how many
 * rows they may have, and `last` is the last kind that a caller needs. */
#pragma once

#include "proto/cluster/tables.h"
#include "proto/schema/read.pb-c.h"
#include "storage/directory/directory.h"

/* Appends to empty tables. ERR_CORRUPT, ERR_NOMEM. */
MUST_CHECK enum err dir_tables_read(const struct store *s, Pb__TableKind last, struct tables *out);

/* The row's message, in the arena; the defaults if there is no such row. ERR_CORRUPT, ERR_NOMEM. */
MUST_CHECK enum err dir_tables_facts(const struct tables *t, struct arena *a, Pb__DirectoryFacts **out);
/* Sets cluster, no_domains, nodes and pins, in the arena. ERR_CORRUPT, ERR_NOMEM. */
MUST_CHECK enum err dir_tables_map(const struct tables *t, Pb__TableKind last, struct arena *a, Pb__ReadMapResult *out);
