#include "deploy/program/certificates/certificate_watch.h"

#include <sys/stat.h>

#include "proto/base/clock.h"
#include "proto/base/hash.h"
#include "proto/base/job.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define LOOK_MS 500
#define LOOK_MS_PER_FILE 1 /* so that thousands of files take a small share of a processor */
#define SETTLE_MS 250      /* files are read when they have stood still for this long */
#define REVIEW_MS 60000
#define WHY_BYTES_MAX 4096

struct certificate_watch {
    const struct certificate_source *source;
    void *user;
    struct job job;

    pthread_mutex_t files_lock; /* for the calls of the source, and for this group */
    struct config config;
    struct file_change_token in_use; /* taken just before the files were read */
    struct file_change_token seen;   /* at the last look */
    bool refusal_logged;             /* of the files as they were seen */
    struct expiry_warnings warnings;
    uint64_t reviewed_ms;

    bool review_asked; /* atomic */
};

void file_change_token_add(struct file_change_token *s, const char *path)
{
    struct stat st;
    if (stat(path, &st) != 0) {
        st = (struct stat){0};
    }
    const uint64_t facts[] = {hash_stable(path, strlen(path)),
                              st.st_ino,
                              (uint64_t)st.st_size,
                              (uint64_t)st.st_mtim.tv_sec,
                              (uint64_t)st.st_mtim.tv_nsec,
                              (uint64_t)st.st_ctim.tv_sec,
                              (uint64_t)st.st_ctim.tv_nsec};
    s->hash += hash_stable(facts, sizeof(facts));
    s->n_files++;
}

/* --- under files_lock --- */

static struct file_change_token change_token_take(const struct certificate_watch *w, const struct config *c)
{
    struct file_change_token s = {0, 0};
    w->source->change_token(c, &s);
    return s;
}

static void watch_review(struct certificate_watch *w)
{
    w->source->review_expiry(w->user, &w->warnings);
    w->reviewed_ms = clock_mono_ms(clock_system());
}

static enum err watch_read(struct certificate_watch *w, const struct config *c, struct file_change_token change_token,
                           struct buf *why)
{
    TRY(w->source->read(w->user, c, why));
    w->in_use = w->seen = change_token;
    watch_review(w);
    return OK;
}

static enum err watch_switch(struct certificate_watch *w, const struct config *c, struct buf *why)
{
    SCOPED(config_fini) struct config copy = {0};
    TRY(config_copy(&copy, c));
    TRY(watch_read(w, c, change_token_take(w, c), why));
    struct config old = w->config;
    w->config = copy;
    copy = old;
    return OK;
}

/* Files that were refused are tried again at each look: a certificate may become valid, or a fault may pass. */
static void changed_files_read(struct certificate_watch *w)
{
    SCOPED_BUF(why, WHY_BYTES_MAX);
    enum err e = watch_read(w, &w->config, w->seen, &why);
    if (e == OK) {
        log_info("tls.changed", "the certificate files changed and were reloaded", LOG_STR("keys", w->source->keys));
    } else if (!w->refusal_logged) {
        w->refusal_logged = true;
        log_error("tls.change_refused",
                  "the changed certificate files cannot be used; the old certificates remain in use",
                  LOG_STR("keys", w->source->keys), LOG_SLICE("why", slice_trim(buf_slice(&why))), LOG_ERR(e));
    }
}

/* Returns the time until the next look. */
static uint64_t watch_look(struct certificate_watch *w)
{
    struct file_change_token now = change_token_take(w, &w->config);
    if (now.hash != w->seen.hash) {
        w->seen = now;
        w->refusal_logged = false;
        return SETTLE_MS;
    }
    if (now.hash != w->in_use.hash) {
        changed_files_read(w);
    }
    return LOOK_MS + LOOK_MS_PER_FILE * now.n_files;
}

/* --- the thread --- */

static void certificate_watch_run(void *arg)
{
    struct certificate_watch *w = arg;
    uint64_t check_at_ms = clock_mono_ms(clock_system()) + LOOK_MS;
    while (job_sleep(&w->job, u64_minus(check_at_ms, clock_mono_ms(clock_system()))) == OK) {
        const bool review_asked = __atomic_exchange_n(&w->review_asked, false, __ATOMIC_ACQ_REL);
        pthread_mutex_lock(&w->files_lock);
        if (clock_mono_ms(clock_system()) >= check_at_ms) {
            uint64_t pause_ms = watch_look(w);
            check_at_ms = clock_mono_ms(clock_system()) + pause_ms;
        }
        if (review_asked || clock_mono_ms(clock_system()) - w->reviewed_ms >= REVIEW_MS) {
            watch_review(w);
        }
        pthread_mutex_unlock(&w->files_lock);
    }
}

/* --- life --- */

static enum err watch_begin(struct certificate_watch *w, const struct config *c, struct buf *why)
{
    TRY(watch_switch(w, c, why));
    return job_start(&w->job, "pb-certificates", certificate_watch_run, w);
}

static void watch_free(struct certificate_watch *w)
{
    config_fini(&w->config);
    mem_free(w);
}

enum err certificate_watch_start(const struct certificate_source *source, void *user, const struct config *c,
                                 struct certificate_watch **out, struct buf *why)
{
    struct certificate_watch *w = mem_alloc(sizeof(*w));
    TRY_ALLOC(w);
    *w = (struct certificate_watch){.source = source, .user = user, .files_lock = PTHREAD_MUTEX_INITIALIZER};
    enum err e = watch_begin(w, c, why);
    if (e != OK) {
        watch_free(w);
        return e;
    }
    *out = w;
    return OK;
}

enum err certificate_watch_reload(struct certificate_watch *w, const struct config *c, struct buf *why)
{
    pthread_mutex_lock(&w->files_lock);
    enum err e = watch_switch(w, c, why);
    pthread_mutex_unlock(&w->files_lock);
    return e;
}

void certificate_watch_wake(struct certificate_watch *w)
{
    __atomic_store_n(&w->review_asked, true, __ATOMIC_RELEASE);
    job_wake(&w->job);
}

void certificate_watch_stop(struct certificate_watch *w)
{
    if (w == NULL) {
        return;
    }
    job_stop(&w->job);
    watch_free(w);
}
