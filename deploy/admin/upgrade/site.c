#include "deploy/admin/upgrade/site.h"

#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "deploy/admin/verbs/health/ask.h"
#include "deploy/admin/verbs/verb.h"
#include "deploy/config/config_load.h"
#include "deploy/config/installed.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"

#define NAME_BYTES_MAX 1024
#define WHY_BYTES_MAX (64 * 1024)

enum err site_names_add(struct site *s, struct site_names *names, const char *format, ...)
{
    char text[NAME_BYTES_MAX];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    if (names->n == names->capacity) {
        const size_t capacity = 2 * names->capacity + 8;
        char **list = arena_calloc(&s->arena, capacity, sizeof(*list));
        TRY_ALLOC(list);
        for (size_t i = 0; i < names->n; i++) {
            list[i] = names->list[i];
        }
        names->list = list;
        names->capacity = capacity;
    }
    char *name = arena_strdup(&s->arena, verb_safe(&s->arena, text));
    TRY_ALLOC(name);
    names->list[names->n++] = name;
    return OK;
}

/* --- the configuration --- */

static size_t key_index(const char *key)
{
    return (size_t)(config_key_find(key) - config_keys);
}

bool site_key_is_unset(const struct site *s, const char *key, bool has_old_default)
{
    return !s->given[key_index(key)] && (!s->running[key_index(key)] || has_old_default);
}

bool site_storage_is_remote(const struct site *s)
{
    return strcmp(s->config.frontend_storage, FRONTEND_STORAGE_DEFAULT) != 0;
}

/* A unit or a container may give the server settings that its file lacks. */
static enum err running_config_merge(struct site *s, const char *path, struct buf *why)
{
    SCOPED(config_fini) struct config running = {0};
    TRY(config_load_given(&running, path, NULL, 0, s->running, why));
    for (size_t i = 0; i < config_keys_n; i++) {
        if (!s->given[i] && s->running[i]) {
            TRY(config_value_copy(&s->config, &running, &config_keys[i]));
        }
    }
    return OK;
}

static bool is_running_config(const char *path)
{
    return path != NULL && strcmp(basename(path), SERVER_CONFIG_RUNNING) == 0;
}

static enum err site_config_load(struct site *s, const struct config_options *o, const char *data_dir, struct buf *why)
{
    const char *file = o->file != NULL ? o->file : o->installed;
    const char *running = NULL;
    if (is_running_config(file)) {
        running = file;
        file = NULL;
    } else if (data_dir != NULL) {
        running = arena_printf(&s->arena, "%s/" SERVER_CONFIG_RUNNING, data_dir);
        TRY_ALLOC(running);
    }
    s->installed = file != NULL && strcmp(file, installed_path()) == 0;
    TRY(config_load_given(&s->config, file, o->sets, o->n_sets, s->given, why));
    const bool runs = running != NULL && access(running, R_OK) == 0;
    if (runs) {
        TRY(running_config_merge(s, running, why));
    }
    const struct config *c = &s->config;
    const bool alone = c->storage_listen[0] == '\0' && !site_storage_is_remote(s);
    if (runs || c->storage_listen[0] != '\0' || (alone && file != NULL && data_dir != NULL)) {
        s->parts |= alone ? SITE_CONFIG : SITE_STORAGE_CONFIG;
    }
    if (site_storage_is_remote(s) || s->given[key_index("lmtp.listen")] || s->given[key_index("lmtp.proxy_listen")]) {
        s->parts |= SITE_FRONTEND_CONFIG;
    }
    return OK;
}

/* --- the cluster --- */

static bool runs_beside_asked_node(const struct site *s, const Pb__Process *p)
{
    for (const struct health_node *n = s->survey.nodes; n < s->survey.nodes + s->survey.n_nodes; n++) {
        if (n->id == s->survey.map->node && strcmp(n->said->self->name, p->name) == 0) {
            return true;
        }
    }
    return false;
}

bool site_config_covers(const struct site *s, const Pb__Process *p)
{
    char host[HOST_NAME_MAX + 1] = "";
    (void)gethostname(host, HOST_NAME_MAX); /* stays empty */
    const unsigned part = p->role == PB__PROCESS__ROLE__STORAGE ? SITE_STORAGE_CONFIG : SITE_FRONTEND_CONFIG;
    return (s->parts & part) != 0 &&
           (strcmp(p->name, host) == 0 || ((s->parts & SITE_STORAGE_CONFIG) != 0 && runs_beside_asked_node(s, p)));
}

bool site_process_serves_network(const struct health_process *p, enum service_id service)
{
    return p->up && p->report->services != NULL && (p->report->services->external & (1U << service)) != 0;
}

static void cluster_ask(struct site *s)
{
    s->asked = true;
    if (verb_report(s->verb, health_ask(s->verb, &s->survey), NULL) != OK || s->survey.map == NULL) {
        return;
    }
    arena_adopt(&s->arena, &s->verb->arena);
    s->parts |= SITE_PROCESSES;
    const Pb__ClusterRow *cluster = s->survey.map->cluster;
    if (!s->survey.directory_leaderless && cluster != NULL && cluster->level < LEVEL_NOW) {
        s->parts |= SITE_DIRECTORY;
    }
    /* A node of a cluster may have a frontend in its own process. */
    for (const struct health_process *p = s->survey.processes; p < s->survey.processes + s->survey.n_processes; p++) {
        if ((s->parts & SITE_STORAGE_CONFIG) != 0 && p->report->role == PB__PROCESS__ROLE__FRONTEND &&
            runs_beside_asked_node(s, p->report)) {
            s->parts |= SITE_FRONTEND_CONFIG;
        }
    }
}

enum err site_open(struct site *s, const struct config_options *o, const char *data_dir)
{
    SCOPED_BUF(why, WHY_BYTES_MAX);
    s->given = arena_calloc(&s->arena, config_keys_n, sizeof(*s->given));
    s->running = arena_calloc(&s->arena, config_keys_n, sizeof(*s->running));
    if (s->given == NULL || s->running == NULL) {
        return ERR_NOMEM;
    }
    TRY(verb_fail_why(s->verb, site_config_load(s, o, data_dir, &why), &why));
    if (data_dir == NULL || s->parts != SITE_FRONTEND_CONFIG) { /* A frontend's machine has no ctl.sock. */
        cluster_ask(s);
    }
    return OK;
}

void site_close(struct site *s)
{
    config_fini(&s->config);
    arena_fini(&s->arena);
}
