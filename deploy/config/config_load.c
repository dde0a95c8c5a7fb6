/* Loads a configuration: the defaults, then the file, the image's listeners, the environment and --set. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "deploy/config/config.h"
#include "deploy/config/config_load.h"
#include "deploy/config/spelling.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define WARNINGS_BYTES_MAX 4096

static void env_load(struct config_loader *l)
{
    char name[128];
    for (size_t i = 0; i < config_keys_n; i++) {
        config_env_name(config_keys[i].key, name, sizeof(name));
        const char *v = getenv(name);
        /* Compose makes an empty variable of one that is not set. Only a text can be empty. */
        if (v != NULL && (v[0] != '\0' || config_keys[i].kind == CONFIG_STR)) {
            char where[160];
            snprintf(where, sizeof(where), "environment %s", name);
            config_assign(l, where, config_keys[i].key, v);
        }
    }
}

/* Kubernetes tells each container of the services beside it: PILLARBOX_SERVICE_HOST, PILLARBOX_PORT_25_TCP. */
static bool is_of_a_service(struct slice name)
{
    static const char *const parts[] = {"_SERVICE_HOST", "_SERVICE_PORT", "_PORT"};
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++) {
        size_t n = strlen(parts[i]);
        for (size_t at = 0; at + n <= name.n; at++) {
            if (memcmp(name.p + at, parts[i], n) == 0 && (at + n == name.n || name.p[at + n] == '_')) {
                return true;
            }
        }
    }
    return false;
}

static bool env_known(struct slice variable)
{
    char name[128];
    static const char *const keyless[] = {"PILLARBOX_FAULT",           "PILLARBOX_ETC",
                                          "PILLARBOX_QUIET",           "PILLARBOX_FALLBACK_DIR",
                                          "PILLARBOX_FALLBACK_REASON", "PILLARBOX_MAIN_PID"};
    for (size_t i = 0; i < sizeof(keyless) / sizeof(keyless[0]); i++) {
        if (slice_eq_str(variable, keyless[i])) {
            return true;
        }
    }
    for (size_t i = 0; i < config_keys_n; i++) {
        config_env_name(config_keys[i].key, name, sizeof(name));
        if (slice_eq_str(variable, name)) {
            return true;
        }
        if (config_image_variable(&config_keys[i], name, sizeof(name)) && slice_eq_str(variable, name)) {
            return true;
        }
    }
    return is_of_a_service(variable);
}

static struct spelling variable_closest(struct slice variable)
{
    char name[128];
    struct spelling closest = {.typed = variable};
    for (size_t i = 0; i < config_keys_n; i++) {
        config_env_name(config_keys[i].key, name, sizeof(name));
        spelling_offer(&closest, slice_str(name));
    }
    return closest;
}

/* A misspelt variable would be ignored silently. It is only a warning, since the environment may have variables of
 * other programs. */
static void env_check(struct config_loader *l)
{
    static const char prefix[] = "PILLARBOX_";
    for (char **v = environ; v != NULL && *v != NULL; v++) {
        struct slice name = slice_sub(slice_str(*v), 0, slice_find(slice_str(*v), '='));
        if (strncmp(*v, prefix, sizeof(prefix) - 1) == 0 && !env_known(name)) {
            char text[400];
            struct spelling closest = variable_closest(name);
            snprintf(text, sizeof(text), "%.*s is not a known variable%s (`pillarbox config` prints all of them)",
                     (int)(size_min(name.n, 100)), (const char *)name.p, spelling_hint(&closest));
            config_warn(l, "environment", text);
        }
    }
}

static void sets_load(struct config_loader *l, const struct config_override *sets, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const char *eq = strchr(sets[i].assignment, '=');
        char key[256];
        if (eq == NULL || (size_t)(eq - sets[i].assignment) >= sizeof(key)) {
            config_problem(l, "--set", "expected key=value");
            continue;
        }
        snprintf(key, sizeof(key), "%.*s", (int)(eq - sets[i].assignment), sets[i].assignment);
        config_assign(l, "--set", key, eq + 1);
    }
}

static enum err all_load(struct config_loader *l, const char *file, const struct config_override *sets, size_t n_sets)
{
    l->lines = arena_zalloc(&l->c->arena, config_keys_n * sizeof(size_t));
    TRY_ALLOC(l->lines);
    config_defaults_set(l->c);
    const struct config defaults = *l->c; /* its texts stay in the arena */
    if (file != NULL) {
        TRY(config_file_load(l, file));
    }
    bool *given = l->given;
    l->given = NULL;
    config_image_load(l);
    l->given = given;
    env_load(l);
    env_check(l);
    sets_load(l, sets, n_sets);
    if (l->problems > 0) {
        return ERR_INVAL;
    }
    config_effect_check(l, &defaults);
    return OK;
}

enum err config_load_given(struct config *c, const char *file, const struct config_override *sets, size_t n_sets,
                           bool *given, struct buf *why)
{
    memset(c, 0, sizeof(*c));
    arena_init(&c->arena, CONFIG_BYTES_MAX);
    SCOPED_BUF(warnings, WARNINGS_BYTES_MAX);
    struct config_loader l = {.c = c, .why = why, .warnings = &warnings};
    l.given = given;
    enum err e = all_load(&l, file, sets, n_sets);
    if (e != OK) {
        config_fini(c);
        return e;
    }
    (void)!buf_append_slice(why, buf_slice(&warnings)); /* warnings may be lost */
    return OK;
}

enum err config_load(struct config *c, const char *file, const struct config_override *sets, size_t n_sets,
                     struct buf *why)
{
    return config_load_given(c, file, sets, n_sets, NULL, why);
}
