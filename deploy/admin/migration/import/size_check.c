#include "deploy/admin/migration/import/size_check.h"

#include <inttypes.h>
#include <stdlib.h>

#include "deploy/admin/migration/import/body_form.h"
#include "deploy/admin/readers/lists.h"
#include "deploy/admin/readers/protocols/imap_client_measure.h"
#include "proto/base/scope.h"

#define EXCEPTION_ONE_IN 10 /* fewer estimates than that are exceptions */
#define MAJORITY_MIN 10     /* of differing sizes, where others are exact */
#define SAMPLE_MESSAGES 20
#define SAMPLE_FOLDERS_MAX 20

struct size_check size_check_make(struct account_job *j, const char *folder)
{
    return (struct size_check){.job = j, .folder = folder, .measures = {.limit_bytes = JOB_LIST_BYTES_MAX}};
}

void size_check_fini(struct size_check *c)
{
    buf_fini(&c->measures);
}

struct reader_measure *size_check_doubts(const struct size_check *c, size_t *out_n)
{
    *out_n = c->measures.len / sizeof(struct reader_measure);
    return (struct reader_measure *)(uintptr_t)buf_slice(&c->measures).p;
}

static enum err doubt_add(struct size_check *c, struct reader_measure doubt)
{
    c->sizes.compared++;
    if (c->job->source->ops->measure == NULL || doubt.message->size == 0 || doubt.message->size == doubt.octets) {
        return OK;
    }
    c->sizes.differing++;
    return buf_append(&c->measures, &doubt, sizeof(doubt));
}

enum err size_check_body(struct size_check *c, const struct reader_message *m, struct slice octets)
{
    struct reader_measure doubt = {.message = m, .octets = (uint32_t)octets.n, .form = {READER_PARTS_NONE, UINT32_MAX}};
    if (octets.n < m->size) {
        doubt.form = body_form_of(octets);
    }
    return doubt_add(c, doubt);
}

/* --- one doubt --- */

static bool doubt_ends_there(const struct reader_measure *doubt)
{
    return doubt->end == READER_END_IN_LINE || doubt->end == READER_END_OF_LINE;
}

/* A server may correct a size once it has given the message, and may forget the correction again. */
static uint32_t doubt_size(const struct reader_measure *doubt)
{
    return doubt->size != 0 ? doubt->size : doubt->message->size;
}

static bool doubt_is_short(const struct reader_measure *doubt)
{
    return doubt_ends_there(doubt) && doubt->octets < doubt_size(doubt);
}

static bool doubt_lacks_text(const struct reader_measure *doubt)
{
    return doubt->form.parts == READER_PARTS_OPEN || doubt->text_size > doubt->form.text_octets;
}

static bool source_is_said_to_estimate(const struct size_check *c)
{
    return run_source(c->job->run, c->job->account->state.source)->estimates_sizes;
}

static bool may_be_cut(const struct size_check *c, const struct reader_measure *doubt)
{
    if (!doubt_is_short(doubt)) {
        return false;
    }
    if (source_is_said_to_estimate(c)) {
        return doubt->form.parts == READER_PARTS_OPEN;
    }
    return !c->seen_to_estimate || doubt->end != READER_END_OF_LINE || doubt_lacks_text(doubt);
}

uint32_t size_check_estimate(const struct size_check *c, const struct reader_measure *doubt)
{
    if (!doubt_ends_there(doubt) || may_be_cut(c, doubt)) {
        return 0;
    }
    return doubt_size(doubt) != doubt->octets ? doubt_size(doubt) : doubt->message->size;
}

static const char *doubt_reason(const struct reader_measure *doubt)
{
    if (doubt->end == READER_END_UNKNOWN) {
        return "the old server does not say where the message ends";
    }
    if (!doubt_ends_there(doubt)) {
        return "the next run fetches the message again";
    }
    if (doubt->form.parts == READER_PARTS_OPEN) {
        return "it lacks its closing MIME boundary";
    }
    if (doubt_lacks_text(doubt)) {
        return "its BODYSTRUCTURE counts more text too; if the old server only estimates both values, use `source add` "
               "with --estimated-sizes";
    }
    return "if the old server only estimates sizes, use `source add` with --estimated-sizes";
}

void size_check_refuse(const struct size_check *c, const struct reader_measure *doubt)
{
    job_problem(c->job,
                "%s: the message with UID %" PRIu32 " may be cut short: %" PRIu32
                " octets were received, but its reported size is %" PRIu32 "; %s",
                c->folder, doubt->message->uid, doubt->octets, doubt->message->size, doubt_reason(doubt));
}

/* --- whether the source estimates --- */

static bool sizes_prove_estimates(struct reader_sizes s)
{
    return s.estimates > 1 && s.estimates * EXCEPTION_ONE_IN >= s.compared;
}

static bool sizes_mostly_differ(struct reader_sizes s)
{
    return (s.differing > 1 && s.differing == s.compared) ||
           (s.differing >= MAJORITY_MIN && 2 * s.differing >= s.compared);
}

/* The check's own folder is left out if all its messages are compared already. A full sample serves the whole job. */
static enum err size_check_sample_take(struct size_check *c, struct buf *why)
{
    struct account_job *j = c->job;
    const bool has_own = c->sizes.compared >= j->imap->folder.counts.messages;
    struct reader_sizes sample = {0};
    size_t folders = 0;
    if (j->size_sample.compared >= SAMPLE_MESSAGES) {
        return OK;
    }
    for (size_t i = 0; i < j->at_source.n_folders && sample.compared < SAMPLE_MESSAGES; i++) {
        const struct reader_folder *f = &j->at_source.folders[i];
        const bool is_own = !f->noselect && strcmp(f->origin, j->imap->folder.name) == 0;
        if (((is_own && !has_own) || (!is_own && f->messages > 0)) && folders++ < SAMPLE_FOLDERS_MAX) {
            TRY(imap_client_sample(j->imap, f->origin, &sample, why));
        }
    }
    j->size_sample = sample;
    return OK;
}

/* A cut makes no body longer than its size, and leaves no multipart closed. Without enough such bodies, it must be
 * usual in the whole account that sizes differ, and no body may show that the server cuts. */
static enum err source_evaluate(struct size_check *c, const struct reader_measure *doubts, size_t n, struct buf *why)
{
    struct reader_sizes all = c->sizes;
    bool matters = false;
    bool cuts = false;
    for (const struct reader_measure *d = doubts; d < doubts + n; d++) {
        all.estimates += doubt_ends_there(d) && (!doubt_is_short(d) || d->form.parts == READER_PARTS_CLOSED);
        matters |= doubt_is_short(d);
        cuts |= doubt_is_short(d) && doubt_lacks_text(d);
    }
    c->seen_to_estimate = sizes_prove_estimates(all);
    if (c->seen_to_estimate || !matters || cuts || source_is_said_to_estimate(c)) {
        return OK;
    }
    TRY(size_check_sample_take(c, why));
    const struct reader_sizes sample = c->job->size_sample;
    all.compared += sample.compared;
    all.differing += sample.differing;
    all.estimates += sample.estimates;
    c->seen_to_estimate = sizes_prove_estimates(all) || (sizes_mostly_differ(all) && sample.exact_folders == 0 &&
                                                         2 * sample.differing >= sample.compared);
    return OK;
}

static int doubt_uids_compare(const void *a, const void *b)
{
    const uint32_t x = ((const struct reader_measure *)a)->message->uid;
    const uint32_t y = ((const struct reader_measure *)b)->message->uid;
    return (x > y) - (x < y);
}

enum err size_check_run(struct size_check *c)
{
    struct mail_reader *source = c->job->source;
    SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
    size_t n;
    struct reader_measure *doubts = size_check_doubts(c, &n);
    if (n == 0) {
        return OK;
    }
    qsort(doubts, n, sizeof(*doubts), doubt_uids_compare);
    TRY(job_fail_why(c->job, source->ops->measure(source, doubts, n, &why), c->folder, &why));
    return job_fail_why(c->job, source_evaluate(c, doubts, n, &why), c->folder, &why);
}

/* --- copies of earlier runs --- */

struct copy_check {
    struct size_check *check;
    const struct reader_list *source;
};

/* A copy that cannot be read gets no doubt, and so it is replaced. */
static enum err copy_body_check(void *user, const struct reader_body *body)
{
    const struct copy_check *k = user;
    if (body->err != OK || body->octets.n == 0) {
        return OK;
    }
    return size_check_body(k->check, lists_message_find(k->source, body->message->uid), body->octets);
}

/* A short copy that has never had an estimate is read, since its form may be the reason. Another has passed before. */
static enum err copies_doubt(struct size_check *c, const struct reader_list *source, const struct job_copy *cluster,
                             const struct reader_list *copies, struct buf *why)
{
    SCOPED_BUF(unread, JOB_LIST_BYTES_MAX);
    struct copy_check k = {c, source};
    for (const struct reader_message *copy = copies->messages; copy < copies->messages + copies->n; copy++) {
        const struct reader_message *m = lists_message_find(source, copy->uid);
        if (m == NULL || m->internal_s != copy->internal_s) {
            continue;
        }
        if (lists_same_size(m, copy)) {
            c->sizes.compared++;
            c->sizes.differing += copy->estimate != 0;
            c->sizes.estimates += copy->estimate != 0;
        } else if (copy->estimate == 0 && copy->size < m->size && c->job->source->ops->measure != NULL) {
            TRY(buf_append(&unread, &copy, sizeof(void *)));
        } else {
            TRY(doubt_add(c, (struct reader_measure){m, copy->size, .form = {READER_PARTS_NONE, UINT32_MAX}}));
        }
    }
    if (unread.len == 0) {
        return OK;
    }
    return cluster->reader->ops->bodies(cluster->reader, lists_mailbox_find(&cluster->account, c->folder),
                                        (const void *)buf_slice(&unread).p, unread.len / sizeof(void *),
                                        copy_body_check, &k, why);
}

enum err size_check_copies(struct size_check *c, const struct reader_list *source, const struct job_copy *cluster,
                           struct reader_list *io_copy)
{
    SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
    size_t n;
    TRY(job_fail_why(c->job, copies_doubt(c, source, cluster, io_copy, &why), c->folder, &why));
    TRY(size_check_run(c));
    const struct reader_measure *doubts = size_check_doubts(c, &n);
    for (const struct reader_measure *d = doubts; n > 0 && d < doubts + n; d++) {
        if (d->end == READER_END_UNKNOWN) {
            size_check_refuse(c, d);
        } else if (size_check_estimate(c, d) == 0) { /* it is fetched again, and counts then */
            c->sizes.compared--;
            c->sizes.differing--;
            continue;
        } else {
            c->sizes.estimates++;
        }
        lists_message_find(io_copy, d->message->uid)->estimate = d->message->size;
    }
    return OK;
}
