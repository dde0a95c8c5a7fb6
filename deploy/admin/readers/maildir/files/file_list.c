#include "deploy/admin/readers/maildir/files/file_list.h"

#include <stdlib.h>

#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/hash.h"
#include "proto/base/piece.h"

#define SETTLED_S 2
#define BUSY_ROUNDS 4 /* a file that so many rounds have not seen is gone, although the folder keeps changing */

/* One look at both directories. */
struct scan_round {
    struct file_list *scan;
    struct listed_file *unrecorded;
    size_t n_unrecorded;
    bool lost;    /* a file went away between being listed and being examined */
    bool changed; /* a directory changed meanwhile */
    bool recent;  /* a directory changed so shortly before that this cannot be told */
    struct buf *why;
};

void file_dirs_close(struct file_dirs *dirs)
{
    tree_close(&dirs->cur);
    tree_close(&dirs->fresh);
}

enum err file_dirs_open(const struct tree_dir *folder, struct file_dirs *out, struct buf *why)
{
    TRY(tree_open(folder, "cur", &out->cur, why));
    if (tree_has(folder, "new")) {
        return tree_open(folder, "new", &out->fresh, why);
    }
    return OK;
}

bool file_is_settled(const struct stat *st)
{
    return st->st_ctim.tv_sec + SETTLED_S < clock_wall_s(clock_system());
}

/* --- the table --- */

static struct listed_file **slot_of_base(const struct file_list *s, struct slice base)
{
    size_t at = hash_table_key(base.p, base.n) & s->mask;
    while (s->slots[at] != NULL && !slice_eq(s->slots[at]->record.base, base)) {
        at = (at + 1) & s->mask;
    }
    return &s->slots[at];
}

struct listed_file *file_list_find(const struct file_list *s, struct slice name)
{
    return *slot_of_base(s, piece_cut(&name, ':'));
}

/* Of two records with one name the later one counts, as in Dovecot. A file without a record replaces none. */
static enum err index_files(struct file_list *s)
{
    size_t slots = 1;
    while (slots <= 2 * s->n) {
        slots *= 2;
    }
    s->mask = slots - 1;
    s->slots = arena_calloc(s->arena, slots, sizeof(struct listed_file *));
    TRY_ALLOC(s->slots);
    for (size_t i = 0; i < s->n; i++) {
        struct listed_file **slot = slot_of_base(s, s->files[i]->record.base);
        if (*slot == NULL || i < s->n_recorded) {
            *slot = s->files[i];
        }
    }
    return OK;
}

/* --- rounds --- */

static enum err mark_file_seen(struct file_list *s, struct listed_file *f, const char *name, bool in_new)
{
    if (f->name == NULL || strcmp(f->name, name) != 0) {
        f->name = arena_strdup(s->arena, name);
    }
    f->in_new = in_new;
    f->round = s->round;
    return f->name == NULL ? ERR_NOMEM : OK;
}

static enum err add_unrecorded(struct scan_round *r, const char *name, struct listed_file **out)
{
    struct listed_file *f = arena_zalloc(r->scan->arena, sizeof(*f));
    TRY_ALLOC(f);
    TRY(mark_file_seen(r->scan, f, name, false));
    struct slice whole = slice_str(f->name);
    f->record.base = f->record.guid = piece_cut(&whole, ':');
    f->next = r->unrecorded;
    r->unrecorded = *out = f;
    r->n_unrecorded++;
    return OK;
}

static enum err examine_file(struct scan_round *r, const struct tree_dir *dir, const char *name, bool in_new)
{
    struct listed_file *f = file_list_find(r->scan, slice_str(name));
    if (f != NULL && f->name != NULL && f->in_new == in_new && strcmp(f->name, name) == 0) {
        f->round = r->scan->round;
        return OK;
    }
    struct stat st;
    const enum err e = tree_stat(dir, name, &st, r->why);
    if (e == ERR_NOTFOUND) {
        r->lost = true;
        return OK;
    }
    TRY(e);
    /* Another file with the name of a known one is a message of its own, to which Dovecot will give a UID. */
    if (f == NULL || (f->name != NULL && f->inode != st.st_ino)) {
        TRY(add_unrecorded(r, name, &f));
    } else if (f->round == r->scan->round) {
        return OK;
    }
    f->regular = S_ISREG(st.st_mode);
    f->empty = f->regular && st.st_size == 0;
    f->bytes = (uint32_t)st.st_size;
    f->inode = st.st_ino;
    f->modified = st.st_mtim;
    f->changed_s = st.st_ctim.tv_sec;
    return mark_file_seen(r->scan, f, name, in_new);
}

static enum err examine_directory(struct scan_round *r, const struct tree_dir *dir, bool in_new)
{
    if (dir->fd < 0) {
        return OK;
    }
    SCOPED_NAMES(names);
    TRY(tree_names(dir, &names, r->why));
    for (const char *name = tree_next(&names); name != NULL; name = tree_next(&names)) {
        if (name[0] != '.') {
            TRY(examine_file(r, dir, name, in_new));
        }
    }
    return OK;
}

/* Every rename that can hide a file ends in cur. */
static enum err run_round(struct scan_round *r, const struct file_dirs *dirs)
{
    struct stat before;
    struct stat after;
    r->scan->round++;
    TRY(tree_stat(&dirs->cur, ".", &before, r->why));
    r->recent = !file_is_settled(&before);
    TRY(examine_directory(r, &dirs->cur, false));
    TRY(examine_directory(r, &dirs->fresh, true));
    TRY(tree_stat(&dirs->cur, ".", &after, r->why));
    r->changed = before.st_ctim.tv_sec != after.st_ctim.tv_sec || before.st_ctim.tv_nsec != after.st_ctim.tv_nsec;
    return OK;
}

static bool round_is_last(const struct scan_round *r)
{
    const struct file_list *s = r->scan;
    size_t found = 0;
    for (size_t i = 0; i < s->n; i++) {
        found += s->files[i]->name != NULL;
    }
    if (found == s->n) {
        return true;
    }
    const bool quiet = !r->changed && (!r->recent || s->round > 1);
    return !r->lost && (quiet || s->round >= BUSY_ROUNDS);
}

/* --- the result --- */

static int compare_unrecorded(const void *x, const void *y)
{
    const struct listed_file *a = *(struct listed_file *const *)x;
    const struct listed_file *b = *(struct listed_file *const *)y;
    if (a->modified.tv_sec != b->modified.tv_sec) {
        return a->modified.tv_sec < b->modified.tv_sec ? -1 : 1;
    }
    const int order = slice_cmp(a->record.base, b->record.base);
    return order != 0 ? order : strcmp(a->name, b->name);
}

/* A server that moves a file by link and unlink can leave it under both names. The last one has the flags. */
static void drop_second_names(struct file_list *s)
{
    size_t kept = s->n_recorded;
    for (size_t i = kept; i < s->n; i++) {
        const struct listed_file *next = i + 1 < s->n ? s->files[i + 1] : NULL;
        if (next == NULL || next->inode != s->files[i]->inode ||
            !slice_eq(next->record.base, s->files[i]->record.base)) {
            s->files[kept++] = s->files[i];
        }
    }
    s->n = kept;
}

static enum err keep_found(const struct scan_round *r, struct file_list *out)
{
    struct file_list s = *r->scan;
    s.files = arena_calloc(s.arena, s.n + r->n_unrecorded + 1, sizeof(struct listed_file *));
    TRY_ALLOC(s.files);
    s.n = 0;
    for (size_t i = 0; i < r->scan->n; i++) {
        if (r->scan->files[i]->name != NULL) {
            s.files[s.n++] = r->scan->files[i];
        }
    }
    s.n_recorded = s.n;
    for (struct listed_file *f = r->unrecorded; f != NULL; f = f->next) {
        s.files[s.n++] = f;
    }
    qsort(s.files + s.n_recorded, r->n_unrecorded, sizeof(struct listed_file *), compare_unrecorded);
    drop_second_names(&s);
    TRY(index_files(&s));
    *out = s;
    return OK;
}

enum err file_list_read(const struct file_dirs *dirs, const struct uidlist *uidlist, struct arena *arena,
                        struct file_list *out, struct buf *why)
{
    struct file_list s = {.arena = arena, .n = uidlist->n, .n_recorded = uidlist->n};
    struct listed_file *files = arena_calloc(arena, s.n + 1, sizeof(*files));
    s.files = arena_calloc(arena, s.n + 1, sizeof(struct listed_file *));
    if (files == NULL || s.files == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < s.n; i++) {
        files[i].record = uidlist->records[i];
        s.files[i] = &files[i];
    }
    TRY(index_files(&s));
    while (s.round < FILE_LIST_ROUNDS_MAX) {
        struct scan_round r = {.scan = &s, .why = why};
        TRY(run_round(&r, dirs));
        if (round_is_last(&r)) {
            return keep_found(&r, out);
        }
    }
    return EXPLAIN(why, ERR_UNAVAILABLE,
                   "%s: the files in this directory are being renamed faster than they can be listed", dirs->cur.path);
}

static enum err relocate_files(struct file_list *s, const struct tree_dir *dir, bool in_new, struct buf *why)
{
    if (dir->fd < 0) {
        return OK;
    }
    SCOPED_NAMES(names);
    TRY(tree_names(dir, &names, why));
    for (const char *name = tree_next(&names); name != NULL; name = tree_next(&names)) {
        struct listed_file *f = file_list_find(s, slice_str(name));
        if (f != NULL) {
            TRY(mark_file_seen(s, f, name, in_new));
        }
    }
    return OK;
}

/* A file that moves from new to cur meanwhile is seen in at least one of them. */
enum err file_list_refresh(struct file_list *s, const struct file_dirs *dirs, struct buf *why)
{
    s->round++;
    TRY(relocate_files(s, &dirs->fresh, true, why));
    return relocate_files(s, &dirs->cur, false, why);
}
