#include "deploy/program/service/fallback.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/file.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/metrics_find.h"
#include "proto/base/scope.h"
#include "storage/node/local/node_dir.h"

#define FOLDER_VARIABLE "PILLARBOX_FALLBACK_DIR"
#define REASON_VARIABLE "PILLARBOX_FALLBACK_REASON" /* outlives an exec, and not the container */
#define KEPT_NAME "fallback.yaml"
#define IN_USE_NAME "fallback.used"
#define FILE_BYTES_MAX (1024 * 1024)
#define REASON_BYTES_MAX 1024
#define SERVE_MS_MAX 60000

METRIC_GAUGE(
    metric_fallback, "pillarbox_config_fallback",
    "1 while a storage node runs with its previous configuration, because the new configuration does not work.");

static struct {
    const char *folder; /* NULL: nothing is kept */
    char kept_path[PATH_MAX];
    struct buf given; /* as it was at the start */
    bool differs;     /* a file is kept, and it is not the given one */
    bool served;
    bool due;
    uint64_t end_ms;
    char reason[REASON_BYTES_MAX]; /* empty unless the node runs with the kept file; constant after the start */
} state;

static const char *folder_find(void)
{
    const char *folder = getenv(FOLDER_VARIABLE);
    if (folder == NULL || folder[0] == '\0') {
        return NULL;
    }
    snprintf(state.kept_path, sizeof(state.kept_path), "%s/" KEPT_NAME, folder);
    return folder;
}

const char *fallback_file_of_node(const char *file)
{
    char mark[PATH_MAX];
    const char *folder = folder_find();
    if (folder == NULL) {
        return file;
    }
    snprintf(mark, sizeof(mark), "%s/" IN_USE_NAME, folder);
    if (access(mark, F_OK) == 0) {
        return state.kept_path;
    }
    return file;
}

const char *fallback_begin(const char *file)
{
    char mark[PATH_MAX];
    SCOPED_BUF(kept, FILE_BYTES_MAX);
    const char *reason = getenv(REASON_VARIABLE);
    if (file == NULL || (state.folder = folder_find()) == NULL) {
        return file;
    }
    buf_init(&state.given, FILE_BYTES_MAX);
    (void)!file_read(file, &state.given, NULL); /* the loader says what is wrong */
    state.differs =
        file_read(state.kept_path, &kept, NULL) == OK && !slice_eq(buf_slice(&kept), buf_slice(&state.given));
    if (reason == NULL || !state.differs) {
        snprintf(mark, sizeof(mark), "%s/" IN_USE_NAME, state.folder);
        (void)unlink(mark);
        return file;
    }
    snprintf(state.reason, sizeof(state.reason), "%s.", reason);
    (void)!node_dir_text_put(state.folder, IN_USE_NAME, ""); /* a full disk must not stop the node */
    metric_set(&metric_fallback, 1);
    log_error("config.fallback",
              "the new configuration did not work, so the node runs with its former configuration, and is not ready",
              LOG_STR("why", reason));
    return state.kept_path;
}

void fallback_end(void)
{
    if (state.folder != NULL) {
        buf_fini(&state.given);
    }
}

void fallback_failed(struct slice why)
{
    char reason[REASON_BYTES_MAX];
    if (!state.differs || state.reason[0] != '\0') {
        return;
    }
    why = slice_trim(why);
    snprintf(reason, sizeof(reason), "%.*s", (int)why.n, (const char *)why.p);
    state.due = setenv(REASON_VARIABLE, reason, 1) == 0;
}

static void given_keep(void)
{
    enum err e = buf_append_u8(&state.given, 0);
    if (e == OK) {
        e = node_dir_text_put(state.folder, KEPT_NAME, (const char *)buf_slice(&state.given).p);
    }
    if (e != OK) {
        log_warn("config.not_kept",
                 "cannot save a copy of the node's configuration, so the node cannot fall back on it if a later "
                 "configuration fails",
                 LOG_STR("path", state.kept_path), LOG_ERR(e));
    }
}

/* A full node is ready, so a rollout would take a wrong size to all nodes. */
static bool given_fills_store(const struct config *c)
{
    struct config kept;
    int64_t full = 0;
    SCOPED_BUF(why, FILE_BYTES_MAX);
    if (!state.differs || !metrics_find("pillarbox_store_full", NULL, &full) || full == 0 ||
        config_load(&kept, state.kept_path, NULL, 0, &why) != OK) {
        return false;
    }
    const bool smaller =
        c->storage_map_bytes != 0 && (kept.storage_map_bytes == 0 || c->storage_map_bytes < kept.storage_map_bytes);
    const bool fills = smaller || c->storage_reserve_bytes > kept.storage_reserve_bytes;
    config_fini(&kept);
    return fills;
}

/* If the kept file does no better, the cause lies elsewhere, and the given one may be its remedy. */
void fallback_watch(const struct config *c, enum fallback_state node)
{
    const bool serves = node == FALLBACK_SERVES;
    const uint64_t now_ms = clock_mono_ms(clock_system());
    const bool has_given = state.reason[0] == '\0';
    if (state.folder == NULL || state.served) {
        return;
    }
    if (state.end_ms == 0) {
        state.end_ms = now_ms + SERVE_MS_MAX;
    }
    state.served = serves;
    if (serves && has_given && given_fills_store(c)) {
        fallback_failed(slice_str("storage.reserve or storage.map_size leaves no room for mail"));
    } else if (serves && has_given) {
        given_keep();
    } else if (node == FALLBACK_CUT_OFF && now_ms >= state.end_ms) {
        fallback_failed(slice_str("the node reached no majority of the cluster within a minute; if the other nodes "
                                  "were stopped at that time, restart this node"));
        state.due = state.due || (!has_given && unsetenv(REASON_VARIABLE) == 0);
    }
}

bool fallback_is_due(void)
{
    return state.due;
}

const char *fallback_reason(void)
{
    const char *reason = getenv(REASON_VARIABLE);
    return reason != NULL ? reason : "";
}

void fallback_reason_set(const char *reason)
{
    if (reason[0] == '\0') {
        (void)unsetenv(REASON_VARIABLE);
    } else {
        (void)setenv(REASON_VARIABLE, reason, 1);
    }
}

const char *fallback_folder(void)
{
    return state.folder;
}

bool fallback_explain(struct buf *why)
{
    if (state.reason[0] == '\0') {
        return false;
    }
    (void)!buf_printf(
        why, "this node is running with its former configuration, because the new configuration did not work: %s\n",
        state.reason); /* a courtesy */
    return true;
}
