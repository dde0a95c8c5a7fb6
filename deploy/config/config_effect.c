/* Warns of values that are allowed, but that the program does not honour. A key with its default causes no warning. */
#include <fnmatch.h>
#include <stdio.h>

#include "deploy/config/config_load.h"
#include "proto/base/assert.h"

#define MINUTE_MS UINT64_C(60000)

/* Numbers of which only a part of the range has an effect. 0 has a meaning of its own, if the key allows it. */
static const struct {
    const char *key;
    uint64_t min;
    uint64_t max;
    const char *effect;
} ranges[] = {
    {"storage.dedupe_window", 0, 15 * MINUTE_MS,
     "more than 15 min counts as 15 min, because no request is retried later than that; the transfer of mail between "
     "shards does not depend on this key"},
    {"storage.sole_log", 1024 * 1024, UINT64_MAX, "less than 1 MiB counts as 1 MiB"},
    {"frontend.rpc_timeout", 0, 5 * MINUTE_MS, "a write is not retried for more than 5 min"},
    {"smtp.data_timeout", 0, 60 * MINUTE_MS,
     "a large message that is streamed to storage gets a temporary error after 1 h"},
};

/* Numbers that have their effect only up to the value of another key. */
static const struct {
    const char *key;
    const char *bound;
    const char *effect;
} bounds[] = {
    {"relay.retry_first", "relay.retry_max", "no wait between retries is longer than relay.retry_max"},
    {"relay.warn_after", "relay.lifetime", "mail is returned before its sender is warned of the delay"},
    {"relay.threads", "relay.connections_max", "each thread still gets one connection"},
    {"message_size_max", "smtp.spool_size",
     "a message from another server that is larger than the spool can never be accepted"},
};

/* Keys that have no effect while another key is empty or 0. */
static const struct {
    const char *pattern;
    const char *needs;
} needs[] = {
    {"tls.key", "tls.certificate"},
    {"tls.certificate", "tls.key"},
    {"acme.contact", "acme.directory"},
    {"acme.directory", "acme.contact"},
    {"acme.names", "acme.directory"},
    {"acme.hosts", "acme.directory"},
    {"acme.ca_file", "acme.directory"},
    {"auth.cache_lifetime", "auth.cache_entries"},
    {"rspamd.on_failure", "rspamd.url"},
    {"rspamd.junk", "rspamd.url"},
    {"rspamd.password_file", "rspamd.controller_url"},
    {"milter.on_failure", "milter.servers"},
    {"reports.organization", "reports.sender"},
    {"reports.lease", "reports.sender"},
    {"abuse.refuse_weight", "abuse.dns_lists"},
    {"relay.user", "relay.smarthost"},
    {"relay.password_file", "relay.smarthost"},
    {"relay.tls", "relay.smarthost"},
    {"relay.pod_uid", "relay.pod_name"},
    {"relay.pod_namespace", "relay.pod_uid"},
};

/* Texts that must be there, and the characters that they cannot have. "$" is left of a variable that is not set. */
static const struct {
    const char *key;
    const char *unfit;
    const char *effect;
} names[] = {
    {"hostname", "$ \t", "the value is not a valid host name, so other servers may refuse our greeting and our mail"},
    {"data_dir", "$", "the value is empty, or contains an environment variable that is not set"},
};

static const struct config_key *key_of(const char *name)
{
    const struct config_key *k = config_key_find(name);
    ASSERT(k != NULL);
    return k;
}

static uint64_t number_of(const struct config *c, const struct config_key *k)
{
    return *(const uint64_t *)(const void *)((const char *)c + k->offset);
}

static bool is_off(const struct config *c, const struct config_key *k)
{
    if (k->kind == CONFIG_STR) {
        return config_text(c, k)[0] == '\0';
    }
    return number_of(c, k) == 0;
}

static void key_check(struct config_loader *l, const struct config_key *k)
{
    char text[256];
    for (size_t i = 0; i < sizeof(ranges) / sizeof(ranges[0]); i++) {
        if (k == key_of(ranges[i].key) && (number_of(l->c, k) < ranges[i].min || number_of(l->c, k) > ranges[i].max)) {
            config_warn(l, k->key, ranges[i].effect);
        }
    }
    for (size_t i = 0; i < sizeof(bounds) / sizeof(bounds[0]); i++) {
        if (k == key_of(bounds[i].key) && number_of(l->c, k) > number_of(l->c, key_of(bounds[i].bound))) {
            snprintf(text, sizeof(text), "the value is above %s, so %s", bounds[i].bound, bounds[i].effect);
            config_warn(l, k->key, text);
        }
    }
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        if (k == key_of(names[i].key) && (is_off(l->c, k) || strpbrk(config_text(l->c, k), names[i].unfit) != NULL)) {
            config_warn(l, k->key, names[i].effect);
        }
    }
    for (size_t i = 0; i < sizeof(needs) / sizeof(needs[0]); i++) {
        if (fnmatch(needs[i].pattern, k->key, 0) == 0 && is_off(l->c, key_of(needs[i].needs))) {
            snprintf(text, sizeof(text), "it has no effect without %s", needs[i].needs);
            config_warn(l, k->key, text);
        }
    }
}

void config_effect_check(struct config_loader *l, const struct config *defaults)
{
    for (size_t i = 0; i < config_keys_n; i++) {
        if (config_differs(l->c, defaults, &config_keys[i])) {
            key_check(l, &config_keys[i]);
        }
    }
}
