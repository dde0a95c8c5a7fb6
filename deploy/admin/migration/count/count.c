#include "deploy/admin/migration/count/count.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/piece.h"

#define FINDINGS_MAX 1000
#define TEXT_BYTES_MAX 1024

static int copied_origins_compare(const void *a, const void *b)
{
    return strcmp(((const struct count_copied *)a)->origin, ((const struct count_copied *)b)->origin);
}

void count_begin(struct count *c)
{
    if (c->n_copied > 0) {
        qsort(c->copied, c->n_copied, sizeof(*c->copied), copied_origins_compare);
    }
}

const struct count_copied *count_copied_find(const struct count *c, const char *origin)
{
    const struct count_copied key = {.origin = origin};
    if (c->n_copied == 0) {
        return NULL;
    }
    return bsearch(&key, c->copied, c->n_copied, sizeof(key), copied_origins_compare);
}

bool count_trusts(const struct count *c, const struct count_copied *copied)
{
    return copied != NULL && (copied->skipped || !c->numbers);
}

/* A backslash is a plain character, since names of listescape have it. */
bool count_leaves_behind(const struct count *c, struct count_place place)
{
    const int flags = FNM_LEADING_DIR | FNM_NOESCAPE;
    for (struct slice rest = slice_str(c->leave_behind); rest.n > 0;) {
        struct slice item = piece_take(&rest, ',');
        item.n -= item.n > 1 && item.p[item.n - 1] == '/'; /* as a shell completes a directory's name */
        char pattern[PATH_MAX];
        (void)snprintf(pattern, sizeof(pattern), "%.*s", (int)item.n, (const char *)item.p);
        if (item.n > 0 && (fnmatch(pattern, place.name, flags) == 0 || strcmp(pattern, place.name) == 0 ||
                           strcmp(pattern, place.shown) == 0)) {
            return true;
        }
    }
    return false;
}

enum err count_report(struct count *c, struct count_place place, const char *format, ...)
{
    char text[TEXT_BYTES_MAX];
    const bool allowed = count_leaves_behind(c, place);
    if (c->n_findings[allowed] == FINDINGS_MAX) {
        return OK;
    }
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    struct count_finding **at = &c->findings;
    while (*at != NULL && strcmp((*at)->place, place.shown) <= 0) {
        at = &(*at)->next;
    }
    const struct count_finding finding = {arena_strdup(c->arena, place.shown),
                                          arena_printf(c->arena, "%s %s", place.shown, text), allowed, *at};
    struct count_finding *kept = arena_dup(c->arena, &finding, sizeof(finding));
    if (finding.place == NULL || finding.text == NULL || kept == NULL) {
        return ERR_NOMEM;
    }
    *at = kept;
    c->n_findings[allowed]++;
    return OK;
}

enum err count_compare(struct count *c, struct count_place place, size_t messages, const struct count_copied *copied,
                       const char *advice)
{
    if (copied == NULL && messages > 0) {
        return count_report(c, place, "holds messages that are not imported: %zu%s", messages, advice);
    }
    if (copied != NULL && messages > copied->messages) {
        return count_report(c, place, "holds %zu messages, and the copy has only %" PRIu32, messages, copied->messages);
    }
    return OK;
}
