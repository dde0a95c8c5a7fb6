#include "deploy/program/confine/paths.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "deploy/config/config_load.h"
#include "frontend/s3/s3_credentials.h"
#include "proto/base/assert.h"
#include "proto/base/file.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/tls/tls_pem.h"

#define PATHS_BYTES_MAX (256 * 1024 * 1024)
#define CREDENTIALS_BYTES_MAX (1024 * 1024)

#define SENDERS (CONFINE_FRONTEND | CONFINE_RELAY)
#define TLS_SERVERS (CONFINE_FRONTEND | CONFINE_MX | CONFINE_API)
#define EVERY_ROLE (CONFINE_STORAGE | SENDERS | TLS_SERVERS)

unsigned paths_roles_of(const char *command)
{
    static const struct {
        const char *command;
        unsigned roles;
    } rows[] = {{"all", CONFINE_STORAGE | CONFINE_FRONTEND},
                {"storage", CONFINE_STORAGE},
                {"frontend", CONFINE_FRONTEND},
                {"relay", CONFINE_RELAY},
                {"api", CONFINE_API},
                {"mx", CONFINE_MX}};
    size_t i = 0;
    while (strcmp(rows[i].command, command) != 0) {
        i++;
        ASSERT(i < sizeof(rows) / sizeof(rows[0]));
    }
    return rows[i].roles;
}

/* --- the forms of a key's value --- */

enum err paths_add(struct paths *p, struct slice name, enum path_use use)
{
    if (name.n == 0) {
        return OK;
    }
    struct path *path = arena_alloc(&p->arena, sizeof(*path));
    TRY_ALLOC(path);
    *path = (struct path){.next = p->first, .name = arena_slice_str(&p->arena, name), .use = use};
    TRY_ALLOC(path->name);
    p->first = path;
    return OK;
}

static enum err child_add(struct paths *p, struct slice folder, const char *name, enum path_use use)
{
    const char *path = arena_printf(&p->arena, "%.*s/%s", (int)folder.n, (const char *)folder.p, name);
    TRY_ALLOC(path);
    return paths_add(p, slice_str(path), use);
}

static enum err list_add(struct paths *p, struct slice list, enum path_use use)
{
    while (list.n > 0) {
        TRY(paths_add(p, piece_take(&list, ','), use));
    }
    return OK;
}

/* "chain:key", with commas or spaces between the pairs. */
static enum err pairs_add(struct paths *p, struct slice list, enum path_use use)
{
    while (list.n > 0) {
        for (struct slice words = piece_cut(&list, ','); words.n > 0;) {
            struct slice pair = piece_cut(&words, ' ');
            TRY(paths_add(p, piece_cut(&pair, ':'), use));
            TRY(paths_add(p, pair, use));
        }
    }
    return OK;
}

/* The folder that contains a file. */
static enum err parent_add(struct paths *p, struct slice name, enum path_use use)
{
    if (name.n == 0) {
        return OK;
    }
    char *copy = arena_slice_str(&p->arena, name);
    TRY_ALLOC(copy);
    return paths_add(p, slice_str(dirname(copy)), use);
}

static void folder_close(DIR **folder)
{
    if (*folder != NULL) {
        (void)closedir(*folder);
    }
}

/* A link with another name, such as one to the backups, must not give the node access to its target. */
static bool is_name_of_node_file(const char *name)
{
    return strstr(name, ".mdb") != NULL || slice_istarts_with(slice_str(name), "node.");
}

/* The data directory, and the node's files that an operator has moved to another disk and replaced by links. */
static enum err data_dir_add(struct paths *p, struct slice name, enum path_use use)
{
    TRY(paths_add(p, name, use));
    if (name.n == 0) {
        return OK;
    }
    SCOPED(folder_close) DIR *folder = opendir(p->first->name);
    for (const struct dirent *it; folder != NULL && (it = readdir(folder)) != NULL;) {
        struct stat st;
        if (is_name_of_node_file(it->d_name) && fstatat(dirfd(folder), it->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
            S_ISLNK(st.st_mode)) {
            TRY(child_add(p, name, it->d_name, PATH_WRITE));
        }
    }
    return OK;
}

/* The folders of the ipc:// addresses in a list. */
static enum err urls_add(struct paths *p, struct slice list, enum path_use use)
{
    static const char scheme[] = "ipc://";
    while (list.n > 0) {
        const struct slice url = piece_take(&list, ',');
        if (slice_istarts_with(url, scheme)) {
            TRY(parent_add(p, slice_sub(url, strlen(scheme), url.n), use));
        }
    }
    return OK;
}

static void credentials_wipe(struct s3_credentials *c)
{
    explicit_bzero(c, sizeof(*c));
}

/* A credentials file, and the ca_bundle that it names. The role reports what is wrong with the file. */
static enum err credentials_add(struct paths *p, struct slice name, enum path_use use)
{
    SCOPED(buf_wipe) struct buf text = {.limit_bytes = CREDENTIALS_BYTES_MAX};
    SCOPED(credentials_wipe) struct s3_credentials credentials = {0};
    SCOPED_BUF(why, CREDENTIALS_BYTES_MAX);
    TRY(paths_add(p, name, use));
    if (name.n == 0 || file_read(p->first->name, &text, NULL) != OK ||
        s3_credentials_parse(buf_slice(&text), &credentials, &why) != OK) {
        return OK;
    }
    return paths_add(p, slice_str(credentials.ca_bundle), use);
}

/* --- what each role needs --- */

static const struct path_key {
    const char *key;
    unsigned roles;
    enum path_use use;
    enum err (*add)(struct paths *p, struct slice value, enum path_use use);
} path_keys[] = {
    {"data_dir", CONFINE_STORAGE, PATH_OWN, data_dir_add},
    {"confine.read_paths", EVERY_ROLE, PATH_FOLDER, list_add},
    {"storage.listen", CONFINE_STORAGE, PATH_SOCKETS, urls_add},
    {"storage.publish", CONFINE_STORAGE, PATH_SOCKETS, urls_add},
    {"storage.mx_sockets", CONFINE_STORAGE, PATH_SOCKETS, paths_add},
    {"storage.relay_sockets", CONFINE_STORAGE, PATH_SOCKETS, paths_add},
    {"storage.api_socket", CONFINE_STORAGE, PATH_SOCKETS, parent_add},
    {"archive.credentials_file", CONFINE_STORAGE, PATH_FILE, credentials_add},
    {"archive.second_credentials_file", CONFINE_STORAGE, PATH_FILE, credentials_add},
    {"cluster.service_account", CONFINE_STORAGE, PATH_FOLDER, paths_add},
    {"cluster.peer_listen", CONFINE_STORAGE, PATH_SOCKETS, urls_add},
    {"cluster.certificate", EVERY_ROLE, PATH_FILE, paths_add},
    {"cluster.key", EVERY_ROLE, PATH_FILE, paths_add},
    {"cluster.node_ca", EVERY_ROLE, PATH_FILE, paths_add},
    {"cluster.frontend_ca", EVERY_ROLE, PATH_FILE, paths_add},
    {"cluster.operator_ca", EVERY_ROLE, PATH_FILE, paths_add},
    {"cluster.api_ca", EVERY_ROLE, PATH_FILE, paths_add},
    {"cluster.mx_ca", EVERY_ROLE, PATH_FILE, paths_add},
    {"cluster.relay_ca", EVERY_ROLE, PATH_FILE, paths_add},
    {"tls.certificate", TLS_SERVERS, PATH_FILE, paths_add},
    {"tls.key", TLS_SERVERS, PATH_FILE, paths_add},
    {"tls.more", TLS_SERVERS, PATH_FILE, pairs_add},
    {"tls.directory", TLS_SERVERS, PATH_FOLDER, paths_add},
    {"acme.ca_file", TLS_SERVERS, PATH_FILE, paths_add},
    {"auth.key_file", CONFINE_FRONTEND, PATH_FILE, paths_add},
    {"smtp.spool_dir", SENDERS | CONFINE_MX, PATH_WRITE, paths_add},
    {"rspamd.password_file", SENDERS, PATH_FILE, paths_add},
    {"relay.password_file", SENDERS, PATH_FILE, paths_add},
    {"relay.authorities", EVERY_ROLE, PATH_FILE, paths_add},
    {"quota.warn_file", SENDERS, PATH_FILE, paths_add},
    {"quota.full_file", SENDERS, PATH_FILE, paths_add},
};

static enum err keys_add(struct paths *p, const struct config *c, const char *prefix)
{
    for (const struct path_key *k = path_keys; k < path_keys + sizeof(path_keys) / sizeof(path_keys[0]); k++) {
        if ((k->roles & p->roles) != 0 && slice_istarts_with(slice_str(k->key), prefix)) {
            TRY(k->add(p, slice_str(config_text(c, config_key_find(k->key))), k->use));
        }
    }
    return OK;
}

/* iconv and NSS load their modules late. A backtrace reads the program. */
static enum err system_add(struct paths *p)
{
    TRY(list_add(p, slice_str("/lib, /lib64, /usr/lib, /usr/lib64, /etc/ld.so.cache, /proc/self/exe"), PATH_SYSTEM));
    TRY(list_add(p, slice_str("/etc/localtime, /usr/share/zoneinfo, /dev/null, /dev/urandom"), PATH_SYSTEM));
    TRY(list_add(p, slice_str("/proc/self, /sys/devices/system/cpu, /sys/fs/cgroup"), PATH_SYSTEM));
    TRY(list_add(p, slice_str("/etc/host.conf, /etc/gai.conf, /etc/services"), PATH_SYSTEM));
    TRY(list_add(p, slice_str("/etc/resolv.conf, /etc/hosts, /etc/nsswitch.conf"), PATH_FILE));
    return list_add(p, slice_str(TLS_SYSTEM_AUTHORITIES ", /proc/sys/kernel/random/boot_id"), PATH_FILE);
}

enum err paths_init(struct paths *p, const struct config *c, unsigned roles)
{
    struct slice state = slice_str(getenv("STATE_DIRECTORY"));
    *p = (struct paths){.roles = roles};
    arena_init(&p->arena, PATHS_BYTES_MAX);
    if ((roles & CONFINE_STORAGE) != 0) { /* the audit log names local users */
        TRY(paths_add(p, slice_str("/etc/passwd"), PATH_FILE));
    } else if ((roles & SENDERS) != 0 && slice_istarts_with(state, "/")) { /* roles/frontend/sending.c */
        TRY(child_add(p, piece_cut(&state, ':'), "relays", PATH_OWN));
    } else if (roles == CONFINE_API) { /* server_config_load */
        TRY(child_add(p, slice_str(c->data_dir), "running.yaml", PATH_FILE));
    }
    TRY(system_add(p));
    return keys_add(p, c, "");
}

void paths_fini(struct paths *p)
{
    arena_fini(&p->arena);
}

/* --- questions --- */

static bool name_is_below(const char *name, const char *folder)
{
    const size_t n = strlen(folder);
    if (strncmp(name, folder, n) != 0 || (folder[n - 1] != '/' && name[n] != '/' && name[n] != '\0')) {
        return false;
    }
    for (struct slice rest = slice_str(name + n); rest.n > 0;) {
        if (slice_eq_str(piece_cut(&rest, '/'), "..")) {
            return false;
        }
    }
    return true;
}

bool paths_allow(const struct paths *p, const char *name)
{
    for (const struct path *it = p->first; it != NULL; it = it->next) {
        if ((it->use == PATH_FILE && strcmp(name, it->name) == 0) ||
            (it->use == PATH_FOLDER && name_is_below(name, it->name))) {
            return true;
        }
    }
    return false;
}

/* Landlock does not restrict access(2). */
static bool landlock_denies(const char *name)
{
    int fd = open(name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd >= 0) {
        (void)close(fd);
        return false;
    }
    return errno == EACCES && access(name, R_OK) == 0;
}

bool paths_are_denied(const struct paths *p)
{
    for (const struct path *it = p->first; it != NULL; it = it->next) {
        if ((it->use == PATH_WRITE || it->use == PATH_OWN) && landlock_denies(it->name)) {
            return true;
        }
    }
    return false;
}

bool paths_lack(const struct paths *p, const struct config *fresh)
{
    SCOPED(paths_fini) struct paths wanted = {.roles = p->roles};
    arena_init(&wanted.arena, PATHS_BYTES_MAX);
    bool lacks = keys_add(&wanted, fresh, "tls.") != OK;
    for (const struct path *it = wanted.first; it != NULL && !lacks; it = it->next) {
        lacks = !paths_allow(p, it->name) && landlock_denies(it->name);
    }
    return lacks;
}
