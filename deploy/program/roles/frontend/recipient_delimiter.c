#include "deploy/program/roles/frontend/recipient_delimiter.h"

#include "frontend/backend/delimiters.h"
#include "frontend/backend/settings.h"
#include "proto/base/explain.h"
#include "proto/base/log.h"

#define WAIT_MS 20
#define LEVEL_WAITS_MAX 150
#define RETRY_MS 2000
#define FOLLOW_QUIET_TRIES 30

static enum err key_parse(const struct config *c, struct detail_delimiters *out, struct buf *why)
{
    const char *text = c->smtp_recipient_delimiter;
    if (detail_delimiters_parse(strcmp(text, "none") == 0 ? "" : text, out) != OK) {
        return EXPLAIN(why, ERR_INVAL,
                       "smtp.recipient_delimiter: the value must be one or more of the characters %s without "
                       "separators, or the word `none`",
                       DETAIL_POSSIBLE_DELIMITERS);
    }
    return OK;
}

enum err recipient_delimiter_check(const struct config *c, struct buf *why)
{
    struct detail_delimiters d;
    return key_parse(c, &d, why);
}

static enum err delimiters_write(struct recipient_delimiter *r)
{
    Pb__Delimiters value = PB__DELIMITERS__INIT;
    Pb__Setting setting = PB__SETTING__INIT;
    Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
    char cluster[] = "*";
    if (!backend_has(r->backend, FEATURE_DELIMITERS)) {
        return ERR_UNSUPPORTED;
    }
    value.characters = r->wanted.text;
    setting.kind = PB__SETTING_KIND__SETTING_DELIMITERS;
    setting.name = cluster;
    setting.delimiters = &value;
    op.setting = &setting;
    return settings_set(r->backend, &op);
}

/* ERR_STALE: the directory has other delimiters. */
static enum err delimiters_compare(const struct recipient_delimiter *r)
{
    struct detail_delimiters stored;
    TRY(backend_delimiters(r->backend, slice_str(DETAIL_POSSIBLE_DELIMITERS), &stored));
    if (strcmp(stored.text, r->wanted.text) != 0) {
        return ERR_STALE;
    }
    return OK;
}

static enum err delimiters_follow(struct recipient_delimiter *r)
{
    for (unsigned n = 0; !backend_ready(r->backend) || delimiters_compare(r) != OK; n++) {
        if (n == FOLLOW_QUIET_TRIES) {
            log_warn("delimiter.differs",
                     "smtp.recipient_delimiter in this process's configuration has no effect yet: the cluster uses the "
                     "value that a frontend stores in it, and no frontend has stored this value");
        }
        TRY(job_sleep(&r->job, RETRY_MS));
    }
    backend_delimiters_await(r->backend, NULL);
    return OK;
}

/* All nodes know the level, but it has not risen yet, or this process has not heard of that. */
static bool level_is_due(struct backend *b)
{
    return !backend_has(b, FEATURE_DELIMITERS) && backend_require(b, FEATURE_DELIMITERS, NULL) == OK;
}

static enum err delimiters_publish(struct recipient_delimiter *r)
{
    while (!backend_ready(r->backend)) {
        TRY(job_sleep(&r->job, WAIT_MS));
    }
    for (unsigned n = 0; n < LEVEL_WAITS_MAX && level_is_due(r->backend); n++) {
        TRY(job_sleep(&r->job, WAIT_MS));
    }
    for (enum err e = delimiters_write(r); e != OK; e = delimiters_write(r)) {
        log_warn("delimiter.not_written",
                 "cannot store smtp.recipient_delimiter in the cluster's directory shard yet; retrying", LOG_ERR(e));
        __atomic_store_n(&r->pending, false, __ATOMIC_RELEASE);
        do {
            TRY(job_sleep(&r->job, RETRY_MS));
        } while (!backend_has(r->backend, FEATURE_DELIMITERS));
    }
    backend_delimiters_await(r->backend, NULL);
    log_info("delimiter.written", "smtp.recipient_delimiter is stored in the cluster's directory shard",
             LOG_STR("delimiters", r->wanted.text));
    __atomic_store_n(&r->pending, false, __ATOMIC_RELEASE);
    return OK;
}

static void delimiters_run(void *arg)
{
    struct recipient_delimiter *r = arg;
    enum err e = r->follows ? delimiters_follow(r) : delimiters_publish(r);
    (void)e; /* only a stop ends it early */
}

enum err recipient_delimiter_start(struct recipient_delimiter *r, const struct config *c, struct backend *backend,
                                   struct buf *why)
{
    if (c->smtp_recipient_delimiter[0] == '\0') {
        return OK;
    }
    TRY(key_parse(c, &r->wanted, why));
    r->backend = backend;
    r->pending = !r->follows;
    backend_delimiters_await(backend, &r->wanted);
    return job_start(&r->job, "pb-delimiter", delimiters_run, r);
}

void recipient_delimiter_stop(struct recipient_delimiter *r)
{
    job_stop(&r->job);
}

bool recipient_delimiter_ready(const struct recipient_delimiter *r)
{
    return !__atomic_load_n(&r->pending, __ATOMIC_ACQUIRE);
}
