/* Shared by the readers of a configuration: config.c reads values, the environment and --set, config_file.c the
 * file. */
#ifndef DEPLOY_PROGRAM_CONFIG_LOAD_H
#define DEPLOY_PROGRAM_CONFIG_LOAD_H

#include "deploy/program/config.h"
#include "deploy/program/config_keys.h"

struct config_loader {
    struct config *c;
    struct buf *why;
    struct buf *warnings; /* reported when nothing is refused */
    unsigned problems;
    unsigned settings; /* values in the file */
    size_t *lines;     /* where the file has each key; 0: nowhere yet */
};

/* NULL: there is none. */
const struct config_key *config_key_find(const char *name);
/* `where` as file:line or environment NAME. */
void config_assign(struct config_loader *l, const char *where, const char *key, const char *value);
void config_problem(struct config_loader *l, const char *where, const char *text);
void config_warn(struct config_loader *l, const char *where, const char *text);

/* Appends a YAML double-quoted scalar (YAML 1.1, 5.7). */
MUST_CHECK enum err config_text_print(const char *text, struct buf *out);

MUST_CHECK enum err config_file_load(struct config_loader *l, const char *file);

#endif /* DEPLOY_PROGRAM_CONFIG_LOAD_H */
