#include "deploy/program/service/reload.h"

#include <sys/stat.h>

#include "deploy/config/config_keys.h"
#include "deploy/program/service/confinement.h"
#include "proto/base/log.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define LIST_BYTES_MAX (16 * 1024)

/* What one reload has found, a line each. What does not fit is left out. */
struct findings {
    struct buf applied;
    struct buf waiting;
    struct buf refused;
    struct buf warnings;
    bool certificates_read;
};

void reload_init(struct reload *r, const struct service *s)
{
    r->service = s;
    r->in_force = *s->config;
    arena_init(&r->in_force.arena, 0);
}

void reload_fini(struct reload *r)
{
    config_fini(&r->in_force);
}

/* A pipe, as from the shell's <(...), can be read only once. */
static bool is_read_once(const char *file)
{
    struct stat st;
    return file != NULL && stat(file, &st) == 0 && S_ISFIFO(st.st_mode);
}

/* Also refuses what would keep the next start from working. */
static enum err fresh_load(const struct reload *r, struct config *out, struct findings *f)
{
    const struct config_options *o = r->service->options;
    if (is_read_once(o->file)) {
        return config_copy(out, &r->in_force);
    }
    TRY(config_load(out, o->file, o->sets, o->n_sets, &f->refused));
    (void)!buf_append_slice(&f->warnings, buf_slice(&f->refused));
    buf_reset(&f->refused);
    return r->service->config_check(out, &f->refused);
}

/* Gives the changed keys of this kind their old values back, and lists them. */
static enum err keys_hold_back(const struct reload *r, enum config_reload kind, struct config *fresh,
                               struct findings *f)
{
    for (const struct config_key *k = config_keys; k < config_keys + config_keys_n; k++) {
        if (config_key_reload(k) == kind && config_differs(fresh, &r->in_force, k)) {
            (void)!buf_printf(&f->waiting, "%s\n", k->key);
            TRY(config_value_copy(fresh, &r->in_force, k));
        }
    }
    return OK;
}

static enum err certificates_apply(const struct reload *r, struct config *fresh, struct findings *f)
{
    const struct service *s = r->service;
    if (s->certificates_reload == NULL) {
        return OK;
    }
    enum err e = s->certificates_reload(s->user, fresh, &f->refused);
    if (e == ERR_UNSUPPORTED) { /* the change would open or close listeners */
        buf_reset(&f->refused);
        return keys_hold_back(r, CONFIG_RELOAD_CERTIFICATES, fresh, f);
    }
    TRY(e);
    f->certificates_read = true;
    return OK;
}

/* A renewed certificate must not wait until the file is repaired, or is there again. */
static void certificates_renew(const struct reload *r, struct findings *f)
{
    const struct service *s = r->service;
    SCOPED_BUF(why, LIST_BYTES_MAX); /* the log has it */
    f->certificates_read = s->certificates_reload != NULL && s->certificates_reload(s->user, &r->in_force, &why) == OK;
}

/* After an error no key has changed. */
static enum err fresh_apply(struct reload *r, struct config *fresh, struct findings *f)
{
    enum err e = fresh_load(r, fresh, f);
    if (e != OK) {
        certificates_renew(r, f);
        return e;
    }
    TRY(keys_hold_back(r, CONFIG_RELOAD_NEVER, fresh, f));
    if (confinement_lacks_path(fresh)) {
        TRY(keys_hold_back(r, CONFIG_RELOAD_CERTIFICATES, fresh, f));
    }
    TRY(certificates_apply(r, fresh, f));
    server_config_level_set(fresh);
    for (const struct config_key *k = config_keys; k < config_keys + config_keys_n; k++) {
        if (config_differs(fresh, &r->in_force, k)) {
            (void)!buf_printf(&f->applied, "%s\n", k->key);
        }
    }
    struct config old = r->in_force;
    r->in_force = *fresh;
    *fresh = old;
    if (r->service->data_dir != NULL && f->applied.len > 0) {
        server_config_note(&r->in_force);
    }
    return OK;
}

/* --- telling --- */

static void lines_report(struct buf *report, const char *label, const struct buf *lines)
{
    for (struct slice rest = buf_slice(lines); rest.n > 0;) {
        struct slice line = piece_cut(&rest, '\n');
        (void)!buf_printf(report, "%s: %.*s\n", label, (int)line.n, (const char *)line.p);
    }
}

/* Makes one line of a list, for the log. */
static struct slice keys_joined(struct buf *keys)
{
    for (size_t i = 0; i < keys->len; i++) {
        if (keys->base[keys->off + i] == '\n') {
            keys->base[keys->off + i] = ' ';
        }
    }
    return slice_trim(buf_slice(keys));
}

static enum control_outcome refusal_tell(struct findings *f, enum err e, struct buf *report)
{
    if (f->refused.len == 0) {
        (void)!buf_append_str(&f->refused, err_text(e));
    }
    lines_report(report, "refused", &f->refused);
    (void)!buf_append_str(report, "no key was changed\n");
    if (f->certificates_read) {
        (void)!buf_append_str(report, "the certificates in use were read again\n");
    }
    log_error("config.reload", "the configuration was refused, and no key was changed",
              LOG_SLICE("why", slice_trim(buf_slice(&f->refused))));
    return CONTROL_REFUSED;
}

static enum control_outcome findings_tell(struct findings *f, struct buf *report)
{
    lines_report(report, "applied", &f->applied);
    lines_report(report, CONTROL_WAITS, &f->waiting);
    lines_report(report, "refused", &f->refused);
    lines_report(report, "warning", &f->warnings);
    if (f->applied.len + f->waiting.len == 0) {
        (void)!buf_append_str(report, "no key has changed\n");
    }
    if (f->certificates_read) {
        (void)!buf_append_str(report, "certificates were read again\n");
    }
    server_config_warn(buf_slice(&f->warnings));
    log_info("config.reload", "the configuration was read again", LOG_SLICE("applied", keys_joined(&f->applied)));
    if (f->waiting.len > 0) {
        log_warn("config.restart", "changed keys need a restart to take effect",
                 LOG_SLICE("keys", keys_joined(&f->waiting)));
    }
    if (f->refused.len > 0) {
        return CONTROL_PARTLY;
    }
    return CONTROL_DONE;
}

static void findings_fini(struct findings *f)
{
    buf_fini(&f->applied);
    buf_fini(&f->waiting);
    buf_fini(&f->refused);
    buf_fini(&f->warnings);
}

enum control_outcome reload_run(struct reload *r, struct buf *report)
{
    SCOPED(config_fini) struct config fresh = {0};
    SCOPED(findings_fini) struct findings f = {0};
    buf_init(&f.applied, LIST_BYTES_MAX);
    buf_init(&f.waiting, LIST_BYTES_MAX);
    buf_init(&f.refused, LIST_BYTES_MAX);
    buf_init(&f.warnings, LIST_BYTES_MAX);
    enum err e = fresh_apply(r, &fresh, &f);
    if (e != OK) {
        return refusal_tell(&f, e, report);
    }
    return findings_tell(&f, report);
}
