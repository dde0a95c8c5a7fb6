#include "storage/method/name_page.h"

#include "proto/base/scope.h"
#include "storage/directory/directory.h"

#define LOOKS_MAX 5000
#define NAMES_BYTES_MAX (48 * 1024) /* of those that are taken, so that the page fits a reply */

enum err name_page_walk(struct read_context *rc, const struct name_page *page, char **out_next)
{
    const struct store s = method_store(rc);
    struct key at = page->prefix;
    struct slice name;
    struct slice last = slice_str("");
    struct slice value;
    size_t limit = page->limit;
    size_t bytes = 0;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    if (strlen(page->after) > DIR_DOMAIN_BYTES_MAX) {
        return ERR_INVAL;
    }
    if (limit == 0 || limit > NAME_PAGE_MAX) {
        limit = NAME_PAGE_MAX;
    }
    key_bytes(&at, page->after, strlen(page->after) + 1);
    TRY(scan_open(&sc, &s, &page->prefix));
    enum err e = scan_seek(&sc, &at, &name, &value);
    for (int i = 0; e == OK && i < LOOKS_MAX && *page->n_taken < limit && bytes < NAMES_BYTES_MAX; i++) {
        const size_t taken = *page->n_taken;
        if (name.n > DIR_DOMAIN_BYTES_MAX) {
            return ERR_HERE(ERR_CORRUPT);
        }
        at.n = 0; /* the cursor's key does not outlast its next step */
        key_bytes(&at, name.p, name.n);
        last = key_slice(&at);
        TRY(page->visit(page->ctx, last));
        bytes += (*page->n_taken - taken) * last.n;
        e = scan_next(&sc, &name, &value);
    }
    if (e != OK) {
        return store_optional(e);
    }
    *out_next = arena_slice_str(rc->arena, last);
    TRY_ALLOC(*out_next);
    return OK;
}

bool name_page_matches(struct slice text, const char *word)
{
    for (size_t i = 0; i <= text.n; i++) {
        if (slice_istarts_with(slice_sub(text, i, text.n), word)) {
            return true;
        }
    }
    return false;
}
