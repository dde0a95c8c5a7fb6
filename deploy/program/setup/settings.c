/* Writes the answers into the configuration, and the files that it names. */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "deploy/config/config_edit.h"
#include "deploy/config/config_load.h"
#include "deploy/config/connections/routing.h"
#include "deploy/program/certificates/certificates.h"
#include "deploy/program/setup/steps.h"
#include "proto/base/assert.h"
#include "proto/base/file.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/tls/self_signed.h"

#define SELF_SIGNED "self-signed-"
#define COPIED "copied-" /* so that no file of the operator is overwritten */
#define PUBLIC_MODE 0644
#define SECRET_MODE 0600

struct edit {
    struct setup *setup;
    struct buf *text;      /* the configuration */
    char folder[PATH_MAX]; /* the configuration's */
    struct stat server;    /* of the data directory, whose owner is the server's user */
};

bool settings_have_tls(const struct setup *s)
{
    return s->config.tls_certificate[0] != '\0' || s->config.tls_directory[0] != '\0' ||
           s->config.acme_directory[0] != '\0';
}

bool settings_self_signed(const struct setup *s)
{
    return strstr(s->config.tls_certificate, "/" SELF_SIGNED) != NULL;
}

/* --- files --- */

static bool descriptor_fill(int fd, struct slice content, const struct stat *like)
{
    return (geteuid() != 0 || fchown(fd, like->st_uid, like->st_gid) == 0) && fchmod(fd, like->st_mode & 0777) == 0 &&
           write(fd, content.p, content.n) == (ssize_t)content.n && fsync(fd) == 0;
}

/* Readers see the old file or the whole new one, which has the owner and the mode of `like`. */
static enum err file_replace(const char *path, struct slice content, const struct stat *like, struct buf *why)
{
    char temporary[PATH_MAX + 8];
    snprintf(temporary, sizeof(temporary), "%s.XXXXXX", path);
    int fd = mkostemp(temporary, O_CLOEXEC);
    if (fd < 0) {
        return EXPLAIN(why, ERR_HERE(ERR_IO), "%s cannot be written: %s", path, strerror(errno));
    }
    errno = ENOSPC; /* a short write sets none */
    bool good = descriptor_fill(fd, content, like) && rename(temporary, path) == 0;
    int error = errno;
    (void)close(fd);
    if (!good) {
        (void)unlink(temporary);
        return EXPLAIN(why, ERR_HERE(ERR_IO), "%s cannot be written: %s", path, strerror(error));
    }
    return OK;
}

static bool file_has(const char *path, struct slice content)
{
    SCOPED(buf_wipe) struct buf now = {.limit_bytes = SETUP_FILE_BYTES_MAX};
    return file_read(path, &now, NULL) == OK && slice_eq(buf_slice(&now), content);
}

/* A link stays, and so do the file's owner and mode. */
static enum err configuration_replace(struct setup *s, struct slice text)
{
    char real[PATH_MAX];
    struct stat st;
    if (realpath(s->file, real) == NULL || stat(real, &st) != 0) {
        return EXPLAIN(&s->why, ERR_HERE(ERR_IO), "%s: %s", s->file, strerror(errno));
    }
    return file_replace(real, text, &st, &s->why);
}

enum err settings_check_unedited(struct setup *s)
{
    if (!file_has(s->file, buf_slice(&s->before))) {
        return EXPLAIN(&s->why, ERR_INVAL,
                       "%s was edited while setup was running, so setup did not change it; run setup again", s->file);
    }
    return OK;
}

/* Notes what the file holds, for settings_undo: the old configuration may name it. */
static enum err file_remember(struct setup *s, const char *path)
{
    SCOPED(buf_wipe) struct buf old = {.limit_bytes = SETUP_FILE_BYTES_MAX};
    struct setup_replaced was = {.path = path};
    if (stat(path, &was.stat) != 0) {
        return OK;
    }
    TRY(file_read(path, &old, &s->why));
    const char *copy = arena_slice_str(&s->arena, buf_slice(&old));
    TRY_ALLOC(copy);
    was.content = slice_make(copy, old.len);
    ASSERT(s->n_replaced < SETUP_REPLACED_MAX);
    s->replaced[s->n_replaced++] = was;
    return OK;
}

static enum err file_set(struct setup *s, const char *path, struct slice content, const struct stat *like)
{
    struct stat now;
    if (file_has(path, content) && stat(path, &now) == 0 && now.st_uid == like->st_uid) {
        return OK;
    }
    TRY(file_remember(s, path));
    TRY(file_replace(path, content, like, &s->why));
    printf("wrote %s\n", path);
    return OK;
}

bool settings_undo(struct setup *s)
{
    for (const struct setup_replaced *r = s->replaced; r < s->replaced + s->n_replaced; r++) {
        if (file_replace(r->path, r->content, &r->stat, &s->why) == OK) {
            printf("put back %s\n", r->path);
        }
    }
    return !file_has(s->file, buf_slice(&s->before)) && configuration_replace(s, buf_slice(&s->before)) == OK;
}

/* --- keys --- */

/* For keys whose values are texts. */
static enum err key_set(struct edit *e, const char *key, const char *value)
{
    struct setup *s = e->setup;
    if (strcmp(config_text(&s->config, config_key_find(key)), value) == 0) {
        return OK;
    }
    enum err edited = config_edit(e->text, key, value);
    if (edited != OK) {
        return EXPLAIN(
            &s->why, edited,
            "setup cannot edit the YAML syntax used in %s; set %s to '%s' in the file by hand, and run setup again",
            s->file, key, value);
    }
    return OK;
}

/* NULL: there is no memory. */
static const char *path_beside(struct edit *e, const char *name, const char *ending)
{
    return arena_printf(&e->setup->arena, "%s/%s%s", e->folder, name, ending);
}

/* Writes a file that belongs to the server, and makes the key name it. */
static enum err key_file_set(struct edit *e, const char *key, const char *path, struct slice content, mode_t mode)
{
    struct stat like = e->server;
    like.st_mode = mode;
    TRY_ALLOC(path);
    TRY(key_set(e, key, path));
    return file_set(e->setup, path, content, &like);
}

/* --- certificates --- */

/* The key is written first: where the certificate exists, both do. */
static enum err pair_set(struct edit *e, const char *name, const struct buf *certificate, const struct buf *key)
{
    TRY(key_file_set(e, "tls.key", path_beside(e, name, ".key"), buf_slice(key), SECRET_MODE));
    return key_file_set(e, "tls.certificate", path_beside(e, name, ".pem"), buf_slice(certificate), PUBLIC_MODE);
}

static enum err pair_read(struct setup *s, const char *certificate_file, const char *key_file,
                          struct buf *out_certificate, struct buf *out_key)
{
    TRY(file_read(certificate_file, out_certificate, &s->why));
    return file_read(key_file, out_key, &s->why);
}

/* The server's own code says whether it would take the two files. */
static enum err own_check(struct setup *s)
{
    SCOPED(config_fini) struct config probe = {0};
    struct certificates *opened;
    TRY(config_load(&probe, NULL, NULL, 0, &s->why));
    buf_reset(&s->why);
    probe.tls_certificate = s->answers.certificate_file;
    probe.tls_key = s->answers.key_file;
    TRY(certificates_open(&probe, &opened, &s->why));
    certificates_close(opened);
    return OK;
}

/* The one that was made for this host before is kept, since mail programs may trust it by now. */
static enum err self_signed_get(struct edit *e, const char *name, const char *host, struct buf *out_certificate,
                                struct buf *out_key)
{
    const char *certificate_file = path_beside(e, name, ".pem");
    const char *key_file = path_beside(e, name, ".key");
    if (certificate_file == NULL || key_file == NULL) {
        return ERR_NOMEM;
    }
    if (access(certificate_file, F_OK) == 0) {
        return pair_read(e->setup, certificate_file, key_file, out_certificate, out_key);
    }
    return self_signed_make(host, out_certificate, out_key);
}

static enum err certificate_set(struct edit *e)
{
    struct setup *s = e->setup;
    const struct setup_answers *a = &s->answers;
    char name[300];
    SCOPED_BUF(certificate, SETUP_FILE_BYTES_MAX);
    SCOPED(buf_wipe) struct buf key = {.limit_bytes = SETUP_FILE_BYTES_MAX};
    if (a->certificate_file != NULL) {
        TRY(pair_read(s, a->certificate_file, a->key_file, &certificate, &key));
        TRY(own_check(s));
        snprintf(name, sizeof(name), COPIED "%s", a->hostname);
        return pair_set(e, name, &certificate, &key);
    }
    if (settings_have_tls(s) && !a->self_signed && !settings_self_signed(s)) {
        return OK;
    }
    snprintf(name, sizeof(name), SELF_SIGNED "%s", a->hostname);
    TRY(self_signed_get(e, name, a->hostname, &certificate, &key));
    return pair_set(e, name, &certificate, &key);
}

static enum err acme_set(struct edit *e)
{
    const struct setup *s = e->setup;
    const struct setup_answers *a = &s->answers;
    if (a->acme_contact == NULL) {
        return OK;
    }
    if (a->acme_directory != NULL) {
        TRY(key_set(e, "acme.directory", a->acme_directory));
    } else if (s->config.acme_directory[0] == '\0') {
        TRY(key_set(e, "acme.directory", SETUP_ACME_DIRECTORY));
    }
    if (s->config.acme_listen[0] == '\0' && s->config.acme_proxy_listen[0] == '\0') {
        TRY(key_set(e, "acme.listen", "*:80"));
    }
    return key_set(e, "acme.contact", a->acme_contact);
}

/* Only a first run opens the port: later ones are made after renewals, and must change nothing else. */
static enum err console_set(struct edit *e)
{
    const struct setup *s = e->setup;
    if (!setup_server_is_installed(s) || settings_have_tls(s) || s->config.api_listen[0] != '\0' ||
        s->config.api_proxy_listen[0] != '\0') {
        return OK;
    }
    return key_set(e, "api.listen", SETUP_API_LISTEN);
}

/* --- the MX frontend --- */

/* A certificate that is there stays, and goes to the MX frontend's user. */
static enum err mx_certificate_set(struct edit *e)
{
    struct setup *s = e->setup;
    SCOPED_BUF(certificate, SETUP_FILE_BYTES_MAX);
    SCOPED(buf_wipe) struct buf key = {.limit_bytes = SETUP_FILE_BYTES_MAX};
    const struct passwd *user = getpwnam(SETUP_MX_USER);
    if (user == NULL) {
        return EXPLAIN(&s->why, ERR_NOTFOUND, "there is no user " SETUP_MX_USER "; run systemd-sysusers");
    }
    struct stat like = {.st_uid = user->pw_uid, .st_gid = user->pw_gid, .st_mode = SECRET_MODE};
    TRY(self_signed_get(e, "mx", s->answers.mx, &certificate, &key));
    TRY(file_set(s, SETUP_MX_FILES ".key", buf_slice(&key), &like));
    like.st_mode = PUBLIC_MODE;
    return file_set(s, SETUP_MX_FILES ".pem", buf_slice(&certificate), &like);
}

/* An operator's own list of MX hosts stays. */
static enum err mx_name_set(struct edit *e)
{
    struct setup *s = e->setup;
    const char *name = s->answers.mx;
    const char *text =
        arena_printf(&s->arena, "# `pillarbox setup` replaces this file.\nPILLARBOX_HOSTNAME=%s\n", name);
    TRY_ALLOC(text);
    TRY(file_set(s, SETUP_MX_FILES ".env", slice_str(text), &(struct stat){.st_mode = PUBLIC_MODE}));
    if (s->config.public_mx[0] == '\0' || strcmp(s->config.public_mx, s->config.cluster_mx_hosts) == 0) {
        TRY(key_set(e, "public.mx", name));
    }
    if (s->config.smtp_authserv_id[0] == '\0') { /* else port 25 would let forged results of the server's name pass */
        TRY(key_set(e, "smtp.authserv_id", s->answers.hostname));
    }
    return key_set(e, "cluster.mx_hosts", name);
}

static enum err mx_set(struct edit *e)
{
    if (e->setup->answers.mx == NULL) {
        return OK;
    }
    if (e->setup->closes_lmtp) {
        TRY(key_set(e, "lmtp.listen", ""));
    }
    TRY(mx_certificate_set(e));
    return mx_name_set(e);
}

static enum err acme_host_add(struct edit *e, const char *name)
{
    const char *hosts = e->setup->config.acme_hosts;
    if (hosts[0] == '\0') {
        return key_set(e, "acme.hosts", name);
    }
    for (struct slice rest = slice_str(hosts); rest.n > 0;) {
        if (slice_ieq_str(piece_take(&rest, ','), name)) {
            return OK;
        }
    }
    hosts = arena_printf(&e->setup->arena, "%s, %s", hosts, name);
    TRY_ALLOC(hosts);
    return key_set(e, "acme.hosts", hosts);
}

/* The server orders the MX frontend's certificate, whichever of --mx and --acme came first. */
static enum err mx_acme_set(struct edit *e)
{
    const struct setup_answers *a = &e->setup->answers;
    const struct config *c = &e->setup->config;
    if (a->mx != NULL && (a->acme_contact != NULL || c->acme_directory[0] != '\0')) {
        return acme_host_add(e, a->mx);
    }
    if (a->acme_contact != NULL && c->acme_directory[0] == '\0' && c->cluster_mx_hosts[0] != '\0') {
        return acme_host_add(e, c->cluster_mx_hosts);
    }
    return OK;
}

/* --- the smarthost --- */

static enum err smarthost_check(struct setup *s)
{
    struct config probe = s->config;
    probe.relay_smarthost = s->answers.smarthost;
    probe.relay_user = probe.relay_password_file = "";
    return routing_check(&probe, &s->why);
}

/* The login at one smarthost must never go to another. */
static enum err smarthost_set(struct edit *e)
{
    struct setup *s = e->setup;
    const struct setup_answers *a = &s->answers;
    if (a->direct) {
        TRY(key_set(e, "relay.smarthost", ""));
    } else if (a->smarthost != NULL) {
        TRY(smarthost_check(s));
        TRY(key_set(e, "relay.smarthost", a->smarthost));
    }
    if (a->smarthost_user != NULL) {
        s->password_changed = !file_has(s->config.relay_password_file, slice_str(a->smarthost_password));
        TRY(key_set(e, "relay.user", a->smarthost_user));
        return key_file_set(e, "relay.password_file", path_beside(e, "smarthost", ".password"),
                            slice_str(a->smarthost_password), SECRET_MODE);
    }
    if (a->direct || (a->smarthost != NULL && strcmp(a->smarthost, s->config.relay_smarthost) != 0)) {
        TRY(key_set(e, "relay.user", ""));
        return key_set(e, "relay.password_file", "");
    }
    return OK;
}

/* --- all of them --- */

static enum err edit_init(struct edit *e)
{
    struct setup *s = e->setup;
    char copy[PATH_MAX];
    snprintf(copy, sizeof(copy), "%s", s->file);
    if (realpath(dirname(copy), e->folder) == NULL) {
        return EXPLAIN(&s->why, ERR_HERE(ERR_IO), "%s: %s", s->file, strerror(errno));
    }
    if (stat(s->config.data_dir, &e->server) != 0) {
        return EXPLAIN(&s->why, ERR_HERE(ERR_IO),
                       "the data directory %s cannot be accessed: %s; run setup where the storage node runs",
                       s->config.data_dir, strerror(errno));
    }
    return buf_append_slice(e->text, buf_slice(&s->before));
}

enum err settings_write(struct setup *s)
{
    SCOPED_BUF(text, SETUP_FILE_BYTES_MAX);
    struct edit e = {.setup = s, .text = &text};
    TRY(edit_init(&e));
    TRY(key_set(&e, "hostname", s->answers.hostname));
    TRY(smarthost_set(&e));
    TRY(certificate_set(&e));
    TRY(acme_set(&e));
    TRY(console_set(&e));
    TRY(mx_set(&e));
    TRY(mx_acme_set(&e));
    if (slice_eq(buf_slice(&text), buf_slice(&s->before))) {
        return OK;
    }
    TRY(configuration_replace(s, buf_slice(&text)));
    printf("changed %s\n", s->file);
    config_fini(&s->config);
    TRY(config_load(&s->config, s->file, NULL, 0, &s->why));
    buf_reset(&s->why);
    return OK;
}
