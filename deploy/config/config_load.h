/* Shared by the readers of a configuration: config.c reads values, config_file.c the file, and config_load.c
 * the environment and --set. */
#pragma once

#include "deploy/config/config.h"
#include "deploy/config/config_keys.h"

#define CONFIG_BYTES_MAX (1024 * 1024)

struct config_loader {
    struct config *c;
    struct buf *why;
    struct buf *warnings; /* reported when nothing is refused */
    unsigned problems;
    unsigned settings; /* values in the file */
    size_t *lines;     /* where the file has each key; 0: nowhere yet */
    bool *given;       /* for each key, whether it has been assigned; may be NULL */
};

/* As config_load. It also sets the element of `given` for each of config_keys that the file, the environment or
 * --set has. The container image's listeners do not count. `given` may be NULL. */
MUST_CHECK enum err config_load_given(struct config *c, const char *file, const struct config_override *sets,
                                      size_t n_sets, bool *given, struct buf *why);

/* NULL: there is none. */
const struct config_key *config_key_find(const char *name);
/* PILLARBOX_ and the key in capitals. */
void config_env_name(const char *key, char *out, size_t n);
void config_defaults_set(struct config *c);
/* `where` as file:line or environment NAME. */
void config_assign(struct config_loader *l, const char *where, const char *key, const char *value);
void config_problem(struct config_loader *l, const char *where, const char *text);
void config_warn(struct config_loader *l, const char *where, const char *text);
/* Warns of each value that is not honoured (config_effect.c). */
void config_effect_check(struct config_loader *l, const struct config *defaults);

/* Appends a YAML double-quoted scalar (YAML 1.1, 5.7). */
MUST_CHECK enum err config_text_print(const char *text, struct buf *out);

MUST_CHECK enum err config_file_load(struct config_loader *l, const char *file);

/* Writes the name of the variable in which the container image sets `k`. Returns false if `k` is not a listener. */
bool config_image_variable(const struct config_key *k, char *out, size_t n);
/* Applies those variables. Call it after the file is loaded, and before the environment. */
void config_image_load(struct config_loader *l);
