#include "deploy/admin/migration/import/attachment_share.h"

#include "proto/base/scope.h"
#include "proto/message/attachments.h"
#include "proto/pack/record.h"

#define STRIDES 32 /* in all large messages so far */

struct sample {
    struct run *run;
    size_t n;
    const struct reader_message *messages[STRIDES];
    double weights[STRIDES]; /* the bytes for which each stands */
};

static uint32_t bytes_of(const struct reader_message *m)
{
    if (m->size != 0) {
        return m->size;
    }
    return m->file_bytes;
}

static uint32_t large_bytes_of(const struct reader_message *m)
{
    if (bytes_of(m) <= MSG_ATTACHMENT_BYTES_MIN) {
        return 0;
    }
    return bytes_of(m);
}

static uint64_t rounded(double x)
{
    return (uint64_t)(2 * x + 1) / 2;
}

/* Chooses the messages in which the middle of a stride lies. */
static void sample_choose(struct sample *s, const struct reader_message *const *messages, size_t n)
{
    struct run_share *all = &s->run->share;
    for (size_t i = 0; i < n; i++) {
        all->bytes += bytes_of(messages[i]);
        all->large_bytes += large_bytes_of(messages[i]);
    }
    const double stride = (double)(all->large_bytes + 1) / STRIDES;
    for (size_t i = 0; i < n && s->n < STRIDES; i++) {
        const uint64_t before = rounded(all->strides);
        all->strides += large_bytes_of(messages[i]) / stride;
        if (rounded(all->strides) > before) {
            s->weights[s->n] = stride * (double)(rounded(all->strides) - before);
            s->messages[s->n++] = messages[i];
        }
    }
}

static void parser_free(struct msg_parser **p)
{
    msg_parser_free(*p);
}

static enum err attachments_find(struct slice octets, struct msg_attachments *out)
{
    struct msg_record record;
    SCOPED(parser_free) struct msg_parser *parser = NULL;
    SCOPED_BUF(encoded, PACK_RECORD_RAW_MAX);
    TRY(msg_parser_new(&msg_limits_default, &parser));
    TRY(msg_parser_feed(parser, octets));
    TRY(msg_parser_finish(parser, &encoded));
    TRY(msg_record_decode(buf_slice(&encoded), &record));
    return msg_attachments_find(&record, out);
}

static enum err sample_count(void *user, const struct reader_body *body)
{
    struct sample *s = user;
    struct msg_attachments found;
    if (body->err != OK || body->octets.n == 0 || attachments_find(body->octets, &found) != OK) {
        return OK;
    }
    pthread_mutex_lock(&s->run->lock);
    for (size_t i = 0; i < s->n; i++) {
        if (s->messages[i]->uid == body->message->uid) {
            s->run->share.sampled_bytes += s->weights[i];
            s->run->share.attachment_bytes += s->weights[i] * found.bytes / (double)body->octets.n;
        }
    }
    pthread_mutex_unlock(&s->run->lock);
    run_rate_wait(s->run, body->octets.n);
    return OK;
}

void attachment_share_take(struct account_job *j, const struct reader_folder *folder,
                           const struct reader_message *const *messages, size_t n)
{
    struct sample s = {.run = j->run};
    SCOPED_BUF(quiet, JOB_WHY_BYTES_MAX);
    pthread_mutex_lock(&j->run->lock);
    sample_choose(&s, messages, n);
    pthread_mutex_unlock(&j->run->lock);
    if (s.n > 0) {
        j->repeats = true;
        (void)j->source->ops->bodies(j->source, folder, s.messages, s.n, sample_count, &s, &quiet);
        j->repeats = false;
    }
}

bool attachment_share_percent(const struct run *r, uint64_t *out)
{
    const struct run_share *s = &r->share;
    if (s->sampled_bytes > 0) {
        *out = rounded(100 * s->attachment_bytes / s->sampled_bytes * (double)s->large_bytes / (double)s->bytes);
        return true;
    }
    *out = 0;
    return s->bytes > 0 && s->large_bytes == 0;
}
