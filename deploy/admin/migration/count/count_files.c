/* Walks all that lies below an account's path, and what looks like a store of mail in its home. It reads through no
 * link; of a link's target it only asks whether it is such a store. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "deploy/admin/migration/count/count.h"
#include "deploy/admin/migration/count/file_kind.h"
#include "deploy/admin/migration/count/message_files.h"
#include "deploy/admin/readers/maildir/files/tree.h"
#include "deploy/admin/readers/maildir/format/pattern.h"
#include "proto/base/explain.h"

#define DEPTH_MAX 48
#define ENTRIES_MAX 500000   /* of one account, besides the files in cur, new and tmp */
#define PEEK_ENTRIES_MAX 500 /* of a directory that may be a store */
#define SEARCH_DEPTH_MAX 4   /* how far below a directory of the home a Maildir is looked for */
#define SEARCH_ENTRIES_MAX 5000
#define OWNER_SEARCHES_MAX 200
#define SCRATCH_BYTES_MAX ((size_t)256 << 20)

struct inode_id {
    dev_t device;
    ino_t inode;
};

/* A link to a store. It is reported at the end, unless the walk has been at its target. */
struct store_link {
    struct count_place place;
    struct inode_id target;
    struct store_link *next;
};

struct file_count {
    struct count *count;
    struct inode_id maildir;
    struct buf visited; /* of struct inode_id */
    struct store_link *links;
    size_t entries;
    size_t owner_searches;
    struct arena arena;
    struct buf *why;
};

enum directory_role {
    ROLE_PLAIN,
    ROLE_HOME,     /* only stores in it are entered */
    ROLE_MESSAGES, /* cur, new or tmp of a Maildir folder, whose files are counted with that folder, or are no mail */
};

struct counted_directory {
    struct count_place place;
    int fd;
    enum directory_role role;
    bool beside; /* it does not lie below the account's path */
    unsigned depth;

    bool is_folder;
    bool has_mboxes; /* it has the indexes or subscriptions of mbox files */
    size_t files[FILE_KINDS];
};

static void file_count_fini(struct file_count *f)
{
    buf_fini(&f->visited);
    arena_fini(&f->arena);
}

static enum err place_below(const struct counted_directory *d, const char *name, struct arena *arena,
                            struct count_place *out)
{
    const char *shown = arena_printf(arena, "%s/%s", d->place.shown, name);
    TRY_ALLOC(shown);
    const size_t above = strlen(d->place.shown) - strlen(d->place.name);
    *out = (struct count_place){shown, shown + above + (d->place.name[0] == '\0')};
    return OK;
}

/* By errno. What has gone meanwhile holds nothing. */
static enum err unreadable_report(struct file_count *f, struct count_place place)
{
    char text[128];
    if (errno == ENOENT) {
        return OK;
    }
    return count_report(f->count, place, "may hold mail, and cannot be read: %s",
                        strerror_r(errno, text, sizeof(text)));
}

/* The end of a finding about a store from which no folder comes. */
static const char *store_advice(const struct file_count *f, const char *without_imap)
{
    if (f->count->beside_imap) {
        return "; if the old server shows this mail over IMAP, name this path in --leave-behind";
    }
    return without_imap;
}

/* --- stores --- */

static bool entry_exists(int fd, const char *name, mode_t type)
{
    struct stat st;
    return fstatat(fd, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && (st.st_mode & S_IFMT) == type;
}

/* A directory `new` alone may belong to anything. */
static bool is_maildir_folder(int fd)
{
    return entry_exists(fd, "cur", S_IFDIR) || (entry_exists(fd, "new", S_IFDIR) && entry_exists(fd, "tmp", S_IFDIR));
}

static bool has_mbox_indexes(int fd)
{
    return entry_exists(fd, ".imap", S_IFDIR) || entry_exists(fd, ".subscriptions", S_IFREG);
}

static bool is_name_of_store(const char *name)
{
    return slice_iamong(slice_str(name + (name[0] == '.')), "mail mails maildir mdbox sdbox dbox imap mbox inbox ") ||
           strstr(name, ".mbox") != NULL;
}

static bool has_maildir_folder(int fd)
{
    SCOPED(message_files_close) DIR *dir = message_files_open(fd, ".");
    const struct dirent *entry;
    for (size_t i = 0; dir != NULL && i < PEEK_ENTRIES_MAX && message_files_next(dir, &entry) == OK; i++) {
        if (entry->d_type != DT_DIR) {
            continue;
        }
        SCOPED(tree_close_fd) const int child = openat(fd, entry->d_name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
        if (is_maildir_folder(child)) {
            return true;
        }
    }
    return false;
}

/* fd may be -1. */
static bool is_store(int fd, const char *name)
{
    return is_name_of_store(name) || is_maildir_folder(fd) || has_mbox_indexes(fd) ||
           entry_exists(fd, "mailboxes", S_IFDIR) || entry_exists(fd, "dovecot-uidvalidity", S_IFREG) ||
           has_maildir_folder(fd);
}

/* A whole web site is walked if this is true, so a directory `cur` alone is not enough. */
static bool has_maildir_below(int fd, unsigned levels, size_t *io_entries)
{
    if (entry_exists(fd, "cur", S_IFDIR) && entry_exists(fd, "new", S_IFDIR)) {
        return true;
    }
    if (levels == 0) {
        return false;
    }
    SCOPED(message_files_close) DIR *dir = message_files_open(fd, ".");
    const struct dirent *entry;
    while (dir != NULL && ++*io_entries <= SEARCH_ENTRIES_MAX && message_files_next(dir, &entry) == OK) {
        if (entry->d_type != DT_DIR) {
            continue;
        }
        SCOPED(tree_close_fd) const int child = openat(fd, entry->d_name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
        if (has_maildir_below(child, levels - 1, io_entries)) {
            return true;
        }
    }
    return false;
}

/* --- links --- */

static bool inode_ids_equal(struct inode_id a, struct inode_id b)
{
    return a.device == b.device && a.inode == b.inode;
}

static enum err visit_note(struct file_count *f, int fd, struct inode_id *out)
{
    struct stat st;
    if (fstat(fd, &st) != 0) {
        return ERR_HERE(ERR_IO);
    }
    *out = (struct inode_id){st.st_dev, st.st_ino};
    return buf_append(&f->visited, out, sizeof(*out));
}

/* A link to a directory above the account's path is a loop, and no other store. */
static enum err ancestors_note(struct file_count *f, int fd, unsigned left)
{
    SCOPED(tree_close_fd) const int parent = openat(fd, "..", O_PATH | O_DIRECTORY | O_CLOEXEC);
    struct inode_id id;
    if (parent < 0 || left == 0) {
        return OK;
    }
    TRY(visit_note(f, parent, &id));
    return ancestors_note(f, parent, left - 1);
}

static enum err link_examine(struct file_count *f, const struct counted_directory *d, const char *name)
{
    SCOPED(tree_close_fd) const int target = openat(d->fd, name, O_PATH | O_CLOEXEC);
    struct stat st;
    if (target < 0 || fstat(target, &st) != 0) {
        return OK;
    }
    const bool may_be_mbox = S_ISREG(st.st_mode) && st.st_size > 0 && (d->has_mboxes || is_name_of_store(name));
    const bool is_part = slice_iamong(slice_str(name), "cur new ") && d->is_folder;
    if (!may_be_mbox && !(S_ISDIR(st.st_mode) && (is_part || is_store(target, name)))) {
        return OK;
    }
    struct store_link *link = arena_alloc(&f->arena, sizeof(*link));
    TRY_ALLOC(link);
    *link = (struct store_link){.target = {st.st_dev, st.st_ino}, .next = f->links};
    TRY(place_below(d, name, &f->arena, &link->place));
    f->links = link;
    return OK;
}

static enum err links_report(struct file_count *f)
{
    const struct inode_id *visited = (const void *)buf_slice(&f->visited).p;
    for (const struct store_link *link = f->links; link != NULL; link = link->next) {
        bool counted = false;
        for (size_t i = 0; i < f->visited.len / sizeof(*visited) && !counted; i++) {
            counted = inode_ids_equal(visited[i], link->target);
        }
        if (!counted) {
            TRY(count_report(f->count, link->place, "is a link to mail elsewhere%s",
                             store_advice(f, ", which is not imported")));
        }
    }
    return OK;
}

/* --- files --- */

/* ERR_IO leaves errno. */
static enum err file_kind_read(const struct counted_directory *d, const char *name, enum file_kind *out)
{
    uint8_t start[FILE_KIND_BYTES];
    SCOPED(tree_close_fd) const int fd = openat(d->fd, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    if (fd < 0) {
        return ERR_HERE(ERR_IO);
    }
    const ssize_t n = pread(fd, start, sizeof(start), 0); /* a pipe that has taken the file's place refuses this */
    if (n < 0) {
        return ERR_HERE(ERR_IO);
    }
    *out = file_kind_of(name, slice_make(start, (size_t)n));
    if (*out == FILE_KIND_PACKED && (d->has_mboxes || strstr(name, "mbox") != NULL)) {
        *out = FILE_KIND_MBOX;
    }
    const char *last = strrchr(d->place.shown, '/');
    if (last != NULL && slice_iamong(slice_str(last + 1), "cur new ") && strspn(name, "0123456789") >= 9 && n > 0) {
        *out = FILE_KIND_MESSAGE; /* a Maildir's names begin with the time */
    }
    return OK;
}

static bool is_side_file(const char *name)
{
    const struct slice all = slice_str(name + (name[0] == '.'));
    return slice_istarts_with(all, "dovecot") || slice_istarts_with(all, "courier") ||
           slice_iamong(all, "maildirfolder maildirsize subscriptions ");
}

static enum err file_examine(struct file_count *f, struct counted_directory *d, const char *name)
{
    SCOPED_ARENA(arena, SCRATCH_BYTES_MAX);
    struct count_place place;
    enum file_kind kind = FILE_KIND_OTHER;
    if ((d->is_folder && is_side_file(name)) || (d->role == ROLE_HOME && !is_name_of_store(name))) {
        return OK;
    }
    TRY(place_below(d, name, &arena, &place));
    if (file_kind_read(d, name, &kind) != OK && name[0] != '.' && !is_side_file(name)) {
        return unreadable_report(f, place);
    }
    d->files[kind]++;
    if (kind == FILE_KIND_MBOX) {
        return count_report(f->count, place, "is an mbox file with messages%s",
                            store_advice(f, ", which only --imap can import"));
    }
    return OK;
}

/* --- directories --- */

static enum err directory_count(struct file_count *f, struct counted_directory *d, DIR *dir);

/* Most file systems give a directory two links, and one more for each directory in it. */
static bool has_no_directories(int parent, const char *name)
{
    struct stat st;
    return fstatat(parent, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && st.st_nlink == 2;
}

/* Dovecot renames a folder to "..DOVECOT-TRASHED" before it deletes it. Courier names the files of keywords as
 * their messages, and keeps links to other users' folders in shared-folders. */
static bool directory_is_skipped(const struct counted_directory *parent, const char *name, enum directory_role role)
{
    if (role == ROLE_MESSAGES) {
        return has_no_directories(parent->fd, name);
    }
    if (parent->role == ROLE_HOME) {
        SCOPED(tree_close_fd) const int fd = openat(parent->fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
        size_t entries = 0;
        return !is_store(fd, name) && !has_maildir_below(fd, SEARCH_DEPTH_MAX, &entries);
    }
    return strncmp(name, "..DOVECOT-", 10) == 0 ||
           (parent->is_folder && slice_iamong(slice_str(name), "courierimapkeywords shared-folders "));
}

/* A folder that is imported is only asked about if it looks like the top of a Maildir. */
static const char *other_owner_find(struct file_count *f, const struct counted_directory *d, int fd, bool imported)
{
    struct stat st;
    const bool is_top = entry_exists(fd, "dovecot-uidvalidity", S_IFREG) || entry_exists(fd, "subscriptions", S_IFREG);
    if (f->count->owner_of == NULL || f->owner_searches == OWNER_SEARCHES_MAX ||
        !(is_top || (!imported && is_maildir_folder(fd))) || fstat(fd, &st) != 0) {
        return NULL;
    }
    f->owner_searches++;
    return f->count->owner_of(f->count->user, d->place.shown, &st);
}

static const struct count_copied *directory_copied(const struct file_count *f, const struct counted_directory *d)
{
    return d->beside ? NULL : count_copied_find(f->count, d->place.name);
}

static enum err directory_enter(struct file_count *f, const struct counted_directory *parent, const char *name)
{
    SCOPED_ARENA(arena, SCRATCH_BYTES_MAX);
    struct counted_directory d = {.beside = parent->beside, .depth = parent->depth + 1};
    struct inode_id id;
    if (parent->is_folder && (strcmp(name, "cur") == 0 || strcmp(name, "new") == 0 || strcmp(name, "tmp") == 0)) {
        d.role = ROLE_MESSAGES;
    }
    if (directory_is_skipped(parent, name, d.role)) {
        return OK;
    }
    TRY(place_below(parent, name, &arena, &d.place));
    if (count_leaves_behind(f->count, d.place)) {
        return count_report(f->count, d.place, "is not counted in the check for mail that was not imported");
    }
    if (d.depth > DEPTH_MAX) {
        return count_report(f->count, d.place, "may hold mail, but is nested too deeply to be counted");
    }
    SCOPED(message_files_close) DIR *dir = message_files_open(parent->fd, name);
    if (dir == NULL) {
        return strcmp(name, "lost+found") == 0 ? OK : unreadable_report(f, d.place);
    }
    TRY(visit_note(f, dirfd(dir), &id));
    if (inode_ids_equal(id, f->maildir)) {
        return OK;
    }
    const bool imported = directory_copied(f, &d) != NULL;
    const char *owner = other_owner_find(f, &d, dirfd(dir), imported);
    if (owner == NULL) {
        return directory_count(f, &d, dir);
    }
    if (imported) {
        return count_report(f->count, d.place,
                            "is the Maildir of %s, and is imported as a folder of this account; move it away from this "
                            "account's Maildir",
                            owner);
    }
    return OK;
}

static enum err entry_examine(struct file_count *f, struct counted_directory *d, const struct dirent *entry)
{
    if (d->role == ROLE_MESSAGES && entry->d_type != DT_DIR) {
        return OK;
    }
    if (++f->entries > ENTRIES_MAX) {
        return EXPLAIN(f->why, ERR_LIMIT,
                       "%s: there are more than %d other files besides the imported mail; use --leave-behind to "
                       "exclude the files that are not mail",
                       d->place.shown, ENTRIES_MAX);
    }
    if (entry->d_type == DT_DIR) {
        return directory_enter(f, d, entry->d_name);
    }
    if (entry->d_type == DT_LNK) {
        return link_examine(f, d, entry->d_name);
    }
    if (entry->d_type == DT_REG) {
        return file_examine(f, d, entry->d_name);
    }
    return OK;
}

static enum err folder_count(struct file_count *f, const struct counted_directory *d, const struct count_copied *copied)
{
    size_t n = 0;
    if (count_trusts(f->count, copied)) {
        return OK;
    }
    const enum err e = message_files_count(d->fd, copied, &n);
    if (e == ERR_IO) {
        return unreadable_report(f, d->place);
    }
    TRY(e);
    return count_compare(f->count, d->place, n, copied,
                         store_advice(f, d->beside ? "; it is outside --maildir" : "; see --layout"));
}

static enum err directory_count(struct file_count *f, struct counted_directory *d, DIR *dir)
{
    const struct count_copied *copied = directory_copied(f, d);
    const struct dirent *entry;
    enum err e;
    d->fd = dirfd(dir);
    d->is_folder = copied != NULL || is_maildir_folder(d->fd);
    d->has_mboxes = !d->is_folder && d->role != ROLE_HOME && has_mbox_indexes(d->fd);
    if (d->is_folder) {
        TRY(folder_count(f, d, copied));
    }
    while ((e = message_files_next(dir, &entry)) == OK) {
        TRY(entry_examine(f, d, entry));
    }
    if (e != ERR_NOTFOUND) {
        TRY(unreadable_report(f, d->place));
    }
    if (d->files[FILE_KIND_DBOX] > 0) {
        TRY(count_report(f->count, d->place, "holds files of mdbox or sdbox: %zu%s", d->files[FILE_KIND_DBOX],
                         store_advice(f, "; only --imap can import them")));
    }
    return count_compare(f->count, d->place, d->files[FILE_KIND_MESSAGE], NULL, "; they are not in any Maildir folder");
}

/* --- the account --- */

/* The home is the path up to its last part with a code. 0: there is none, or it is the Maildir. */
static size_t home_bytes_of(const char *pattern, struct pattern_path path)
{
    const char *rest = path.personal ? strchr(strrchr(pattern, '%'), '/') : NULL;
    if (rest == NULL || rest[strspn(rest, "/.")] == '\0') {
        return 0;
    }
    size_t n = strlen(path.text);
    for (; *rest != '\0'; rest++) { /* the path has no empty parts */
        const bool begins_part = rest[0] == '/' && rest[1] != '/' && rest[1] != '\0';
        const char *slash = memrchr(path.text, '/', n);
        if (begins_part && slash != NULL) {
            n = (size_t)(slash - path.text);
        }
    }
    return n;
}

static enum err top_count(struct file_count *f, const char *path, size_t operator_bytes, struct counted_directory d)
{
    SCOPED_DIR(top);
    struct inode_id id;
    d.place = (struct count_place){path, path + strlen(path)};
    TRY(tree_open_path(path, operator_bytes, &top, f->why));
    SCOPED(message_files_close) DIR *dir = message_files_open(top.fd, ".");
    if (dir == NULL) {
        return tree_fail(&top, "", f->why);
    }
    if (!d.beside) {
        TRY(visit_note(f, top.fd, &id));
        TRY(ancestors_note(f, top.fd, DEPTH_MAX));
        f->maildir = id;
    }
    return directory_count(f, &d, dir);
}

/* ctl may have only the right to pass through a home. */
static enum err home_count(struct file_count *f, const char *pattern, struct pattern_path path)
{
    const char *home = arena_slice_str(&f->arena, slice_make(path.text, home_bytes_of(pattern, path)));
    TRY_ALLOC(home);
    if (home[0] == '\0' || access(home, R_OK) != 0) {
        return OK;
    }
    return top_count(f, home, path.operator_bytes, (struct counted_directory){.role = ROLE_HOME, .beside = true});
}

enum err count_files(struct count *c, const char *pattern, const char *address, struct buf *why)
{
    SCOPED(file_count_fini) struct file_count f = {.count = c, .why = why};
    struct pattern_path path;
    buf_init(&f.visited, SCRATCH_BYTES_MAX);
    arena_init(&f.arena, SCRATCH_BYTES_MAX);
    count_begin(c);
    TRY(pattern_path(pattern, address, &f.arena, &path, why));
    TRY(top_count(&f, path.text, path.operator_bytes, (struct counted_directory){.role = ROLE_PLAIN}));
    TRY(home_count(&f, pattern, path));
    return links_report(&f);
}
