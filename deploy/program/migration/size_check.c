#include "deploy/program/migration/size_check.h"

#include <inttypes.h>
#include <stdlib.h>

#include "deploy/program/migration/lists.h"
#include "proto/base/scope.h"

#define EXCEPTION_ONE_IN 10 /* fewer differing sizes than that are exceptions */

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

enum err size_check_body(struct size_check *c, const struct reader_message *m, size_t octets)
{
    const struct reader_measure doubt = {.message = m, .octets = (uint32_t)octets};
    c->compared++;
    if (c->job->source->ops->measure == NULL || m->size == 0 || m->size == octets) {
        return OK;
    }
    c->differing++;
    return buf_append(&c->measures, &doubt, sizeof(doubt));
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
    return job_fail_why(c->job, source->ops->measure(source, doubts, n, &why), c->folder, &why);
}

static bool may_be_cut(const struct size_check *c, const struct reader_measure *doubt, uint32_t size)
{
    const bool usual =
        c->differing == c->compared || (c->differing > 1 && c->differing * EXCEPTION_ONE_IN >= c->compared);
    if (doubt->octets >= size || run_source(c->job->run, c->job->account->state.source)->estimates_sizes) {
        return false;
    }
    return !usual || doubt->end != READER_END_OF_LINE;
}

/* A server may correct a size once it has given the message, and may forget the correction again. */
uint32_t size_check_estimate(const struct size_check *c, const struct reader_measure *doubt)
{
    const uint32_t size = doubt->size != 0 ? doubt->size : doubt->message->size;
    if (doubt->end == READER_END_UNKNOWN || doubt->end == READER_END_ELSEWHERE || may_be_cut(c, doubt, size)) {
        return 0;
    }
    return size != doubt->octets ? size : doubt->message->size;
}

void size_check_refuse(const struct size_check *c, const struct reader_measure *doubt)
{
    static const char *const may_be_whole = "if the source estimates sizes, give it --estimated-sizes";
    const char *const reasons[] = {[READER_END_UNKNOWN] = "the source does not say where it ends",
                                   [READER_END_ELSEWHERE] = "the next run fetches it again",
                                   [READER_END_IN_LINE] = may_be_whole,
                                   [READER_END_OF_LINE] = may_be_whole};
    job_problem(c->job,
                "%s: the message with UID %" PRIu32 " may be cut short: it has come with %" PRIu32
                " octets, and has the size %" PRIu32 "; %s",
                c->folder, doubt->message->uid, doubt->octets, doubt->message->size, reasons[doubt->end]);
}

enum err size_check_copies(struct size_check *c, const struct reader_list *source, struct reader_list *io_copy)
{
    size_t n;
    for (const struct reader_message *copy = io_copy->messages; copy < io_copy->messages + io_copy->n; copy++) {
        const struct reader_message *m = lists_message_find(source, copy->uid);
        if (m != NULL && lists_same_message(m, copy)) {
            c->compared++;
            c->differing += copy->estimate != 0;
        } else if (m != NULL && m->internal_s == copy->internal_s) {
            TRY(job_fail(c->job, size_check_body(c, m, copy->size), c->folder, "its sizes cannot be checked"));
        }
    }
    TRY(size_check_run(c));
    const struct reader_measure *doubts = size_check_doubts(c, &n);
    size_t others = 0;
    for (size_t i = 0; i < n; i++) {
        if (doubts[i].end == READER_END_UNKNOWN) {
            size_check_refuse(c, &doubts[i]);
        } else if (size_check_estimate(c, &doubts[i]) == 0) {
            others++;
            continue;
        }
        lists_message_find(io_copy, doubts[i].message->uid)->estimate = doubts[i].message->size;
    }
    c->compared -= others; /* they are fetched again, and count then */
    c->differing -= others;
    return OK;
}
