/* A message's file is named "<date>.U<uid>V<uidvalidity>.pillarbox,S=<bytes>,W=<octets>". So a later run knows its own
 * files, and which of them it can keep. A file gets into cur only when it is whole on disk. */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "deploy/admin/readers/maildir/files/findings.h"
#include "deploy/admin/readers/maildir/format/lines.h"
#include "deploy/admin/readers/maildir/format/octets.h"
#include "deploy/admin/readers/maildir/format/uidlist.h"
#include "deploy/admin/readers/maildir/write_lists.h"
#include "deploy/admin/readers/maildir/writing.h"
#include "proto/base/explain.h"

#define OUR_MARK ".pillarbox,S="
#define UNFINISHED_MAX 256 /* files that are on their way to the disk at once */
#define LIST_FILE_BYTES_MAX ((size_t)1024 * 1024 * 1024)
#define LEFT_OUT_BYTES_MAX ((size_t)1024 * 1024)

enum { DIR_CUR, DIR_NEW, DIR_TMP, DIRS };
static const char *const message_dirs[DIRS] = {"cur", "new", "tmp"};

struct folder_writing {
    struct writing *w;
    const struct reader_list *list;
    struct arena *arena;
    struct tree_dir dir;
    struct tree_dir dirs[DIRS];
    struct letters_table table;
    const char **bases;                /* for each message that has a file */
    size_t unfinished[UNFINISHED_MAX]; /* indexes of messages in tmp */
    size_t n_unfinished;
};

#define SCOPED_FOLDER_WRITING(f, ...)                                                                                  \
    SCOPED(folder_writing_fini)                                                                                        \
    struct folder_writing f = {.dir.fd = -1, .dirs = {{.fd = -1}, {.fd = -1}, {.fd = -1}}, __VA_ARGS__}

static void folder_writing_fini(struct folder_writing *f)
{
    tree_close(&f->dir);
    for (size_t i = 0; i < DIRS; i++) {
        tree_close(&f->dirs[i]);
    }
}

static void advance_export(const struct writing *w, size_t messages)
{
    if (w->how->advance != NULL) {
        w->how->advance(w->how->options.user, messages);
    }
}

/* --- names --- */

static bool is_exported_file(const char *name)
{
    return strstr(name, OUR_MARK) != NULL;
}

/* Up to the size. */
static void name_start(const struct folder_writing *f, const struct reader_message *m, char out[NAME_MAX])
{
    (void)snprintf(out, NAME_MAX, "%lld.U%uV%u" OUR_MARK, (long long)m->internal_s, m->uid, f->list->uidvalidity);
}

/* The name ends with a NUL. */
static enum err name_with_letters(const struct folder_writing *f, size_t index, struct buf *out)
{
    TRY(buf_append_str(out, f->bases[index]));
    TRY(letters_write(write_lists_letters(&f->table, &f->list->messages[index]), out));
    return buf_append_u8(out, '\0');
}

static int compare_with_uid(const void *key, const void *message)
{
    const uint32_t a = *(const uint32_t *)key;
    const uint32_t b = ((const struct reader_message *)message)->uid;
    return (a > b) - (a < b);
}

/* The listed message of which this file is a whole copy, or NULL. */
static const struct reader_message *message_of_file(const struct folder_writing *f, const char *name,
                                                    const struct stat *st)
{
    struct slice rest = slice_str(name);
    (void)piece_cut(&rest, 'U');
    uint32_t uid;
    if (f->list->n == 0 || !lines_number(piece_cut(&rest, 'V'), &uid)) {
        return NULL;
    }
    const struct reader_message *m = bsearch(&uid, f->list->messages, f->list->n, sizeof(*m), compare_with_uid);
    if (m == NULL) {
        return NULL;
    }
    char start[NAME_MAX];
    name_start(f, m, start);
    (void)piece_cut(&rest, '=');
    uint32_t bytes;
    const bool same = strncmp(name, start, strlen(start)) == 0 && lines_number(piece_cut(&rest, ','), &bytes) &&
                      (m->size == 0 || m->size == bytes) && S_ISREG(st->st_mode) && st->st_size == bytes &&
                      st->st_mtim.tv_sec == m->internal_s;
    return same ? m : NULL;
}

/* --- the files of an earlier run --- */

static enum err refuse_foreign_mail(const struct folder_writing *f, size_t which)
{
    SCOPED_NAMES(names);
    TRY(tree_names(&f->dirs[which], &names, f->w->why));
    for (const char *name = tree_next(&names); name != NULL; name = tree_next(&names)) {
        if (name[0] != '.' && !is_exported_file(name)) {
            return EXPLAIN(f->w->why, ERR_NONEMPTY,
                           "%s is left unchanged, because it contains a message file that no export wrote: %s/%s",
                           f->dir.path, message_dirs[which], name);
        }
    }
    return OK;
}

static enum err open_message_dirs(struct folder_writing *f, const char *path)
{
    TRY(output_directory(&f->w->root, path, &f->dir, f->w->why));
    for (size_t i = 0; i < DIRS; i++) {
        TRY(output_directory(&f->dir, message_dirs[i], &f->dirs[i], f->w->why));
    }
    TRY(refuse_foreign_mail(f, DIR_CUR));
    return refuse_foreign_mail(f, DIR_NEW);
}

static enum err keep_or_remove_file(struct folder_writing *f, size_t which, const char *name)
{
    const struct tree_dir *dir = &f->dirs[which];
    struct stat st;
    TRY(tree_stat(dir, name, &st, f->w->why));
    const struct reader_message *m = message_of_file(f, name, &st);
    if (which != DIR_CUR || m == NULL || f->bases[m - f->list->messages] != NULL) {
        f->w->counts.removed += which != DIR_TMP;
        return output_remove(dir, name, f->w->why);
    }
    const size_t index = (size_t)(m - f->list->messages);
    f->bases[index] = arena_slice_str(f->arena, slice_make(name, strcspn(name, ":")));
    TRY_ALLOC(f->bases[index]);
    SCOPED_BUF(wanted, PATH_MAX);
    TRY(name_with_letters(f, index, &wanted));
    const char *right = (const char *)buf_slice(&wanted).p;
    if (strcmp(name, right) == 0) {
        return OK;
    }
    if (tree_has(dir, right)) { /* a second copy, which is examined in its turn */
        f->bases[index] = NULL;
        return output_remove(dir, name, f->w->why);
    }
    f->w->counts.updated++;
    return renameat(dir->fd, name, dir->fd, right) == 0 ? OK : tree_fail(dir, name, f->w->why);
}

static enum err keep_or_remove_files(struct folder_writing *f, size_t which)
{
    SCOPED_NAMES(names);
    TRY(tree_names(&f->dirs[which], &names, f->w->why));
    for (const char *name = tree_next(&names); name != NULL; name = tree_next(&names)) {
        if (is_exported_file(name)) {
            TRY(keep_or_remove_file(f, which, name));
        }
    }
    return OK;
}

/* --- new files --- */

static enum err finish_files(struct folder_writing *f)
{
    SCOPED_BUF(name, PATH_MAX);
    for (size_t i = 0; i < f->n_unfinished; i++) {
        buf_reset(&name);
        TRY(name_with_letters(f, f->unfinished[i], &name));
        TRY(output_finish(&f->dirs[DIR_TMP], f->bases[f->unfinished[i]], &f->dirs[DIR_CUR],
                          (const char *)buf_slice(&name).p, f->w->why));
    }
    f->n_unfinished = 0;
    return OK;
}

static enum err write_body_file(void *user, const struct reader_body *body)
{
    struct folder_writing *f = user;
    const struct reader_message *m = body->message;
    advance_export(f->w, 1);
    if (body->err == ERR_EXPUNGED) {
        return OK;
    }
    if (body->err != OK) {
        findings_report(&f->w->how->options, READER_PROBLEM,
                        "%s lacks UID %u, because that message could not be exported: %s", f->dir.path, m->uid,
                        body->why);
        return OK;
    }
    char start[NAME_MAX];
    name_start(f, m, start);
    const size_t index = (size_t)(m - f->list->messages);
    const size_t bytes = body->octets.n;
    f->bases[index] = arena_printf(f->arena, "%s%zu,W=%zu", start, bytes, bytes + octets_bare_lfs(body->octets));
    TRY_ALLOC(f->bases[index]);
    TRY(output_begin(&f->dirs[DIR_TMP], f->bases[index], body->octets, &m->internal_s, f->w->why));
    f->w->counts.added++;
    f->w->counts.bytes += bytes;
    f->unfinished[f->n_unfinished++] = index;
    return f->n_unfinished == UNFINISHED_MAX ? finish_files(f) : OK;
}

static enum err write_missing_files(struct folder_writing *f, const struct reader_folder *folder)
{
    const struct reader_message **wanted = arena_calloc(f->arena, f->list->n + 1, sizeof(struct reader_message *));
    TRY_ALLOC(wanted);
    size_t n = 0;
    for (size_t i = 0; i < f->list->n; i++) {
        if (f->bases[i] == NULL) {
            wanted[n++] = &f->list->messages[i];
        }
    }
    advance_export(f->w, f->list->n - n);
    if (n > 0) {
        TRY(f->w->from->ops->bodies(f->w->from, folder, wanted, n, write_body_file, f, f->w->why));
    }
    TRY(finish_files(f));
    for (size_t i = 0; i < f->list->n; i++) {
        f->w->counts.messages += f->bases[i] != NULL;
    }
    return output_sync(&f->dirs[DIR_CUR], f->w->why);
}

/* --- a folder --- */

static enum err write_keywords_file(struct folder_writing *f)
{
    SCOPED_BUF(text, LEFT_OUT_BYTES_MAX);
    TRY(write_lists_keywords(f->list, &f->table, &text));
    if (text.len > 0) {
        findings_report(&f->w->how->options, READER_NOTE,
                        "%s: a Maildir supports only 26 keywords per folder, so these are left out:%.*s", f->dir.path,
                        (int)text.len, (const char *)buf_slice(&text).p);
    }
    buf_reset(&text);
    TRY(letters_table_write(&f->table, &text));
    if (text.len == 0) {
        return output_remove(&f->dir, LETTERS_FILE, f->w->why);
    }
    return output_replace(&f->dir, LETTERS_FILE, buf_slice(&text), f->w->why);
}

static enum err write_uidlist_file(struct folder_writing *f, const char *path)
{
    if (f->list->uidvalidity == 0) {
        return output_remove(&f->dir, UIDLIST_FILE, f->w->why);
    }
    SCOPED_BUF(text, LIST_FILE_BYTES_MAX);
    SCOPED_BUF(seed, (size_t)2 * PATH_MAX);
    TRY(buf_printf(&seed, "%s/%s", f->w->how->options.address, path));
    TRY(write_lists_uidlist(f->list, f->bases, path[0] == '\0', buf_slice(&seed), f->arena, &text));
    return output_replace(&f->dir, UIDLIST_FILE, buf_slice(&text), f->w->why);
}

enum err maildir_write_folder(struct writing *w, const struct reader_folder *folder, const char *path,
                              const struct reader_list *list, struct arena *arena)
{
    SCOPED_FOLDER_WRITING(f, .w = w, .list = list, .arena = arena);
    f.bases = arena_calloc(arena, list->n + 1, sizeof(*f.bases));
    TRY_ALLOC(f.bases);
    TRY(open_message_dirs(&f, path));
    TRY(write_keywords_file(&f));
    for (size_t i = 0; i < DIRS; i++) {
        TRY(keep_or_remove_files(&f, i));
    }
    TRY(write_missing_files(&f, folder));
    TRY(write_uidlist_file(&f, path));
    if (path[0] != '\0' && !w->naming.fs) {
        TRY(output_replace(&f.dir, "maildirfolder", slice_str(""), w->why));
    }
    return output_sync(&f.dir, w->why);
}

/* Also the indexes, if Dovecot has read the export. Directories are other folders, and stay. */
static enum err remove_folder_files(const struct folder_writing *f)
{
    SCOPED_NAMES(names);
    TRY(tree_names(&f->dir, &names, f->w->why));
    for (const char *name = tree_next(&names); name != NULL; name = tree_next(&names)) {
        struct stat st;
        TRY(tree_stat(&f->dir, name, &st, f->w->why));
        if (!S_ISDIR(st.st_mode) && (strncmp(name, "dovecot", 7) == 0 || strcmp(name, "maildirfolder") == 0)) {
            TRY(output_remove(&f->dir, name, f->w->why));
        }
    }
    return OK;
}

enum err maildir_write_folder_remove(struct writing *w, const char *path)
{
    const struct reader_list none = {0};
    SCOPED_FOLDER_WRITING(f, .w = w, .list = &none);
    TRY(open_message_dirs(&f, path));
    for (size_t i = 0; i < DIRS; i++) {
        TRY(keep_or_remove_files(&f, i));
    }
    TRY(remove_folder_files(&f));
    for (size_t i = 0; i < DIRS; i++) {
        (void)unlinkat(f.dir.fd, message_dirs[i], AT_REMOVEDIR);
    }
    return output_sync(&f.dir, w->why);
}
