#include "deploy/program/roles/frontend/sending.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "deploy/config/connections/routing.h"
#include "deploy/config/files_limit.h"
#include "deploy/config/server_config.h"
#include "frontend/sieve_host/script_deliver.h"
#include "proto/base/bom.h"
#include "proto/base/explain.h"
#include "proto/base/file.h"
#include "proto/base/minmax.h"
#include "proto/message/utf8.h"

uint32_t sending_connections_max(const struct config *c)
{
    if (!c->relay_enabled) {
        return 0;
    }
    return (uint32_t)u64_min(c->relay_connections_max, files_limit_raise() / 4);
}

static enum err warning_text_read(const char *key, const char *path, struct buf *out, struct buf *why)
{
    enum utf8_stop stop;
    buf_init(out, RELAY_WARNING_BYTES_MAX);
    if (path[0] == '\0') {
        return OK;
    }
    enum err e = file_read(path, out, why);
    if (e != OK) {
        return EXPLAIN(why, e, " (%s, at most %d bytes)", key, RELAY_WARNING_BYTES_MAX);
    }
    bom_drop(out);
    if (utf8_valid_bytes(buf_slice(out), &stop) < out->len || slice_find(buf_slice(out), '\n') == out->len) {
        return EXPLAIN(why, ERR_INVAL, "%s: %s must be UTF-8, with the subject in its first line and the text below",
                       key, path);
    }
    return OK;
}

/* A place that the next process on this machine finds again. systemd gives each start an empty /var/tmp. The path ends
 * with a NUL. */
static enum err lock_dir_choose(const struct config *c, bool has_store, struct buf *out)
{
    const char *state = getenv("STATE_DIRECTORY");
    buf_init(out, PATH_MAX);
    if (has_store) {
        TRY(buf_printf(out, "%s/relays", c->data_dir));
    } else if (state != NULL && state[0] == '/') {
        TRY(buf_printf(out, "%.*s/relays", (int)strcspn(state, ":"), state));
    } else {
        TRY(buf_printf(out, "%s/pillarbox-relays-%u", c->smtp_spool_dir, (unsigned)geteuid()));
    }
    return buf_append(out, "", 1);
}

/* `hostname` is the name for other mail servers, which the relays of all machines share. */
static enum err host_describe(const struct config *c, struct relay_host_config *out, struct buf *why)
{
    if (!queue_relay_host_fits(c->relay_pod_name, c->relay_pod_uid, c->relay_pod_namespace)) {
        return EXPLAIN(why, ERR_INVAL,
                       "relay.pod_name must be at most %d characters long, and relay.pod_uid and relay.pod_namespace "
                       "at most %d each",
                       QUEUE_RELAY_NAME_BYTES_MAX, QUEUE_POD_LABEL_BYTES_MAX);
    }
    if (c->relay_pod_name[0] == '\0') {
        return gethostname(out->name, sizeof(out->name)) == 0 ? OK : ERR_HERE(ERR_IO);
    }
    snprintf(out->name, sizeof(out->name), "%s", c->relay_pod_name);
    snprintf(out->pod_uid, sizeof(out->pod_uid), "%s", c->relay_pod_uid);
    snprintf(out->pod_namespace, sizeof(out->pod_namespace), "%s", c->relay_pod_namespace);
    return OK;
}

enum err sending_start(const struct config *c, const struct script_config *scripts, struct sources *sources,
                       enum io_backend io, bool has_store, struct sending *s, struct buf *why)
{
    if (c->relay_enabled) {
        TRY(routing_open(c, scripts->backend, &s->router, why));
    }
    TRY(warning_text_read("quota.warn_file", c->quota_warn_file, &s->warn_text, why));
    TRY(warning_text_read("quota.full_file", c->quota_full_file, &s->full_text, why));
    TRY(lock_dir_choose(c, has_store, &s->lock_dir));
    struct relay_config config = {
        .backend = scripts->backend,
        .router = s->router,
        .sources = sources,
        .hostname = c->hostname,
        .scripts = scripts,
        .submit = scripts->submit,
        .warn_text = buf_slice(&s->warn_text),
        .full_text = buf_slice(&s->full_text),
        .io = io,
        .lock_dir = (const char *)buf_slice(&s->lock_dir).p,
        .lock_dir_in_store = has_store,
        .threads = c->relay_enabled ? (unsigned)c->relay_threads : 1,
        .connections_max = (uint32_t)server_config_within_files(
            "relay.connections_max", c->relay_enabled ? c->relay_connections_max : 0, sending_connections_max(c)),
        .site_connections_max = (uint32_t)c->relay_site_connections_max,
        .lease_ms = (uint32_t)c->relay_lease_ms,
        .retry_first_ms = c->relay_retry_first_ms,
        .retry_max_ms = c->relay_retry_max_ms,
        .connect_timeout_ms = c->relay_connect_timeout_ms,
        .timeout_ms = c->relay_timeout_ms,
        .drain_ms = c->drain_ms};
    TRY(host_describe(c, &config.host, why));
    return relays_start(&config, &s->relays);
}

void sending_stop(struct sending *s)
{
    relays_stop(s->relays);
    router_free(s->router);
    buf_fini(&s->warn_text);
    buf_fini(&s->full_text);
    buf_fini(&s->lock_dir);
}
