/* The rows of config_keys.def as data, for code that walks all keys. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "deploy/config/config.h"

#define FRONTEND_STORAGE_DEFAULT "tcp://127.0.0.1:2100"

enum config_kind { CONFIG_STR, CONFIG_U64, CONFIG_BYTES, CONFIG_MS, CONFIG_BOOL, CONFIG_ENUM };

struct config_key {
    const char *key;
    size_t offset; /* in struct config */
    enum config_kind kind;
    const char *fallback;
    uint64_t min; /* U64, BYTES, MS */
    uint64_t max;
    const char *choices; /* ENUM: "a|b|c" */
    const char *doc;
};

extern const struct config_key config_keys[];
extern const size_t config_keys_n;

/* What applies a changed key while the server runs. */
enum config_reload { CONFIG_RELOAD_NEVER, CONFIG_RELOAD_LOG, CONFIG_RELOAD_CERTIFICATES };
enum config_reload config_key_reload(const struct config_key *k);

/* The value of a key of the kinds STR and ENUM. */
const char *config_text(const struct config *c, const struct config_key *k);
bool config_differs(const struct config *a, const struct config *b, const struct config_key *k);
/* ERR_NOMEM. */
MUST_CHECK enum err config_value_copy(struct config *to, const struct config *from, const struct config_key *k);

/* Writes what a key allows, its default, whether a reload applies it, and its variable, as sentences. */
#define CONFIG_FACTS_BYTES_MAX 512
void config_key_facts(const struct config_key *k, char out[CONFIG_FACTS_BYTES_MAX]);
