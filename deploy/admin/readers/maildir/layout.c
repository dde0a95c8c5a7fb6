#include "deploy/admin/readers/maildir/layout.h"

#include "deploy/admin/readers/maildir/files/findings.h"
#include "deploy/admin/readers/maildir/format/disk_name.h"
#include "deploy/admin/readers/maildir/format/lines.h"

#define SUBSCRIPTIONS_BYTES_MAX ((size_t)1024 * 1024)

/* The file has a tab or "/" between the levels. */
static bool is_subscribed_path(struct slice subscriptions, struct slice path)
{
    while (subscriptions.n > 0) {
        const struct slice line = lines_take(&subscriptions);
        size_t same = 0;
        while (line.n == path.n && same < line.n &&
               (line.p[same] == path.p[same] || (line.p[same] == '\t' && path.p[same] == '/'))) {
            same++;
        }
        if (same == path.n) {
            return true;
        }
    }
    return false;
}

/* The name in which the paths of all mailboxes end, or NULL. */
static const char *common_last_name(const struct walk_entry *entries)
{
    const char *common = NULL;
    for (const struct walk_entry *e = entries; e != NULL; e = e->next) {
        const char *slash = strrchr(e->path, '/');
        if (e->kind != WALK_FOLDER) {
            continue;
        }
        if (slash == NULL || (common != NULL && strcmp(common, slash + 1) != 0)) {
            return NULL;
        }
        common = slash + 1;
    }
    return common;
}

/* Work/2020 alone is a folder. It takes INBOX, a subscription or a usual name to show that it is the folder Work. */
static void dirname_find(const struct tree_dir *root, const struct walk_entry *entries, struct slice subscriptions,
                         struct layout *io)
{
    const char *name = common_last_name(entries);
    if (name == NULL) {
        return;
    }
    bool likely = slice_iamong(slice_str(name), "mail mails maildir dbox-mails ");
    bool is_folder = false;
    for (const struct walk_entry *e = entries; e != NULL; e = e->next) {
        if (e->kind != WALK_FOLDER) {
            continue;
        }
        const struct slice parent = slice_make(e->path, strlen(e->path) - strlen(name) - 1);
        if (slice_ieq_str(parent, "INBOX") && !tree_has(root, "cur")) {
            io->dirname = name;
            return;
        }
        likely = likely || is_subscribed_path(subscriptions, parent);
        is_folder = is_folder || is_subscribed_path(subscriptions, slice_str(e->path));
    }
    if (likely && !is_folder) {
        io->dirname = name;
        io->dirname_guessed = true;
    }
}

/* Dovecot and Courier put this file into each folder of Maildir++, and into no other. */
static bool is_marked_as_plus_plus(const struct tree_dir *root, const char *path)
{
    SCOPED_BUF(ignored, FINDINGS_BYTES_MAX);
    SCOPED_DIR(dir);
    return tree_open(root, path, &dir, &ignored) == OK && tree_has(&dir, "maildirfolder");
}

/* In the layout fs a name may begin with a dot too. It is then subscribed with that dot, or has others beside it. */
static void folder_styles_find(const struct tree_dir *root, const struct walk_entry *entries,
                               struct slice subscriptions, struct layout *io)
{
    for (const struct walk_entry *e = entries; e != NULL; e = e->next) {
        if (e->kind == WALK_FOLDER && e->path[0] != '.' && !slice_ieq_str(slice_str(e->path), "INBOX")) {
            io->fs = e->path;
        }
    }
    for (const struct walk_entry *e = entries; e != NULL && io->plus_plus == NULL; e = e->next) {
        if (e->kind != WALK_FOLDER || e->path[0] != '.' || strchr(e->path, '/') != NULL ||
            slice_ieq_str(slice_str(e->path), ".INBOX")) {
            continue;
        }
        if (is_marked_as_plus_plus(root, e->path) ||
            (io->fs == NULL && !is_subscribed_path(subscriptions, slice_str(e->path)))) {
            io->plus_plus = e->path;
        }
    }
}

struct layout layout_of(const struct tree_dir *root, const struct walk_entry *entries)
{
    struct layout layout = {.dirname = ""};
    SCOPED_BUF(ignored, FINDINGS_BYTES_MAX);
    SCOPED_BUF(subscriptions, SUBSCRIPTIONS_BYTES_MAX);
    if (tree_read(root, DISK_NAME_SUBSCRIPTIONS, &subscriptions, &ignored) != OK) {
        buf_reset(&subscriptions);
    }
    dirname_find(root, entries, buf_slice(&subscriptions), &layout);
    folder_styles_find(root, entries, buf_slice(&subscriptions), &layout);
    return layout;
}
