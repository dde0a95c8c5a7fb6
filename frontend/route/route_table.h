/* The routes of the directory, read again every two seconds while there is mail. */
#pragma once

#include "frontend/route/router_internal.h"

struct route_table_entry {
    struct list node;
    struct route_rule rule;
};

struct route_table {
    struct list by_topic[ROUTE_TOPICS]; /* the rules that decide it, in the order of their names */
};

/* As lookup_cache_get, of a struct route_table. It fails when the directory does: an old table could send mail the
 * wrong way.
 */
MUST_CHECK enum err route_table_get(struct router *r, struct lookup_cache_item **held);
