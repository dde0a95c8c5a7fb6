#include "deploy/admin/readers/maildir/files/walk.h"

#include "deploy/admin/readers/maildir/format/disk_name.h"
#include "deploy/admin/readers/maildir/format/uidlist.h"
#include "storage/mailbox/name.h"

struct folder_walk {
    bool fs;
    struct arena *arena;
    struct walk_entry *found;
    struct buf *why;
};

static enum err walk_children(struct folder_walk *w, const struct tree_dir *dir, const char *path, unsigned depth);

/* Dovecot renames a folder to "..DOVECOT-TRASHED" before it deletes it. */
static bool may_name_folder(const char *name, bool fs)
{
    if (strncmp(name, "..DOVECOT-", 10) == 0) {
        return false;
    }
    return fs ? !disk_name_holds_messages(slice_str(name)) : name[0] == '.';
}

static enum err walk_directory(struct folder_walk *w, const struct tree_dir *parent, const char *name,
                               struct walk_entry *entry, unsigned depth)
{
    const size_t said = w->why->len;
    SCOPED_DIR(dir);
    const enum err e = tree_open(parent, name, &dir, w->why);
    if (e != OK && !w->fs) {
        /* It hides no other folder, so only its own list has to fail. */
        buf_truncate(w->why, said);
        return OK;
    }
    TRY(e);
    if (!tree_has(&dir, "cur") && !tree_has(&dir, UIDLIST_FILE) && !tree_has(&dir, "new") &&
        !tree_has(&dir, UIDLIST_COURIER_FILE) && (w->fs || !tree_has(&dir, "maildirfolder"))) {
        entry->kind = WALK_DIRECTORY;
    }
    if (w->fs && depth <= NAME_DEPTH_MAX) {
        return walk_children(w, &dir, entry->path, depth + 1);
    }
    return OK;
}

static enum err walk_child(struct folder_walk *w, const struct tree_dir *parent, const char *path, const char *name,
                           unsigned depth)
{
    struct stat st;
    const enum err e = tree_stat(parent, name, &st, w->why);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    if (!S_ISDIR(st.st_mode) && !S_ISLNK(st.st_mode)) {
        return OK;
    }
    struct walk_entry *entry = arena_alloc(w->arena, sizeof(*entry));
    const char *whole = arena_printf(w->arena, "%s%s%s", path, depth > 1 ? "/" : "", name);
    if (entry == NULL || whole == NULL) {
        return ERR_NOMEM;
    }
    *entry = (struct walk_entry){whole, WALK_FOLDER, st.st_dev, st.st_ino, w->found};
    w->found = entry;
    if (S_ISLNK(st.st_mode)) {
        entry->kind = WALK_LINK;
        return OK;
    }
    return walk_directory(w, parent, name, entry, depth);
}

static enum err walk_children(struct folder_walk *w, const struct tree_dir *dir, const char *path, unsigned depth)
{
    SCOPED_NAMES(names);
    TRY(tree_names(dir, &names, w->why));
    for (const char *name = tree_next(&names); name != NULL; name = tree_next(&names)) {
        if (may_name_folder(name, w->fs)) {
            TRY(walk_child(w, dir, path, name, depth));
        }
    }
    return OK;
}

enum err walk_folders(const struct tree_dir *root, bool fs, struct arena *arena, struct walk_entry **out,
                      struct buf *why)
{
    struct folder_walk w = {.fs = fs, .arena = arena, .why = why};
    TRY(walk_children(&w, root, "", 1));
    *out = w.found;
    return OK;
}
