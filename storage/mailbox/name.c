#include "storage/mailbox/name.h"

#include "proto/message/normal.h"
#include "proto/message/utf8.h"

static const char inbox[] = "INBOX";

static bool name_utf8_valid(struct slice s)
{
    enum utf8_stop stop;
    return utf8_valid_bytes(s, &stop) == s.n;
}

static bool has_controls(struct slice s)
{
    for (size_t i = 0; i < s.n; i++) {
        bool c1 = s.p[i] == 0xc2 && i + 1 < s.n && s.p[i + 1] < 0xa0;
        if (s.p[i] < 0x20 || s.p[i] == 0x7f || c1) {
            return true;
        }
    }
    return false;
}

static enum err add_part(struct name_path *path, struct slice part)
{
    if (part.n == 0) {
        return ERR_INVAL;
    }
    if (part.n > NAME_COMPONENT_BYTES_MAX || path->n == NAME_DEPTH_MAX) {
        return ERR_LIMIT;
    }
    if (path->n == 0 && slice_ieq_str(part, inbox)) {
        part = slice_str(inbox);
    }
    path->part[path->n++] = part;
    return OK;
}

enum err name_split(struct slice full, struct name_path *out)
{
    struct name_path path;
    path.n = 0;
    if (full.n > NAME_BYTES_MAX) {
        return ERR_LIMIT;
    }
    if (!name_utf8_valid(full) || has_controls(full)) {
        return ERR_INVAL;
    }
    struct slice rest = full;
    for (;;) {
        size_t slash = slice_find(rest, '/');
        TRY(add_part(&path, slice_sub(rest, 0, slash)));
        if (slash == rest.n) {
            *out = path;
            return OK;
        }
        rest = slice_sub(rest, slash + 1, rest.n);
    }
}

bool name_is_inbox(const struct name_path *p)
{
    return p->n == 1 && slice_eq_str(p->part[0], inbox);
}

enum err name_canonical(struct arena *a, struct slice full, struct slice *out)
{
    struct name_path path;
    TRY(name_split(full, &path));
    uint8_t *copy = arena_dup(a, full.p, full.n);
    TRY_ALLOC(copy);
    memcpy(copy, path.part[0].p, path.part[0].n); /* INBOX has one length in all spellings */
    *out = slice_make(copy, full.n);
    return OK;
}

enum err name_casefold(struct arena *a, struct slice in, struct slice *out)
{
    if (!utf8_is_ascii(in)) {
        if (!name_utf8_valid(in)) {
            return ERR_INVAL;
        }
        return normal_casefold(a, in, out);
    }
    uint8_t *low = arena_alloc(a, in.n);
    TRY_ALLOC(low);
    for (size_t i = 0; i < in.n; i++) {
        low[i] = ascii_lower(in.p[i]);
    }
    *out = slice_make(low, in.n);
    return OK;
}

enum err name_casefold_same(struct arena *a, struct slice x, struct slice y, bool *out)
{
    if (name_utf8_valid(x) && name_utf8_valid(y)) {
        TRY(name_casefold(a, x, &x));
        TRY(name_casefold(a, y, &y));
    }
    *out = slice_eq(x, y);
    return OK;
}
