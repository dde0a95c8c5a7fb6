#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "deploy/admin/readers/maildir/courier.h"
#include "deploy/admin/readers/maildir/files/findings.h"
#include "deploy/admin/readers/maildir/files/side_file.h"
#include "deploy/admin/readers/maildir/files/walk.h"
#include "deploy/admin/readers/maildir/format/letters.h"
#include "deploy/admin/readers/maildir/format/lines.h"
#include "deploy/admin/readers/maildir/read_names.h"
#include "deploy/admin/readers/maildir/reading.h"
#include "proto/base/explain.h"
#include "proto/base/hash.h"
#include "proto/mail/flags.h"

#define FOLDERS_BYTES_MAX ((size_t)64 * 1024 * 1024)
#define SUBSCRIPTIONS_BYTES_MAX ((size_t)16 * 1024 * 1024)
#define RECORD_BYTES 56 /* of a usual line of a uidlist */
#define ACL_FILE "dovecot-acl"

struct folder_search {
    struct reading *r;
    struct arena *arena;
    const struct walk_entry *entries;
    struct name_settings settings;
    const char *inbox; /* its path */
    struct buf found;  /* of struct reader_folder */
    struct buf *why;
};

static const struct {
    const char *name;
    uint32_t use;
} uses_by_name[] = {{"Sent", SPECIAL_USE_SENT},     {"Sent Messages", SPECIAL_USE_SENT},
                    {"Drafts", SPECIAL_USE_DRAFTS}, {"Trash", SPECIAL_USE_TRASH},
                    {"Junk", SPECIAL_USE_JUNK},     {"Archive", SPECIAL_USE_ARCHIVE}};

/* All that `list` reads lies in one of these. */
static const char *const watched[] = {UIDLIST_FILE, UIDLIST_COURIER_FILE, "cur",       "new",
                                      LETTERS_FILE, COURIER_KEYWORDS,     COURIER_POP3};

static void folder_search_fini(struct folder_search *s)
{
    buf_fini(&s->found);
}

/* --- which folders there are --- */

/* path: NULL for a name that is no mailbox. */
static enum err add_found_folder(struct folder_search *s, const char *name, const char *path)
{
    const struct reader_folder folder = {.name = name, .origin = path, .noselect = path == NULL, .own = (void *)path};
    TRY(buf_append(&s->found, &folder, sizeof(folder)));
    for (const char *slash = strchr(name, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        const struct reader_folder parent = {
            .name = arena_slice_str(s->arena, slice_make(name, (size_t)(slash - name))), .noselect = true};
        TRY_ALLOC(parent.name);
        TRY(buf_append(&s->found, &parent, sizeof(parent)));
    }
    return OK;
}

static bool has_messages_dir(const struct tree_dir *dir)
{
    return tree_has(dir, "cur") || tree_has(dir, UIDLIST_FILE);
}

/* Of several spellings the first by its bytes counts, which is INBOX. */
static enum err find_inbox_directory(struct folder_search *s)
{
    SCOPED_BUF(ignored, FINDINGS_BYTES_MAX);
    SCOPED_NAMES(names);
    TRY(tree_names(&s->r->root, &names, s->why));
    for (const char *name = tree_next(&names); name != NULL; name = tree_next(&names)) {
        SCOPED_DIR(dir);
        if (!slice_iamong(slice_str(name), "INBOX .INBOX ")) {
            continue;
        }
        const char *dirname = s->settings.dirname;
        const char *path = arena_printf(s->arena, dirname[0] == '\0' ? "%s%s" : "%s/%s", name, dirname);
        TRY_ALLOC(path);
        if (tree_open(&s->r->root, path, &dir, &ignored) == OK && (has_messages_dir(&dir) || tree_has(&dir, "new")) &&
            (s->inbox[0] == '\0' || strcmp(path, s->inbox) < 0)) {
            s->inbox = path;
        }
    }
    return OK;
}

/* INBOX is the Maildir itself, unless Dovecot's INBOX= or DIRNAME= has made it a folder. */
static enum err find_inbox_path(struct folder_search *s)
{
    const struct tree_dir *root = &s->r->root;
    s->inbox = "";
    if (has_messages_dir(root)) {
        return OK;
    }
    TRY(find_inbox_directory(s));
    if (s->inbox[0] != '\0') {
        return OK;
    }
    if (tree_has(root, "mailboxes")) {
        return EXPLAIN(
            s->why, ERR_UNSUPPORTED,
            "%s: this is not a Maildir; mdbox and sdbox can only be imported over IMAP (`source add --imap`)",
            root->path);
    }
    return EXPLAIN(s->why, ERR_NOTFOUND, "%s: this is not a Maildir, because it has no directory named cur",
                   root->path);
}

/* Where the home is the Maildir, the link to the active script lies among the folders. It outlasts its script, and in
 * a copy of the tree its absolute target is missing. Any other link without a target may be a disk that is not mounted.
 */
static bool is_link_to_script(const struct tree_dir *root, const char *path)
{
    char target[PATH_MAX] = "";
    if (readlinkat(root->fd, path, target, sizeof(target) - 1) < 0) {
        return false;
    }
    const char *suffix = strrchr(target, '.');
    return strcmp(path, ".dovecot.sieve") == 0 || (suffix != NULL && slice_iamong(slice_str(suffix), ".sieve .svbin "));
}

/* The path of the account's own folder at which a link points, or NULL. Only the target's status is read. */
static const char *linked_folder(const struct folder_search *s, const struct walk_entry *link)
{
    const struct tree_dir *root = &s->r->root;
    struct stat target;
    struct stat top;
    if (fstatat(root->fd, link->path, &target, 0) == 0 && fstat(root->fd, &top) == 0) {
        if (!S_ISDIR(target.st_mode)) {
            return NULL;
        }
        if (target.st_dev == top.st_dev && target.st_ino == top.st_ino) {
            return s->inbox;
        }
        for (const struct walk_entry *e = s->entries; e != NULL; e = e->next) {
            if (e->kind == WALK_FOLDER && e->device == target.st_dev && e->inode == target.st_ino) {
                return e->path;
            }
        }
    } else if (is_link_to_script(root, link->path)) {
        return NULL;
    }
    findings_report(&s->r->options, READER_PROBLEM,
                    "%s/%s is left out: it is a link that does not point to a folder of this account", root->path,
                    link->path);
    return NULL;
}

static enum err add_walked(struct folder_search *s, const struct walk_entry *entry)
{
    const struct reading *r = s->r;
    const char *path = entry->kind == WALK_LINK ? linked_folder(s, entry) : entry->path;
    if (path == NULL || strcmp(entry->path, s->inbox) == 0) {
        return OK;
    }
    if (entry->kind == WALK_DIRECTORY && !r->naming.fs) {
        findings_report(&r->options, READER_NOTE,
                        "%s/%s is left out: it is not a mailbox, because it has no directory named cur", r->root.path,
                        path);
        return OK;
    }
    const char *name;
    const enum err e = maildir_read_name(r, entry, s->settings, s->arena, &name);
    if (e == ERR_INVAL) {
        findings_report(&r->options, READER_PROBLEM,
                        "%s/%s is left out: its name is not UTF-8, has too many levels, or has a control character or "
                        "an empty part; rename it",
                        r->root.path, entry->path);
        return OK;
    }
    TRY(e);
    return add_found_folder(s, name, entry->kind == WALK_DIRECTORY ? NULL : path);
}

/* Of several with one name the first is kept. So a mailbox comes before a mere parent, INBOX before a folder of that
 * name, and modified UTF-7 before UTF-8. */
static int compare_found(const void *x, const void *y)
{
    const struct reader_folder *a = x;
    const struct reader_folder *b = y;
    const int order = strcmp(a->name, b->name);
    if (order != 0) {
        return order;
    }
    if (a->noselect || b->noselect) {
        return a->noselect - b->noselect;
    }
    return strcmp(a->own, b->own);
}

static bool has_any_message(const struct tree_dir *root, const char *path)
{
    SCOPED_BUF(ignored, FINDINGS_BYTES_MAX);
    SCOPED_DIR(folder);
    SCOPED_FILE_DIRS(dirs);
    SCOPED_NAMES(names);
    return tree_open(root, path, &folder, &ignored) != OK || file_dirs_open(&folder, &dirs, &ignored) != OK ||
           tree_names(&dirs.cur, &names, &ignored) != OK ||
           (dirs.fresh.fd >= 0 && tree_names(&dirs.fresh, &names, &ignored) != OK) || tree_next(&names) != NULL;
}

static enum err keep_one_of_each_name(struct folder_search *s, struct reader_account *account)
{
    struct reader_folder *all = (void *)s->found.base;
    const size_t n = s->found.len / sizeof(*all);
    qsort(all, n, sizeof(*all), compare_found);
    size_t kept = 1;
    for (size_t i = 1; i < n; i++) {
        const struct reader_folder *before = &all[kept - 1];
        if (strcmp(before->name, all[i].name) != 0) {
            all[kept++] = all[i];
        } else if (!all[i].noselect && strcmp(before->own, all[i].own) != 0 &&
                   has_any_message(&s->r->root, all[i].own)) {
            findings_report(&s->r->options, READER_PROBLEM, "%s/%s is left out: another folder is named %s; rename it",
                            s->r->root.path, (const char *)all[i].own, all[i].name);
        }
    }
    account->folders = arena_dup(s->arena, all, kept * sizeof(*all));
    account->n_folders = kept;
    TRY_ALLOC(account->folders);
    return OK;
}

/* --- what is known of a folder before it is listed --- */

static enum err find_special_use(const struct reading *r, struct arena *arena, struct reader_folder *folder)
{
    for (size_t i = 0; i < sizeof(uses_by_name) / sizeof(uses_by_name[0]); i++) {
        if (strcmp(folder->name, uses_by_name[i].name) == 0) {
            folder->special_use = uses_by_name[i].use;
        }
    }
    for (size_t i = 0; i < r->source->n_uses; i++) {
        const char *name = namespace_stored_name(r->naming.ns, r->source->uses[i]->name, arena);
        TRY_ALLOC(name);
        if (strcmp(folder->name, name) == 0) {
            folder->special_use = r->source->uses[i]->special_use;
        }
    }
    return OK;
}

/* ERR_STALE: a change could still go unnoticed. */
static enum err describe_files(const struct reading *r, const struct tree_dir *dir, struct reader_folder *folder,
                               struct buf *out, struct buf *why)
{
    TRY(buf_printf(out, "%d %s", r->options.take_unrecorded, r->source->uidl_format));
    bool settled = true;
    for (size_t i = 0; i < sizeof(watched) / sizeof(watched[0]); i++) {
        struct stat st = {0};
        const enum err e = tree_stat(dir, watched[i], &st, why);
        if (e != ERR_NOTFOUND) {
            TRY(e);
        }
        if (i < 2 && folder->messages == 0) {
            folder->messages = (uint32_t)(st.st_size / RECORD_BYTES);
        }
        const int64_t facts[] = {(int64_t)st.st_ino, st.st_size,        st.st_mtim.tv_sec,
                                 st.st_mtim.tv_nsec, st.st_ctim.tv_sec, st.st_ctim.tv_nsec};
        TRY(buf_append(out, facts, sizeof(facts)));
        settled &= file_is_settled(&st);
    }
    return settled ? OK : ERR_STALE;
}

static void note_rights(const struct reading *r, const struct tree_dir *dir)
{
    SCOPED_BUF(ignored, FINDINGS_BYTES_MAX);
    struct stat st;
    const bool by_dovecot = tree_stat(dir, ACL_FILE, &st, &ignored) == OK && st.st_size > 0;
    if (by_dovecot || courier_may_share(dir)) {
        findings_report(&r->options, READER_NOTE,
                        "%s has a file %s, but the rights of shared folders can be imported only by --imap", dir->path,
                        by_dovecot ? ACL_FILE : COURIER_ACL);
    }
}

/* What fails here leaves the change token empty, and is reported when the folder is listed. */
static void examine_folder(const struct reading *r, struct arena *arena, struct reader_folder *folder)
{
    SCOPED_BUF(ignored, FINDINGS_BYTES_MAX);
    SCOPED_BUF(facts, FINDINGS_BYTES_MAX);
    SCOPED_DIR(dir);
    if (tree_open(&r->root, folder->own, &dir, &ignored) != OK) {
        return;
    }
    note_rights(r, &dir);
    if (describe_files(r, &dir, folder, &facts, &ignored) == OK) {
        static const uint8_t key[16] = {0};
        const uint64_t digest = siphash24(key, buf_slice(&facts).p, facts.len);
        folder->change_token = slice_str(arena_printf(arena, "files %016llx", (unsigned long long)digest));
    }
}

/* --- subscriptions --- */

static enum err read_subscriptions(const struct reading *r, struct arena *arena, struct reader_account *account)
{
    const bool by_courier = !tree_has(&r->root, DISK_NAME_SUBSCRIPTIONS);
    const char *file = by_courier ? COURIER_SUBSCRIPTIONS : DISK_NAME_SUBSCRIPTIONS;
    struct side_file side = {&r->options, &r->root, file, "subscriptions may be lost", NULL, false};
    SCOPED_BUF(text, SUBSCRIPTIONS_BYTES_MAX);
    TRY(side_file_read(&side, &text));
    account->partial |= side.unreadable;
    side_file_note_damage(&side, lines_first_broken(buf_slice(&text)));
    struct disk_subscriptions s;
    TRY(disk_name_subscriptions(buf_slice(&text), by_courier, r->naming, arena, &s));
    if (s.bad_line > 0) {
        findings_report(&r->options, READER_NOTE,
                        "%s/%s: some subscriptions are left out, because no folder of this account can have their "
                        "names; the first such name is in line %zu",
                        r->root.path, file, s.bad_line);
    }
    account->subscriptions = s.names;
    account->n_subscriptions = s.n;
    return OK;
}

enum err maildir_read_folders(struct reading *r, struct arena *arena, struct reader_account *account, struct buf *why)
{
    struct walk_entry *entries;
    TRY(walk_folders(&r->root, r->naming.fs, arena, &entries, why));
    SCOPED(folder_search_fini) struct folder_search s = {.r = r, .arena = arena, .entries = entries, .why = why};
    buf_init(&s.found, FOLDERS_BYTES_MAX);
    TRY(maildir_read_name_settings(r, entries, arena, &s.settings));
    TRY(find_inbox_path(&s));
    TRY(add_found_folder(&s, "INBOX", s.inbox));
    for (const struct walk_entry *e = entries; e != NULL; e = e->next) {
        TRY(add_walked(&s, e));
    }
    TRY(keep_one_of_each_name(&s, account));
    for (size_t i = 0; i < account->n_folders; i++) {
        if (!account->folders[i].noselect) {
            TRY(find_special_use(r, arena, &account->folders[i]));
            examine_folder(r, arena, &account->folders[i]);
        }
    }
    TRY(read_subscriptions(r, arena, account));
    return maildir_read_subscribed_names(r, s.settings, arena, account);
}
