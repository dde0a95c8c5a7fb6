#include "deploy/program/migration/maildir/courier.h"

#include <stdlib.h>

#include "deploy/program/migration/maildir/letters.h"
#include "deploy/program/migration/maildir/lines.h"
#include "proto/base/explain.h"
#include "storage/mailbox/keyword.h"

#define COURIER_FILE_BYTES_MAX ((size_t)256 * 1024 * 1024)
#define COURIER_LIST ":list"
#define COURIER_UIDL_BYTES_MAX 1024

static enum err parse_file(const struct tree_dir *dir, const char *name,
                           enum err (*parse)(struct slice, struct file_list *), struct file_list *s, struct buf *why)
{
    if (!tree_has(dir, name)) {
        return OK;
    }
    SCOPED_BUF(text, COURIER_FILE_BYTES_MAX);
    TRY(tree_read(dir, name, &text, why));
    const enum err e = parse(lines_begin(buf_slice(&text)), s);
    if (e != OK) {
        return EXPLAIN(why, e, "%s/%s: %s", dir->path, name, err_text(e));
    }
    return OK;
}

/* --- keywords --- */

/* Clients cannot have seen a keyword that IMAP does not allow. */
static enum err add_if_allowed(struct slice keyword, struct buf *list)
{
    const enum err e = letters_keyword_add(keyword, list);
    return e == ERR_INVAL ? OK : e;
}

static enum err set_file_keywords(struct file_list *s, struct listed_file *f, const struct buf *list)
{
    f->keywords = NULL;
    if (list->len == 0) {
        return OK;
    }
    f->keywords = arena_slice_str(s->arena, buf_slice(list));
    return f->keywords == NULL ? ERR_NOMEM : OK;
}

/* One keyword a line, an empty line, and then "<file>:<number> <number> ...". */
enum err courier_keywords_parse(struct slice text, struct file_list *s)
{
    struct slice *names = arena_calloc(s->arena, lines_count(text) + 1, sizeof(*names));
    if (names == NULL) {
        return ERR_NOMEM;
    }
    size_t n = 0;
    for (struct slice line = piece_take(&text, '\n'); line.n > 0; line = piece_take(&text, '\n')) {
        names[n++] = line;
    }
    SCOPED_BUF(list, KEYWORD_TABLE_BYTES_MAX);
    while (text.n > 0) {
        struct slice line = piece_take(&text, '\n');
        struct listed_file *f = file_list_find(s, piece_cut(&line, ':'));
        if (f == NULL) {
            continue;
        }
        buf_reset(&list);
        for (; line.n > 0; line = slice_trim(line)) {
            uint32_t number;
            if (!lines_number(piece_cut(&line, ' '), &number) || number >= n) {
                return ERR_CORRUPT;
            }
            TRY(add_if_allowed(names[number], &list));
        }
        TRY(set_file_keywords(s, f, &list));
    }
    return OK;
}

/* An update has all keywords of one file, one a line. It is named "<file>", or ".<number>.<file>" once it is older. */
struct keyword_update {
    const char *name;
    uint64_t age; /* the highest counts */
    struct listed_file *file;
};

static int compare_updates(const void *x, const void *y)
{
    const struct keyword_update *a = x;
    const struct keyword_update *b = y;
    return (a->age > b->age) - (a->age < b->age);
}

static enum err find_updates(struct tree_names *names, const struct file_list *s, struct buf *out)
{
    for (const char *name = tree_next(names); name != NULL; name = tree_next(names)) {
        struct keyword_update u = {name, UINT64_MAX};
        struct slice rest = slice_str(name);
        if (name[0] == '.') {
            rest = slice_str(name + 1);
            if (slice_u64(piece_cut(&rest, '.'), &u.age) != OK) {
                continue;
            }
        }
        u.file = file_list_find(s, rest);
        if (u.file != NULL && name[0] != ':') {
            TRY(buf_append(out, &u, sizeof(u)));
        }
    }
    return OK;
}

static enum err apply_update(const struct tree_dir *dir, const struct keyword_update *u, struct file_list *s,
                             struct buf *why)
{
    SCOPED_BUF(text, KEYWORD_TABLE_BYTES_MAX);
    SCOPED_BUF(list, KEYWORD_TABLE_BYTES_MAX);
    TRY(tree_read(dir, u->name, &text, why));
    for (struct slice rest = buf_slice(&text); rest.n > 0;) {
        TRY(add_if_allowed(piece_take(&rest, '\n'), &list));
    }
    return set_file_keywords(s, u->file, &list);
}

enum err courier_keywords(const struct tree_dir *folder, struct file_list *s, struct buf *why)
{
    if (!tree_has(folder, COURIER_KEYWORDS)) {
        return OK;
    }
    SCOPED_DIR(dir);
    SCOPED_NAMES(names);
    SCOPED_BUF(found, COURIER_FILE_BYTES_MAX);
    TRY(tree_open(folder, COURIER_KEYWORDS, &dir, why));
    TRY(tree_names(&dir, &names, why));
    TRY(parse_file(&dir, COURIER_LIST, courier_keywords_parse, s, why));
    TRY(find_updates(&names, s, &found));
    struct keyword_update *updates = (void *)found.base;
    const size_t n = found.len / sizeof(*updates);
    if (n > 0) {
        qsort(updates, n, sizeof(*updates), compare_updates);
    }
    for (size_t i = 0; i < n; i++) {
        TRY(apply_update(&dir, &updates[i], s, why));
    }
    return OK;
}

/* --- POP3 --- */

/* The oldest UIDLs are the file's name. */
static enum err write_name_uidl(struct slice base, struct buf *out)
{
    for (size_t i = 0; i < base.n; i++) {
        const uint8_t c = base.p[i];
        if (c <= ' ' || c > '~' || c == '\'' || c == '"' || c == '+') {
            TRY(buf_printf(out, "+%02X", c));
        } else {
            TRY(buf_append_u8(out, c));
        }
    }
    return OK;
}

/* numbers = [uid [":" uidvalidity]] */
static enum err write_courier_uidl(struct slice base, struct slice numbers, struct buf *out)
{
    uint64_t uid = 0;
    uint64_t uidvalidity = 0;
    if ((numbers.n > 0 && slice_u64(piece_cut(&numbers, ':'), &uid) != OK) ||
        (numbers.n > 0 && slice_u64(numbers, &uidvalidity) != OK)) {
        return ERR_CORRUPT;
    }
    if (uid == 0) {
        return write_name_uidl(base, out);
    }
    TRY(buf_printf(out, "UID%llu", (unsigned long long)uid));
    if (uidvalidity > 0) {
        return buf_printf(out, "-%llu", (unsigned long long)uidvalidity);
    }
    return OK;
}

/* A header that begins with "/", and then "<file> <size> <numbers>" in POP3's order. */
enum err courier_pop3_parse(struct slice text, struct file_list *s)
{
    if (text.n > 0 && uidlist_is_cut(text)) {
        return ERR_CORRUPT;
    }
    SCOPED_BUF(uidl, COURIER_UIDL_BYTES_MAX);
    for (uint32_t place = 1; text.n > 0;) {
        struct slice line = piece_take(&text, '\n');
        struct listed_file *f = file_list_find(s, piece_cut(&line, ' '));
        if (f == NULL) {
            continue;
        }
        (void)piece_cut(&line, ' ');
        buf_reset(&uidl);
        TRY(write_courier_uidl(f->record.base, line, &uidl));
        f->record.uidl = slice_str(arena_slice_str(s->arena, buf_slice(&uidl)));
        f->record.place = place++;
        if (f->record.uidl.p == NULL) {
            return ERR_NOMEM;
        }
    }
    return OK;
}

enum err courier_pop3(const struct tree_dir *folder, struct file_list *s, struct buf *why)
{
    return parse_file(folder, COURIER_POP3, courier_pop3_parse, s, why);
}
