#include "deploy/admin/readers/maildir/maildir_writer.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "deploy/admin/readers/maildir/files/findings.h"
#include "deploy/admin/readers/maildir/files/walk.h"
#include "deploy/admin/readers/maildir/writing.h"
#include "proto/base/explain.h"

#define ACCOUNT_ARENA_BYTES ((size_t)1024 * 1024 * 1024)
#define FOLDER_ARENA_BYTES ((size_t)8 * 1024 * 1024 * 1024)
#define SUBSCRIPTIONS_FILE_BYTES_MAX ((size_t)64 * 1024 * 1024)

struct planned_folder {
    const struct reader_folder *folder;
    struct disk_name name;
};

struct export_run {
    struct writing w;
    struct arena arena;
    struct reader_account account;
    struct planned_folder *plan; /* one for each folder, by path */
    struct slice marker;         /* the content of DISK_NAME_MARKER */
    struct tree_dir home;        /* above the Maildir; its fd is -1 unless scripts are written */
    struct tree_dir scripts;
    bool failed; /* a folder could not be written */
};

static void export_run_fini(struct export_run *x)
{
    tree_close(&x->w.root);
    tree_close(&x->home);
    tree_close(&x->scripts);
    arena_fini(&x->arena);
}

/* --- where each folder goes --- */

static int compare_planned(const void *a, const void *b)
{
    return strcmp(((const struct planned_folder *)a)->name.path, ((const struct planned_folder *)b)->name.path);
}

static enum err plan_folder(struct export_run *x, struct planned_folder *p)
{
    TRY(disk_name_encode(p->folder->name, x->w.naming, &x->arena, &p->name));
    if (p->folder->noselect) {
        return OK;
    }
    if (p->name.has_dot && !x->w.naming.fs) {
        return EXPLAIN(x->w.why, ERR_UNSUPPORTED, "the folder %s has a dot in its name, which needs --layout fs",
                       p->folder->name);
    }
    if (p->name.altered) {
        findings_report(&x->w.how->options, READER_NOTE,
                        "the folder %s is written as %s, because its name is not valid in a Maildir", p->folder->name,
                        p->name.client);
    }
    return OK;
}

static enum err plan_folders(struct export_run *x)
{
    const size_t n = x->account.n_folders;
    x->plan = arena_calloc(&x->arena, n + 1, sizeof(*x->plan));
    TRY_ALLOC(x->plan);
    for (size_t i = 0; i < n; i++) {
        x->plan[i].folder = &x->account.folders[i];
        TRY(plan_folder(x, &x->plan[i]));
    }
    qsort(x->plan, n, sizeof(*x->plan), compare_planned);
    for (size_t i = 1; i < n; i++) {
        if (compare_planned(&x->plan[i - 1], &x->plan[i]) == 0) {
            return EXPLAIN(x->w.why, ERR_UNSUPPORTED,
                           "the folders %s and %s would have the same name on disk; rename one of them",
                           x->plan[i - 1].folder->name, x->plan[i].folder->name);
        }
    }
    return OK;
}

/* --- whose the directories are --- */

static bool has_our_marker(const struct tree_dir *dir, struct slice marker)
{
    SCOPED_BUF(text, FINDINGS_BYTES_MAX);
    SCOPED_BUF(ignored, FINDINGS_BYTES_MAX);
    return tree_read(dir, DISK_NAME_MARKER, &text, &ignored) == OK && slice_eq(buf_slice(&text), marker);
}

/* The marker of the scripts lacks the layout, so that a home can be exported anew in the other one. */
static struct slice scripts_marker(const struct export_run *x)
{
    return slice_sub(x->marker, 0, slice_find(x->marker, '\n') + 1);
}

static enum err refuse_unless_empty(const struct tree_dir *dir, const char *advice, struct buf *why)
{
    SCOPED_NAMES(names);
    TRY(tree_names(dir, &names, why));
    for (const char *name = tree_next(&names); name != NULL; name = tree_next(&names)) {
        if (strcmp(name, OUTPUT_TEMPORARY) != 0 && strcmp(name, "lost+found") != 0) {
            return EXPLAIN(why, ERR_NONEMPTY, "%s is not empty, and is not an earlier export of this account%s",
                           dir->path, advice);
        }
    }
    return OK;
}

/* An account without scripts touches only those that an earlier export wrote. */
static enum err check_script_directory(struct export_run *x, bool *out_writes)
{
    struct buf *why = x->w.why;
    const bool needed = x->account.n_scripts > 0;
    SCOPED_BUF(ignored, FINDINGS_BYTES_MAX);
    SCOPED_DIR(dir);
    const bool ours =
        tree_open(&x->w.root, "../" WRITING_SCRIPTS, &dir, &ignored) == OK && has_our_marker(&dir, scripts_marker(x));
    *out_writes = x->account.has_scripts && (ours || needed);
    if (!*out_writes) {
        return OK;
    }
    TRY(tree_open(&x->w.root, "..", &x->home, why));
    if (!ours && tree_has(&x->home, WRITING_SCRIPTS)) {
        tree_close(&dir);
        TRY(tree_open(&x->home, WRITING_SCRIPTS, &dir, why));
        TRY(refuse_unless_empty(&dir, "; give each account a directory of its own, such as NAME/Maildir", why));
    }
    return maildir_write_scripts_check(&x->home, ours, why);
}

static enum err claim_directories(struct export_run *x)
{
    const struct maildir_export *how = x->w.how;
    struct tree_dir *root = &x->w.root;
    x->marker = slice_str(arena_printf(&x->arena, "%s\n%s\n", how->options.address, how->fs ? "fs" : "maildir++"));
    if (x->marker.n == 0) {
        return ERR_NOMEM;
    }
    TRY(tree_make_path(how->dir, root, x->w.why));
    if (flock(root->fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        return EXPLAIN(x->w.why, ERR_LOCKED, "another export is writing to %s", root->path);
    }
    if (!has_our_marker(root, x->marker)) {
        TRY(refuse_unless_empty(root, " in this layout", x->w.why));
    }
    bool writes_scripts;
    TRY(check_script_directory(x, &writes_scripts));
    TRY(output_replace(root, DISK_NAME_MARKER, x->marker, x->w.why));
    if (writes_scripts) {
        TRY(output_directory(&x->home, WRITING_SCRIPTS, &x->scripts, x->w.why));
        TRY(output_replace(&x->scripts, DISK_NAME_MARKER, scripts_marker(x), x->w.why));
        TRY(output_sync(&x->scripts, x->w.why));
    }
    return output_sync(root, x->w.why);
}

/* --- folders --- */

static enum err skip_folder(struct export_run *x, enum err e)
{
    findings_problem(&x->w.how->options, e, x->w.why);
    x->failed = true;
    return OK;
}

static enum err list_for_export(struct writing *w, const struct planned_folder *p, struct arena *arena,
                                struct reader_list *out)
{
    const struct reader_ops *ops = w->from->ops;
    TRY(ops->list(w->from, p->folder, arena, out, w->why));
    if (p->name.path[0] == '\0' && ops->pop3 != NULL) {
        return ops->pop3(w->from, out, arena, w->why);
    }
    return OK;
}

static enum err export_folder(struct export_run *x, const struct planned_folder *p)
{
    struct writing *w = &x->w;
    if (p->folder->noselect) {
        SCOPED_DIR(dir);
        return w->naming.fs ? output_directory(&w->root, p->name.path, &dir, w->why) : OK;
    }
    SCOPED_ARENA(arena, FOLDER_ARENA_BYTES);
    struct reader_list list;
    enum err e = list_for_export(w, p, &arena, &list);
    if (e != OK) {
        return skip_folder(x, e);
    }
    e = maildir_write_folder(w, p->folder, p->name.path, &list, &arena);
    if (e == ERR_NONEMPTY) {
        return skip_folder(x, e);
    }
    TRY(e);
    w->counts.folders++;
    return w->how->folder_done(w->how->options.user, p->name.client, &list);
}

/* A directory that still has something in it stays. */
static enum err remove_directory(struct export_run *x, const char *path)
{
    const char *slash = strrchr(path, '/');
    const size_t above = slash == NULL ? 0 : (size_t)(slash - path) + 1;
    const char *parent = arena_slice_str(&x->arena, slice_make(path, above));
    TRY_ALLOC(parent);
    SCOPED_DIR(dir);
    TRY(tree_open(&x->w.root, parent, &dir, x->w.why));
    if (unlinkat(dir.fd, path + above, AT_REMOVEDIR) == 0) {
        return output_sync(&dir, x->w.why);
    }
    return OK;
}

static enum err remove_if_gone(struct export_run *x, const struct walk_entry *entry)
{
    const struct planned_folder key = {.name.path = entry->path};
    const struct planned_folder *p = bsearch(&key, x->plan, x->account.n_folders, sizeof(key), compare_planned);
    if (entry->kind == WALK_LINK || (p != NULL && !p->folder->noselect)) {
        return OK;
    }
    if (entry->kind == WALK_FOLDER) {
        const enum err e = maildir_write_folder_remove(&x->w, entry->path);
        if (e == ERR_NONEMPTY) {
            return skip_folder(x, e);
        }
        TRY(e);
    }
    if (p == NULL || !x->w.naming.fs) {
        return remove_directory(x, entry->path);
    }
    return OK;
}

/* After a failure nothing is removed: it could be the only copy here of a folder that was renamed. */
static enum err remove_gone_folders(struct export_run *x)
{
    struct walk_entry *entries = NULL;
    if (!x->failed) {
        TRY(walk_folders(&x->w.root, x->w.naming.fs, &x->arena, &entries, x->w.why));
    }
    for (const struct walk_entry *e = entries; e != NULL; e = e->next) {
        TRY(remove_if_gone(x, e));
    }
    return OK;
}

/* --- the account --- */

static enum err write_subscriptions(struct export_run *x)
{
    SCOPED_BUF(text, SUBSCRIPTIONS_FILE_BYTES_MAX);
    TRY(buf_append_str(&text, DISK_NAME_SUBSCRIPTIONS_HEADER "\n\n"));
    for (size_t i = 0; i < x->account.n_subscriptions; i++) {
        struct disk_name name;
        TRY(disk_name_encode(x->account.subscriptions[i], x->w.naming, &x->arena, &name));
        TRY(buf_printf(&text, "%s\n", name.subscription));
    }
    return output_replace(&x->w.root, DISK_NAME_SUBSCRIPTIONS, buf_slice(&text), x->w.why);
}

static enum err export_account(struct export_run *x)
{
    struct writing *w = &x->w;
    TRY(w->from->ops->account(w->from, &x->arena, &x->account, w->why));
    const char separator[] = {x->account.separator, '\0'};
    TRY(namespace_parse(x->account.prefix, separator, &w->naming.ns, w->why));
    TRY(plan_folders(x));
    TRY(claim_directories(x));
    for (size_t i = 0; i < x->account.n_folders; i++) {
        TRY(export_folder(x, &x->plan[i]));
    }
    TRY(remove_gone_folders(x));
    TRY(write_subscriptions(x));
    if (x->scripts.fd >= 0) {
        TRY(maildir_write_scripts(w, &x->home, &x->scripts, &x->account, &x->arena));
    }
    return output_sync(&w->root, w->why);
}

enum err maildir_export(struct mail_reader *from, const struct maildir_export *how, struct maildir_export_counts *out,
                        struct buf *why)
{
    SCOPED_BUF(reason, (size_t)2 * FINDINGS_BYTES_MAX);
    SCOPED(export_run_fini)
    struct export_run x = {.w = {.from = from, .how = how, .naming.fs = how->fs, .root.fd = -1, .why = &reason},
                           .home.fd = -1,
                           .scripts.fd = -1};
    arena_init(&x.arena, ACCOUNT_ARENA_BYTES);
    const enum err e = export_account(&x);
    if (e != OK) {
        const struct slice text = reason.len > 0 ? buf_slice(&reason) : slice_str(err_text(e));
        return EXPLAIN(why, e, "%.*s", (int)text.n, (const char *)text.p);
    }
    *out = x.w.counts;
    return OK;
}
