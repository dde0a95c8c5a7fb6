#include "deploy/program/migration/late_match.h"

#include <stdlib.h>

#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define SWITCH_S 600 /* how long before its end a switch may have listed a folder */

struct body_digest {
    uint64_t hash;
    size_t size; /* 0: the body has not been read */
};

struct late_copy {
    const struct reader_folder *folder;
    const struct reader_message *message;
    struct body_digest digest;
    uint32_t asked; /* the last search that has asked for its date */
    uint32_t taken; /* the last search that has found it to be the copy of a file */
};

/* Among the files of one folder, for those above the mark and those below it that have come since a certain time. */
struct late_search {
    struct late_match *match;
    const struct reader_folder *folder;
    const struct reader_list *list;
    uint32_t mark;
    int64_t since_s;
    bool by_change; /* a file has come when it was changed last, whatever its date is */
    bool *wanted;

    size_t copied_above;
    size_t wanted_below;
};

struct late_match late_match_make(struct account_job *j)
{
    struct late_match l = {.job = j};
    arena_init(&l.arena, JOB_LIST_BYTES_MAX);
    return l;
}

void late_match_fini(struct late_match *l)
{
    job_copy_close(&l->account);
    arena_fini(&l->arena);
}

/* --- the account's messages --- */

static int late_copies_compare(const void *x, const void *y)
{
    const int64_t a = ((const struct late_copy *)x)->message->internal_s;
    const int64_t b = ((const struct late_copy *)y)->message->internal_s;
    return (a > b) - (a < b);
}

static enum err late_copies_add(struct late_match *l, const struct reader_folder *folder, struct buf *all)
{
    struct mail_reader *r = l->account.reader;
    struct reader_list list;
    SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
    TRY(job_fail_why(l->job, r->ops->list(r, folder, &l->arena, &list, &why), folder->name, &why));
    for (size_t i = 0; i < list.n; i++) {
        const struct late_copy copy = {.folder = folder, .message = &list.messages[i]};
        TRY(job_fail(l->job, buf_append(all, &copy, sizeof(copy)), folder->name, "its messages cannot be listed"));
    }
    return OK;
}

static enum err late_copies_read(struct late_match *l)
{
    SCOPED_BUF(all, JOB_LIST_BYTES_MAX);
    if (l->account.reader != NULL) {
        return OK;
    }
    TRY(job_copy_open(l->job, &l->account));
    for (size_t i = 0; i < l->account.account.n_folders; i++) {
        if (!l->account.account.folders[i].noselect) {
            TRY(late_copies_add(l, &l->account.account.folders[i], &all));
        }
    }
    if (all.len == 0) {
        return OK;
    }
    l->copies = arena_dup(&l->arena, all.base, all.len);
    if (l->copies == NULL) {
        return job_fail(l->job, ERR_NOMEM, NULL, "its messages cannot be listed");
    }
    l->n = all.len / sizeof(*l->copies);
    qsort(l->copies, l->n, sizeof(*l->copies), late_copies_compare);
    return OK;
}

/* The first one with the message's date. NULL: there is none. */
static struct late_copy *late_copies_find(const struct late_match *l, const struct reader_message *m)
{
    size_t low = 0;
    for (size_t high = l->n; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (l->copies[middle].message->internal_s < m->internal_s) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    if (low == l->n || l->copies[low].message->internal_s != m->internal_s) {
        return NULL;
    }
    return &l->copies[low];
}

static enum err body_digest_take(void *user, const struct reader_body *body)
{
    static const uint8_t key[16] = {0};
    if (body->err == OK && body->octets.n > 0) {
        *(struct body_digest *)user =
            (struct body_digest){siphash24(key, body->octets.p, body->octets.n), body->octets.n};
    }
    return OK;
}

/* A body that cannot be read equals no other. */
static struct body_digest body_digest_read(struct mail_reader *r, const struct reader_folder *folder,
                                           const struct reader_message *m)
{
    struct body_digest digest = {0};
    SCOPED_BUF(ignored, JOB_WHY_BYTES_MAX);
    if (r->ops->bodies(r, folder, &m, 1, body_digest_take, &digest, &ignored) != OK) {
        digest.size = 0;
    }
    return digest;
}

/* Each message of the account is the copy of at most one file of a folder. */
static bool late_copy_take(const struct late_search *s, const struct reader_message *m)
{
    struct late_match *l = s->match;
    struct late_copy *c = late_copies_find(l, m);
    if (c == NULL || c->asked != l->searches) {
        return false;
    }
    const struct body_digest file = body_digest_read(l->job->source, s->folder, m);
    for (; file.size > 0 && c < l->copies + l->n && c->message->internal_s == m->internal_s; c++) {
        if (c->taken == l->searches || c->message->size != file.size) {
            continue;
        }
        if (c->digest.size == 0) {
            c->digest = body_digest_read(l->account.reader, c->folder, c->message);
        }
        if (c->digest.size == file.size && c->digest.hash == file.hash) {
            c->taken = l->searches;
            return true;
        }
    }
    return false;
}

/* --- one folder --- */

/* A date may lie in the future. */
static int64_t file_arrival_s(const struct reader_message *m)
{
    if (m->internal_s > m->saved_s) {
        return m->saved_s;
    }
    return m->internal_s;
}

/* An earlier file below the mark that has no copy has been deleted by the user. */
static bool file_may_be_late(const struct late_search *s, const struct reader_message *m)
{
    return m->uid >= s->mark ||
           (!m->empty && (file_arrival_s(m) >= s->since_s || (s->by_change && m->saved_s >= s->since_s)));
}

/* Earlier files of the same date take their copies too, so that a late file is not mistaken for an equal one. */
static void late_search_run(struct late_search *s)
{
    const struct reader_message *all = s->list->messages;
    s->match->searches++;
    s->copied_above = s->wanted_below = 0;
    for (size_t i = 0; i < s->list->n; i++) {
        struct late_copy *c = late_copies_find(s->match, &all[i]);
        if (c != NULL && file_may_be_late(s, &all[i])) {
            c->asked = s->match->searches;
        }
    }
    for (size_t i = 0; i < s->list->n; i++) {
        const bool copied = late_copy_take(s, &all[i]);
        s->wanted[i] = !copied && file_may_be_late(s, &all[i]);
        s->copied_above += copied && all[i].uid >= s->mark;
        s->wanted_below += s->wanted[i] && all[i].uid < s->mark;
    }
}

enum err late_match_folder(struct late_match *l, const struct reader_folder *folder, const struct reader_list *list,
                           const Pb__ImportedFolder *known, bool *out_wanted)
{
    const Pb__Remote *state = &l->job->account->state;
    const int64_t switched_s = (int64_t)(state->switched_ms / 1000);
    const int64_t last_run_s = (int64_t)(u64_max(state->switched_ms, state->run_ms) / 1000);
    struct late_search s = {
        .match = l, .folder = folder, .list = list, .mark = 1, .since_s = last_run_s + 1, .wanted = out_wanted};
    bool any = false;
    bool earlier_above = false;
    if (known != NULL) {
        s.mark = known->uidnext;
    }
    for (size_t i = 0; i < list->n; i++) {
        const struct reader_message *m = &list->messages[i];
        out_wanted[i] = m->uid >= s.mark;
        any |= file_may_be_late(&s, m);
        earlier_above |= out_wanted[i] && file_arrival_s(m) <= last_run_s;
    }
    if (!any || l->job->imap != NULL) {
        return OK;
    }
    TRY(late_copies_read(l));
    if (known == NULL || known->stamp.len > 0) { /* a folder with chosen UIDs has no stamp */
        return OK;
    }
    /* An earlier file above the mark may have left its UID to another, which the last run may have missed. */
    if (earlier_above) {
        s.since_s = last_run_s;
    }
    if (earlier_above && state->run_error[0] != '\0') {
        s.since_s = switched_s;
    }
    late_search_run(&s);
    if (s.copied_above > s.wanted_below) { /* each of these has surely done so */
        s.since_s = switched_s;
        late_search_run(&s);
    }
    if (s.copied_above > s.wanted_below) {
        s.since_s = switched_s - SWITCH_S;
        s.by_change = true;
        late_search_run(&s);
    }
    return OK;
}
