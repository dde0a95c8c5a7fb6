#include "deploy/program/certificates/certificate_files.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/explain.h"
#include "proto/base/scope.h"
#include "proto/tls/tls_pem.h"
#include "proto/base/file_open.h"

#define PATHS_BYTES_MAX (256 * 1024 * 1024)

struct files {
    struct arena paths;
    struct buf list; /* of struct tls_certificate */
};

static void files_fini(struct files *f)
{
    arena_fini(&f->paths);
    buf_fini(&f->list);
}

static size_t files_count(const struct files *f)
{
    return f->list.len / sizeof(struct tls_certificate);
}

static struct tls_certificate *files_all(const struct files *f)
{
    return (struct tls_certificate *)(void *)f->list.base;
}

static enum err files_add(struct files *f, const char *chain, const char *key, const char *folder)
{
    const struct tls_certificate file = {.chain_pem = chain, .key_pem = key, .folder = folder};
    if (chain == NULL || key == NULL) {
        return ERR_NOMEM;
    }
    return buf_append(&f->list, &file, sizeof(file));
}

static enum err add_pairs(struct files *f, const char *pairs, struct buf *why)
{
    char *save = NULL;
    char *text = arena_strdup(&f->paths, pairs);
    TRY_ALLOC(text);
    for (char *p = strtok_r(text, ", ", &save); p != NULL; p = strtok_r(NULL, ", ", &save)) {
        char *colon = strchr(p, ':');
        if (colon == NULL) {
            return EXPLAIN(why, ERR_INVAL, "tls.more must be chain:key pairs separated by commas, but contains %s", p);
        }
        *colon = '\0';
        TRY(files_add(f, p, colon + 1, NULL));
    }
    return OK;
}

/* Plain files, such as certbot's README, are passed over. A folder that lacks its files is reported when they are read.
 */
static enum err add_folder(struct files *f, const char *parent, DIR *dir, const char *name)
{
    struct stat st;
    if (name[0] == '.' || (fstatat(dirfd(dir), name, &st, 0) == 0 && !S_ISDIR(st.st_mode))) {
        return OK;
    }
    const char *folder = arena_strdup(&f->paths, name);
    TRY_ALLOC(folder);
    return files_add(f, arena_printf(&f->paths, "%s/%s/fullchain.pem", parent, name),
                     arena_printf(&f->paths, "%s/%s/privkey.pem", parent, name), folder);
}

static DIR *folder_open(const char *path)
{
    const int fd = file_open_read(path);
    if (fd < 0) {
        return NULL;
    }
    DIR *dir = fdopendir(fd);
    if (dir == NULL) {
        (void)close(fd);
    }
    return dir;
}

static void folder_close(DIR **dir)
{
    if (*dir != NULL) {
        (void)closedir(*dir);
    }
}

static int by_chain_path(const void *a, const void *b)
{
    return strcmp(((const struct tls_certificate *)a)->chain_pem, ((const struct tls_certificate *)b)->chain_pem);
}

static enum err add_folders(struct files *f, const char *path, struct buf *why)
{
    size_t first = files_count(f);
    SCOPED(folder_close) DIR *dir = folder_open(path);
    if (dir == NULL) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "tls.directory: %s: %s", path, strerror(errno));
    }
    for (const struct dirent *entry = readdir(dir); entry != NULL; entry = readdir(dir)) {
        TRY(add_folder(f, path, dir, entry->d_name));
    }
    if (files_count(f) > first) {
        qsort(files_all(f) + first, files_count(f) - first, sizeof(struct tls_certificate), by_chain_path);
    }
    return OK;
}

/* The caller calls files_fini in any case. */
static enum err files_find(struct files *f, const struct config *c, struct buf *why)
{
    arena_init(&f->paths, PATHS_BYTES_MAX);
    buf_init(&f->list, PATHS_BYTES_MAX);
    if (c->tls_certificate[0] != '\0') {
        TRY(files_add(f, c->tls_certificate, c->tls_key, NULL));
    }
    TRY(add_pairs(f, c->tls_more, why));
    if (c->tls_directory[0] != '\0') {
        TRY(add_folders(f, c->tls_directory, why));
    }
    if (c->tls_certificate[0] != '\0' && c->tls_key[0] == '\0') {
        return EXPLAIN(why, ERR_INVAL, "tls.key is empty: it must name the file with the private key of %s",
                       c->tls_certificate);
    }
    return OK;
}

enum err certificate_files_load(const struct config *c, struct tls_context *tls, struct buf *why)
{
    struct tls_config cfg = {.first_is_default = c->tls_certificate[0] != '\0', .hostname = c->hostname};
    SCOPED(files_fini) struct files f = {0};
    TRY(files_find(&f, c, why));
    cfg.authorities = c->relay_authorities[0] != '\0' ? c->relay_authorities : TLS_SYSTEM_AUTHORITIES;
    cfg.certificates = files_all(&f);
    cfg.n_certificates = files_count(&f);
    return tls_context_load(tls, &cfg, why);
}

void certificate_files_change_token(const struct config *c, struct file_change_token *s)
{
    SCOPED(files_fini) struct files f = {0};
    SCOPED_BUF(why, 0); /* reading the files gives the reason again */
    if (files_find(&f, c, &why) != OK) {
        file_change_token_add(s, c->tls_directory);
    }
    for (size_t i = 0; i < files_count(&f); i++) {
        file_change_token_add(s, files_all(&f)[i].chain_pem);
        file_change_token_add(s, files_all(&f)[i].key_pem);
    }
}

static bool is_absent(const char *path)
{
    struct stat st;
    if (stat(path, &st) != 0) {
        return errno == ENOENT && path[0] != '\0';
    }
    return S_ISREG(st.st_mode) && st.st_size == 0;
}

bool certificate_files_absent(const struct config *c)
{
    return c->tls_certificate[0] != '\0' && (is_absent(c->tls_certificate) || is_absent(c->tls_key));
}
