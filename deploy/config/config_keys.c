#include "deploy/config/config_keys.h"

#include <fnmatch.h>

#define KIB 1024ULL
#define MIB (1024 * KIB)
#define GIB (1024 * MIB)
#define TIB (1024 * GIB)
#define SECOND 1000ULL
#define MINUTE (60 * SECOND)
#define HOUR (60 * MINUTE)
#define DAY (24 * HOUR)

const struct config_key config_keys[] = {
#define CONFIG_KEY(type, field, key, ...) {key, offsetof(struct config, field), __VA_ARGS__},
#include "deploy/config/config_keys.def"
};

const size_t config_keys_n = sizeof(config_keys) / sizeof(config_keys[0]);

/* The keys that a reload applies. */
static const struct {
    const char *pattern;
    enum config_reload reload;
} live_keys[] = {
    {"log_level", CONFIG_RELOAD_LOG},
    {"tls.*", CONFIG_RELOAD_CERTIFICATES},
};

enum config_reload config_key_reload(const struct config_key *k)
{
    for (size_t i = 0; i < sizeof(live_keys) / sizeof(live_keys[0]); i++) {
        if (fnmatch(live_keys[i].pattern, k->key, 0) == 0) {
            return live_keys[i].reload;
        }
    }
    return CONFIG_RELOAD_NEVER;
}
