#include "deploy/config/server_config.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "proto/base/log.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define NOTE_DRAFT_NAME SERVER_CONFIG_RUNNING ".new"
#define NOTE_BYTES_MAX (1024 * 1024)
/* The last release's ctl does not know these keys, or their default values. It rejects a file that has one, and would
 * then miss all other keys, such as backup.key_file. */
#define KEYS_SINCE_LAST_RELEASE "storage.api_socket "

void server_config_level_set(const struct config *c)
{
    enum log_level level;
    if (log_level_parse(slice_str(c->log_level), &level) == OK) {
        log_set_level(level);
    }
}

void server_config_warn(struct slice warnings)
{
    while (warnings.n > 0) {
        struct slice line = piece_cut(&warnings, '\n');
        log_warn("config.warning", "the configuration may not have the intended effect", LOG_SLICE("what", line));
    }
}

uint64_t server_config_within_files(const char *key, uint64_t wanted, uint64_t room)
{
    char text[160];
    if (wanted <= room) {
        return wanted;
    }
    snprintf(text, sizeof(text), "%s: the limit of open files allows only %llu connections (LimitNOFILE=, ulimit -Hn)",
             key, (unsigned long long)room);
    server_config_warn(slice_str(text));
    return room;
}

/* ctl may read the file at any time, so a complete draft replaces it in one step. */
static enum err note_write(const struct config *c, const char *path)
{
    char draft[PATH_MAX];
    SCOPED_BUF(text, NOTE_BYTES_MAX);
    TRY(buf_append_str(&text, "# Written by the server, for `pillarbox ctl`. The server does not read this file.\n\n"));
    TRY(config_print_omitting(c, KEYS_SINCE_LAST_RELEASE, &text));
    snprintf(draft, sizeof(draft), "%s/" NOTE_DRAFT_NAME, c->data_dir);
    unlink(draft); /* a killed server may have left one */
    int fd = open(draft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        return ERR_HERE(ERR_IO);
    }
    ssize_t written = write(fd, buf_slice(&text).p, text.len);
    if (close(fd) != 0 || written != (ssize_t)text.len || rename(draft, path) != 0) {
        unlink(draft);
        return ERR_HERE(ERR_IO);
    }
    return OK;
}

void server_config_note(const struct config *c)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/" SERVER_CONFIG_RUNNING, c->data_dir);
    enum err e = note_write(c, path);
    if (e != OK && unlink(path) == 0) { /* The old file is outdated, and a full disk may need its space. */
        e = note_write(c, path);
    }
    if (e != OK) {
        log_warn(
            "config.not_noted",
            "cannot save a copy of the configuration for ctl, so `ctl domain dns` and `ctl dkim` will need --config",
            LOG_STR("path", path), LOG_ERR(e));
    }
}

enum err server_config_load(const struct config_options *o, const char *data_dir, struct config *out, struct buf *why)
{
    char path[PATH_MAX];
    const char *file = o->file;
    if (file == NULL && data_dir != NULL) {
        snprintf(path, sizeof(path), "%s/" SERVER_CONFIG_RUNNING, data_dir);
        if (access(path, F_OK) == 0) {
            file = path;
        }
    }
    if (file == NULL) {
        file = o->installed;
    }
    return config_load(out, file, o->sets, o->n_sets, why);
}
