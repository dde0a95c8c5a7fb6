#include "proto/base/scope.h"
#include "storage/check/check_internal.h"

struct email_walk {
    struct check_account *a;
    struct email_reader reader;
};

static void walk_fini(struct email_walk *w)
{
    email_reader_close(&w->reader);
}

static enum err take_thread(struct check_account *a, uint64_t id, uint64_t subject)
{
    if (id == 0) {
        return OK;
    }
    struct counted *t = counts_get(&a->threads, id, subject);
    TRY_ALLOC(t);
    t->refs++;
    return OK;
}

static enum err check_email_record(struct email_walk *w, const struct key *prefix, struct slice rest, uint64_t email)
{
    struct email_row row;
    struct msg_record m;
    bool found;
    TRY(check_found(email_reader_record(&w->reader, email, PACK_NEED_ALL, &row, &m), &found));
    if (!found) {
        check_problem_row(w->a->run, prefix, rest, "an email's record cannot be read");
    } else if (m.size_bytes != email_bytes(&row)) {
        check_problem_row(w->a->run, prefix, rest, "an email's size differs from the size in its record");
    }
    return OK;
}

static enum err check_email(struct email_walk *w, const struct key *prefix, struct slice rest, uint64_t email)
{
    struct check_account *a = w->a;
    struct email_row row;
    bool found;
    TRY(check_found(email_reader_row(&w->reader, email, &row), &found));
    if (!found) {
        check_problem_row(a->run, prefix, rest, "an email cannot be read");
        return OK;
    }
    struct counted *refs = counts_find(&a->emails, email, 0);
    if (refs != NULL) {
        refs->seen = true;
    } else if (counts_covers(&a->emails, email, 0)) {
        check_count_problem(a->run, prefix, rest,
                            "an email's content is stored, but no message in a folder refers to it");
    }
    if (refs != NULL && refs->value != email_bytes(&row)) {
        check_count_problem(a->run, prefix, rest,
                            "an email's size differs from the size of the messages that refer to it");
    }
    TRY(check_email_record(w, prefix, rest, email));
    if (email_is_archived(&row)) {
        TRY(check_archived_email(a->run, &row, prefix, rest));
    }
    if (email >= a->row.next_email) {
        check_problem_row(a->run, prefix, rest, "an email has a number that was never assigned");
    }
    check_body_take(a->run, email_body(&row));
    TRY(take_thread(a, row.thread_own, row.thread_subject));
    return take_thread(a, row.thread_parent, row.thread_subject);
}

/* A further chunk of an email, counted from 1, follows a full one. */
static enum err check_chunk(struct check_run *r, const struct key *prefix, struct slice rest)
{
    struct key k = *prefix;
    struct slice before;
    bool found = false;
    key_bytes(&k, rest.p, 8);
    if (rest.p[8] > 1) {
        key_u8(&k, (uint8_t)(rest.p[8] - 1));
    }
    if (rest.p[8] > 0) {
        TRY(check_get(r, &k, &before, &found));
    }
    if (!found || before.n != KV_CHUNK_BYTES) {
        check_problem_row(r, prefix, rest, "a stored chunk of an email does not continue the previous chunk");
    }
    return OK;
}

static enum err check_email_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct email_walk *w = ctx;
    (void)value;
    if (rest.n == 8) {
        w->a->run->totals.emails++;
        return check_email(w, prefix, rest, get_be64(rest.p));
    }
    if (rest.n == 9) {
        return check_chunk(w->a->run, prefix, rest);
    }
    check_problem_row(w->a->run, prefix, rest, "an email's row has an invalid database key");
    return OK;
}

static enum err body_of_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_account *a = ctx;
    struct email_row row;
    (void)prefix;
    (void)value;
    if (rest.n != 8) {
        return OK;
    }
    a->run->totals.emails++;
    TRY(email_get(&a->run->store, a->id, get_be64(rest.p), &row));
    check_body_take(a->run, email_body(&row));
    return OK;
}

enum err check_bodies_of(struct check_account *a)
{
    struct key prefix;
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_EMAILS);
    return check_walk(a->run, &prefix, a, body_of_row);
}

static enum err check_email_ref_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_account *a = ctx;
    const uint64_t email = rest.n == 8 ? get_be64(rest.p) : 0;
    if (!counts_covers(&a->emails, email, 0)) {
        return OK;
    }
    struct counted *refs = rest.n == 8 ? counts_find(&a->emails, email, 0) : NULL;
    if (refs == NULL || value.n != 4 || get_le32(value.p) != refs->refs || refs->refs < 2) {
        check_count_problem(a->run, prefix, rest, "an email's reference count is wrong");
    } else {
        refs->counted = true;
    }
    return OK;
}

static enum err thread_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_account *a = ctx;
    const uint64_t id = rest.n == 16 ? get_be64(rest.p) : 0;
    const uint64_t subject = rest.n == 16 ? get_be64(rest.p + 8) : 0;
    if (!counts_covers(&a->threads, id, subject)) {
        return OK;
    }
    struct counted *t = rest.n == 16 ? counts_find(&a->threads, id, subject) : NULL;
    if (t == NULL || value.n != THREAD_ROW_BYTES || get_le32(value.p + 16) != t->refs) {
        check_count_problem(a->run, prefix, rest, "a row of the thread index is wrong");
        return OK;
    }
    t->seen = true;
    return OK;
}

/* Each email and thread that was referred to has its rows. */
static void check_counted(struct check_account *a)
{
    struct key k;
    struct hmap_iter it = hmap_iter_make(&a->emails.map);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        const struct counted *x = HMAP_ENTRY(n, struct counted, node);
        key_account(&k, &a->run->store, a->id, ACCOUNT_EMAILS);
        key_u64(&k, x->a);
        if (!x->seen) {
            check_count_problem(a->run, &k, slice_str(""),
                                "a message refers to an email (its content) that is missing");
        } else if (x->refs > 1 && !x->counted) {
            check_count_problem(a->run, &k, slice_str(""),
                                "an email that several messages refer to has no reference count");
        }
    }
    it = hmap_iter_make(&a->threads.map);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        const struct counted *x = HMAP_ENTRY(n, struct counted, node);
        if (!x->seen) {
            key_account(&k, &a->run->store, a->id, ACCOUNT_THREADS);
            key_u64(&k, x->a);
            key_u64(&k, x->b);
            check_count_problem(a->run, &k, slice_str(""), "a row of the thread index is missing");
        }
    }
}

enum err check_emails(struct check_account *a)
{
    struct key prefix;
    SCOPED(walk_fini) struct email_walk w = {.a = a};
    TRY(email_reader_open(&w.reader, &a->run->store, a->id));
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_EMAILS);
    TRY(check_walk(a->run, &prefix, &w, check_email_row));
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_EMAIL_REFS);
    TRY(check_walk(a->run, &prefix, a, check_email_ref_row));
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_THREADS);
    TRY(check_walk(a->run, &prefix, a, thread_row));
    check_counted(a);
    return OK;
}
