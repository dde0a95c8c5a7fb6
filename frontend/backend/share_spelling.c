#include "frontend/backend/share_spelling.h"

#include "frontend/backend/share_name.h"

/* Where the level with the "@" begins. 0: the name is no share's. */
static size_t escaping_start(const char *prefix, const char *name)
{
    struct share_name parts;
    if (prefix == NULL || !share_name_split(prefix, name, &parts)) {
        return 0;
    }
    size_t at = strlen(prefix) + 1 + parts.owner.n;
    while (name[at - 1] != '/') {
        at--;
    }
    return at;
}

bool share_spelling_is_plain(const char *prefix, const char *name)
{
    const size_t start = escaping_start(prefix, name);
    return start != 0 && name[start + strcspn(name + start, "./")] == '.';
}

void share_spelling_unescape(const char *prefix, char *name)
{
    const size_t start = escaping_start(prefix, name);
    if (start == 0 || share_spelling_is_plain(prefix, name)) {
        return;
    }
    char *to = name + start;
    for (const char *from = to; *from != '\0'; from++) {
        char c = *from;
        if (c == '^') {
            c = from[1] == '^' ? '^' : '.';
            from += from[1] == '^' || from[1] == '-';
        }
        *to++ = c;
    }
    *to = '\0';
}

static struct slice escape_of(const char *at)
{
    if (at[0] == '^') {
        return slice_str("^^");
    }
    if (at[0] != '.') {
        return slice_make(at, 1);
    }
    return slice_str(at[1] == '.' || at[1] == '^' || at[1] == '-' ? "^-" : "^");
}

enum err share_spelling_escape(const char *prefix, const char *name, struct buf *room, const char **out)
{
    const size_t start = escaping_start(prefix, name);
    if (start == 0) {
        *out = name;
        return OK;
    }
    TRY(buf_append(room, name, start));
    for (const char *at = name + start; *at != '\0'; at++) {
        TRY(buf_append_slice(room, escape_of(at)));
    }
    TRY(buf_append(room, "", 1));
    *out = (const char *)buf_slice(room).p;
    return OK;
}
