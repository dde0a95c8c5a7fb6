/* The duplicate records of an account, their index and their total agree. */
#include "storage/check/check_internal.h"
#include "storage/mailbox/dup_records.h"

struct dup_records_walk {
    struct check_account *a;
    uint32_t dup_records;
    uint32_t times; /* rows of the index */
};

static enum err check_dup_record_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct dup_records_walk *w = ctx;
    struct check_run *r = w->a->run;
    struct dup_record_row row;
    struct key k;
    struct slice counts;
    bool found;
    if (rest.n == 0) { /* the total */
        return OK;
    }
    w->dup_records++;
    if (rest.n != OUTCOME_KEY_BYTES || value.n != sizeof(row)) {
        check_problem_row(r, prefix, rest, "a Sieve duplicate-tracking record cannot be read");
        return OK;
    }
    memcpy(&row, value.p, sizeof(row));
    dup_record_time_key(&k, &r->store, w->a->id, rest.p, row.expires_ms);
    TRY(check_get(r, &k, &counts, &found));
    if (!found || counts.n != 1 || counts.p[0] != row.counts) {
        check_problem_row(r, prefix, rest, "a Sieve duplicate-tracking record is missing from the expiry index");
    }
    return OK;
}

static enum err count_dup_record_time(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct dup_records_walk *w = ctx;
    (void)prefix;
    (void)rest;
    (void)value;
    w->times++;
    return OK;
}

enum err check_dup_records(struct check_account *a)
{
    struct dup_records_walk w = {.a = a};
    struct key k;
    uint32_t total = 0;
    bool readable;
    key_account(&k, &a->run->store, a->id, ACCOUNT_DUP_RECORD_TIMES);
    TRY(check_walk(a->run, &k, &w, count_dup_record_time));
    key_account(&k, &a->run->store, a->id, ACCOUNT_DUP_RECORDS);
    TRY(check_walk(a->run, &k, &w, check_dup_record_row));
    TRY(check_found(dup_records_total(&a->run->store, a->id, &total), &readable));
    if (!readable || total != w.dup_records || total != w.times) {
        check_problem(a->run, &k, "the number of Sieve duplicate-tracking records is wrong");
    }
    return OK;
}
