/* For a verb whose list can be long. It gives the rows behind `after`, up to verb_page_limit, and calls verb_next if
 * more may follow. A page may be short, or empty, and still have a next one. */
#pragma once

#include "deploy/admin/verbs/context/context.h"

#define VERB_PAGE_ROWS 100
#define VERB_PAGE_ROWS_MAX 1000

/* Anybody can send any `after`, so it must not lead out of the scope. */
#define VERB_PAGE_PARAMS                                                                                               \
    {"after", PARAM_TEXT, PARAM_OPTION | PARAM_UNSCOPED,                                                               \
     "Cursor that the previous page returned. The list continues after it.", .label = "CURSOR"},                       \
    {                                                                                                                  \
        "limit", PARAM_NUMBER, PARAM_OPTION, "Maximum number of rows to return.", .label = "N", .min = 1,              \
                                                                                  .max = VERB_PAGE_ROWS_MAX            \
    }

/* Without `limit` the API gives VERB_PAGE_ROWS, and ctl all: SIZE_MAX. */
size_t verb_page_limit(const struct verb *v);
/* The `after` of the next page: printable text that names nothing outside the scope. It is copied. ERR_LIMIT: it has
 * VERB_CURSOR_BYTES or more. */
MUST_CHECK enum err verb_next(struct verb *v, const char *cursor);
