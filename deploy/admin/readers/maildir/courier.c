#include "deploy/admin/readers/maildir/courier.h"

#include <stdlib.h>

#include "deploy/admin/readers/maildir/files/findings.h"
#include "deploy/admin/readers/maildir/files/side_file.h"
#include "deploy/admin/readers/maildir/format/letters.h"
#include "deploy/admin/readers/maildir/format/lines.h"
#include "proto/base/minmax.h"
#include "storage/mailbox/keyword.h"

#define COURIER_FILE_BYTES_MAX ((size_t)256 * 1024 * 1024)
#define COURIER_LIST ":list"
#define COURIER_UIDL_BYTES_MAX 1024
#define COURIER_ACL_BYTES_MAX ((size_t)1024 * 1024)
#define COURIER_POP3_VERSION_MAX 3
#define COURIER_KEYWORDS_MAX 65536 /* of one folder */

static enum err parse_file(struct side_file *file, enum err (*parse)(struct slice, struct file_list *, size_t *),
                           struct file_list *s)
{
    if (!tree_has(file->dir, file->name)) {
        return OK;
    }
    SCOPED_BUF(text, COURIER_FILE_BYTES_MAX);
    size_t bad_line;
    TRY(side_file_read(file, &text));
    TRY(parse(lines_begin(buf_slice(&text)), s, &bad_line));
    side_file_note_damage(file, bad_line);
    return OK;
}

/* A line that is cut off may look valid. */
static struct slice whole_lines(struct slice text)
{
    while (lines_are_cut(text)) {
        text.n--;
    }
    return text;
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
    TRY_ALLOC(f->keywords);
    return OK;
}

/* ERR_CORRUPT, ERR_LIMIT: the line is bad. */
static enum err parse_keyword_numbers(struct slice line, const struct slice *names, size_t n, struct file_list *s)
{
    SCOPED_BUF(list, KEYWORD_TABLE_BYTES_MAX);
    if (slice_find(line, ':') == line.n) {
        return ERR_HERE(ERR_CORRUPT);
    }
    struct listed_file *f = file_list_find(s, piece_cut(&line, ':'));
    for (; line.n > 0; line = slice_trim(line)) {
        uint32_t number;
        if (!lines_number(piece_cut(&line, ' '), &number) || number >= n) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(add_if_allowed(names[number], &list));
    }
    if (f == NULL || f->keywords != NULL) {
        return OK;
    }
    return set_file_keywords(s, f, &list);
}

/* One keyword a line, an empty line, and then "<file>:<number> <number> ...". */
enum err courier_keywords_parse(struct slice text, struct file_list *s, size_t *out_bad_line)
{
    size_t bad_line = lines_first_broken(text);
    text = whole_lines(text);
    const size_t lines = size_min(lines_count(text), COURIER_KEYWORDS_MAX);
    struct slice *names = arena_calloc(s->arena, lines + 1, sizeof(*names));
    TRY_ALLOC(names);
    size_t n = 0;
    for (struct slice line = piece_take(&text, '\n'); line.n > 0 && n < lines; line = piece_take(&text, '\n')) {
        names[n++] = line;
    }
    if (n == lines) {
        lines_mark_bad(&bad_line, n + 1);
    }
    for (size_t number = n + 2; text.n > 0; number++) {
        const struct slice line = piece_take(&text, '\n');
        const enum err e = parse_keyword_numbers(line, names, n, s);
        if (e == ERR_NOMEM) {
            return e;
        }
        if (e != OK && line.n > 0) {
            lines_mark_bad(&bad_line, number);
        }
    }
    *out_bad_line = bad_line;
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

/* Courier renames and removes updates while it runs. One that is gone or unreadable is not one without keywords. */
static enum err apply_update(const struct side_file *list_file, const struct keyword_update *u, struct file_list *s)
{
    struct side_file file = {list_file->options, list_file->dir, u->name, "that message may lack keywords",
                             list_file->damaged, false};
    SCOPED_BUF(text, KEYWORD_TABLE_BYTES_MAX);
    SCOPED_BUF(list, KEYWORD_TABLE_BYTES_MAX);
    TRY(side_file_read(&file, &text));
    if (file.unreadable || (text.len == 0 && !tree_has(file.dir, file.name))) {
        return OK;
    }
    side_file_note_damage(&file, lines_first_broken(buf_slice(&text)));
    for (struct slice rest = whole_lines(buf_slice(&text)); rest.n > 0;) {
        TRY(add_if_allowed(piece_take(&rest, '\n'), &list));
    }
    return set_file_keywords(s, u->file, &list);
}

static enum err list_keyword_files(const struct tree_dir *folder, struct tree_dir *out_dir, struct tree_names *out,
                                   struct buf *why)
{
    TRY(tree_open(folder, COURIER_KEYWORDS, out_dir, why));
    return tree_names(out_dir, out, why);
}

enum err courier_keywords(const struct reader_options *options, const struct tree_dir *folder, struct file_list *s,
                          bool *io_damaged)
{
    if (!tree_has(folder, COURIER_KEYWORDS)) {
        return OK;
    }
    SCOPED_DIR(dir);
    SCOPED_NAMES(names);
    SCOPED_BUF(found, COURIER_FILE_BYTES_MAX);
    SCOPED_BUF(why, FINDINGS_BYTES_MAX);
    struct side_file file = {options, &dir, COURIER_LIST, "the folder's messages may lack keywords", io_damaged, false};
    TRY(side_file_fail(&file, list_keyword_files(folder, &dir, &names, &why), &why));
    if (file.unreadable) {
        return OK;
    }
    TRY(parse_file(&file, courier_keywords_parse, s));
    TRY(find_updates(&names, s, &found));
    struct keyword_update *updates = (void *)found.base;
    const size_t n = found.len / sizeof(*updates);
    if (n > 0) {
        qsort(updates, n, sizeof(*updates), compare_updates);
    }
    for (size_t i = 0; i < n; i++) {
        TRY(apply_update(&file, &updates[i], s));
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

struct pop3_line {
    struct slice name;
    uint64_t uid; /* 0: the UIDL is the file's name */
    uint64_t uidvalidity;
};

static struct slice take_last_word(struct slice *io_line)
{
    size_t start = io_line->n;
    while (start > 0 && io_line->p[start - 1] != ' ') {
        start--;
    }
    const struct slice word = slice_sub(*io_line, start, io_line->n);
    *io_line = slice_trim(slice_sub(*io_line, 0, start));
    return word;
}

/* line = file SP size [SP uid [":" uidvalidity [":" utf8]]], with one more field in each version from 0 to 3. A file's
 * name may have spaces. */
static bool parse_pop3_line(struct slice line, struct pop3_line *out)
{
    struct slice numbers = take_last_word(&line);
    struct slice name = line;
    uint64_t size;
    if (slice_u64(take_last_word(&name), &size) != OK || name.n == 0) {
        *out = (struct pop3_line){.name = line};
        return line.n > 0 && slice_u64(numbers, &size) == OK;
    }
    *out = (struct pop3_line){.name = name};
    return slice_u64(piece_cut(&numbers, ':'), &out->uid) == OK &&
           (numbers.n == 0 || slice_u64(piece_cut(&numbers, ':'), &out->uidvalidity) == OK);
}

static enum err set_courier_uidl(const struct pop3_line *line, struct arena *arena, struct uidlist_record *record)
{
    SCOPED_BUF(uidl, COURIER_UIDL_BYTES_MAX);
    if (line->uid == 0) {
        TRY(write_name_uidl(record->base, &uidl));
    } else {
        TRY(buf_printf(&uidl, "UID%llu", (unsigned long long)line->uid));
    }
    if (line->uid > 0 && line->uidvalidity > 0) {
        TRY(buf_printf(&uidl, "-%llu", (unsigned long long)line->uidvalidity));
    }
    record->uidl = slice_str(arena_slice_str(arena, buf_slice(&uidl)));
    TRY_ALLOC(record->uidl.p);
    return OK;
}

/* header = "/" version SP next-uid [SP uidvalidity]. Version 0 has none. */
static bool is_known_pop3_header(struct slice line)
{
    uint32_t version;
    line = slice_sub(line, 1, line.n);
    return lines_number(piece_cut(&line, ' '), &version) && version <= COURIER_POP3_VERSION_MAX;
}

/* The lines are in POP3's order. Those of an unknown version are taken if they look like known ones. */
enum err courier_pop3_parse(struct slice text, struct file_list *s, size_t *out_bad_line)
{
    size_t bad_line = lines_first_broken(text);
    if (text.n == 0 && s->n > 0) {
        bad_line = 1;
    }
    text = whole_lines(text);
    for (uint32_t number = 1, place = 1; text.n > 0; number++) {
        const struct slice line = piece_take(&text, '\n');
        struct pop3_line parsed;
        if (number == 1 && slice_istarts_with(line, "/")) {
            lines_mark_bad(&bad_line, !is_known_pop3_header(line));
        } else if (parse_pop3_line(line, &parsed)) {
            struct listed_file *f = file_list_find(s, parsed.name);
            if (f != NULL) {
                TRY(set_courier_uidl(&parsed, s->arena, &f->record));
                f->record.place = place++;
            }
        } else if (line.n > 0) {
            lines_mark_bad(&bad_line, number);
        }
    }
    *out_bad_line = bad_line;
    return OK;
}

enum err courier_pop3(const struct reader_options *options, const struct tree_dir *folder, struct file_list *s,
                      bool *io_damaged)
{
    struct side_file file = {options,      folder,
                             COURIER_POP3, "UIDLs may be lost, and POP3 clients then fetch those messages again",
                             io_damaged,   false};
    return parse_file(&file, courier_pop3_parse, s);
}

/* --- rights --- */

bool courier_may_share(const struct tree_dir *folder)
{
    SCOPED_BUF(text, COURIER_ACL_BYTES_MAX);
    SCOPED_BUF(ignored, FINDINGS_BYTES_MAX);
    bool shares = tree_has(folder, COURIER_ACL) && tree_read(folder, COURIER_ACL, &text, &ignored) != OK;
    for (struct slice rest = buf_slice(&text); rest.n > 0 && !shares;) {
        struct slice line = piece_take(&rest, '\n');
        shares = line.n > 0 && !slice_iamong(piece_cut(&line, ' '), "owner administrators ");
    }
    return shares;
}
