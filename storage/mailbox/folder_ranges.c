#include "storage/mailbox/folder_ranges.h"

#include "proto/base/minmax.h"
#include "proto/mail/folder_range.h"

enum err folder_ranges_check(struct folder_ranges r)
{
    if (r.n > FOLDER_RANGES_MAX) {
        return ERR_INVAL;
    }
    for (size_t i = 0; i < r.n; i++) {
        if (strlen(r.list[i]->start) > FOLDER_RANGE_START_BYTES_MAX) {
            return ERR_INVAL;
        }
    }
    return OK;
}

/* How many bytes both begin with. */
static size_t common_bytes(const char *start, struct slice name)
{
    size_t n = 0;
    while (n < name.n && start[n] != '\0' && (uint8_t)start[n] == name.p[n]) {
        n++;
    }
    return n;
}

bool folder_ranges_reach(struct folder_ranges r, struct slice name)
{
    for (size_t i = 0; i < r.n; i++) {
        const char *start = r.list[i]->start;
        const size_t n = common_bytes(start, name);
        if (start[n] == '\0' || (start[n] == '/' && n == name.n)) {
            return true;
        }
    }
    return r.n == 0;
}

static size_t range_depth(const Pb__FolderRange *range, struct slice name)
{
    const size_t n = common_bytes(range->start, name);
    size_t depth = 1;
    if (range->start[n] == '\0') {
        return range->depth == 0 ? SIZE_MAX : range->depth;
    }
    for (size_t i = 0; i < n; i++) {
        depth += name.p[i] == '/';
    }
    return depth + (range->start[n] == '/' && n == name.n); /* it leads to the start */
}

size_t folder_ranges_depth(struct folder_ranges r, struct slice name)
{
    size_t depth = r.n == 0 ? SIZE_MAX : 1;
    for (size_t i = 0; i < r.n; i++) {
        depth = size_max(depth, range_depth(r.list[i], name));
    }
    return depth;
}

/* Makes *io_least the candidate, if that lies behind `name` and before it. */
static void least_behind(struct slice name, struct slice candidate, struct slice *io_least)
{
    if (slice_cmp(candidate, name) > 0 && (io_least->n == 0 || slice_cmp(candidate, *io_least) < 0)) {
        *io_least = candidate;
    }
}

struct slice folder_ranges_after(struct folder_ranges r, struct slice name)
{
    struct slice next = slice_str("");
    for (size_t i = 0; i < r.n; i++) {
        const struct slice start = slice_str(r.list[i]->start);
        least_behind(name, start, &next);
        if (start.n > 0 && start.p[start.n - 1] == '/') {
            least_behind(name, slice_sub(start, 0, start.n - 1), &next);
        }
    }
    return next;
}

/* The same among a folder's siblings, as a component. */
static struct slice sibling_after(struct folder_ranges r, struct slice path)
{
    struct slice next = slice_str("");
    size_t parent_bytes = path.n;
    while (parent_bytes > 0 && path.p[parent_bytes - 1] != '/') {
        parent_bytes--;
    }
    for (size_t i = 0; i < r.n; i++) {
        const char *start = r.list[i]->start;
        if (common_bytes(start, path) >= parent_bytes) {
            const char *component = start + parent_bytes;
            least_behind(slice_sub(path, parent_bytes, path.n), slice_make(component, strcspn(component, "/")), &next);
        }
    }
    return next;
}

enum err folder_ranges_next(struct folder_ranges r, struct tree_scan *w, struct tree_item *out)
{
    struct tree_item item;
    TRY(tree_scan_next(w, &item));
    while (!folder_ranges_reach(r, item.path)) {
        const struct slice sibling = sibling_after(r, item.path);
        if (sibling.n == 0) {
            tree_scan_leave(w, item.depth - 1);
        } else {
            TRY(tree_scan_seek(w, item.depth, sibling));
        }
        TRY(tree_scan_next(w, &item));
    }
    *out = item;
    return OK;
}
