/* A running server saves its configuration in its data directory, so that ctl knows its host name, ports and smarthost
 * however these were given to it. The server never reads that file. */
#pragma once

#include "deploy/config/config.h"

#define CONFIG_SETS_MAX 256
#define SERVER_CONFIG_RUNNING "running.yaml" /* the saved configuration */

/* --config and --set of the command line. */
struct config_options {
    const char *file;
    const char *installed; /* the file that was found without --config (installed.h), or NULL */
    struct config_override sets[CONFIG_SETS_MAX];
    size_t n_sets;
};

/* Makes log_level count. */
void server_config_level_set(const struct config *c);
/* Logs the warnings of config_load, one a line. */
void server_config_warn(struct slice warnings);
/* A key's number of connections, or with a warning the lower one that the limit of open files leaves room for. */
uint64_t server_config_within_files(const char *key, uint64_t wanted, uint64_t room);
/* Logs a warning if it cannot. */
void server_config_note(const struct config *c);
/* As config_load. Without --config it takes the file that was noted in data_dir, if there is one, else the
 * installed one. data_dir may be NULL. */
MUST_CHECK enum err server_config_load(const struct config_options *o, const char *data_dir, struct config *out,
                                       struct buf *why);
