/* A page of rows whose keys end in a name, for lists that a search may thin out. */
#pragma once

#include "storage/method/read.h"

#define NAME_PAGE_MAX 500 /* names that are taken */

struct name_page {
    struct key prefix;
    const char *after;
    uint32_t limit;  /* 0: NAME_PAGE_MAX */
    size_t *n_taken; /* which `visit` raises */
    enum err (*visit)(void *ctx, struct slice name);
    void *ctx;
};

/* Visits the names behind `after` until enough are taken, or some thousand were looked at. *out_next, in the arena, is
 * the last of them; it is left alone if none follows. ERR_INVAL: `after` is too long for a name. */
MUST_CHECK enum err name_page_walk(struct read_context *rc, const struct name_page *page, char **out_next);
/* Whether the text has the word, in any case of ASCII letters. */
bool name_page_matches(struct slice text, const char *word);
