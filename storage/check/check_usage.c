/* A shard's counts of mail, and the directory's usage records: each row can be read. */
#include "storage/check/check_internal.h"
#include "storage/directory/usage_records.h"
#include "storage/mailbox/mail_counts.h"

static enum err mail_count_check(void *run, const struct key *prefix, struct slice rest, struct slice value)
{
    if (!mail_counts_row_valid(rest, value)) {
        check_problem_row(run, prefix, rest, "a domain's count of received and sent mail cannot be read");
    }
    return OK;
}

static enum err usage_row_check(void *run, const struct key *prefix, struct slice rest, struct slice value)
{
    bool readable;
    TRY(check_found(dir_usage_row_check(rest, value), &readable));
    if (!readable) {
        check_problem_row(run, prefix, rest, "a usage record cannot be read");
    }
    return OK;
}

enum err check_usage(struct check_run *r)
{
    struct key prefix;
    key_shard(&prefix, &r->store, SHARD_MAIL_COUNTS);
    TRY(check_walk(r, &prefix, r, mail_count_check));
    dir_key(&prefix, &r->store, DIRECTORY_USAGE);
    return check_walk(r, &prefix, r, usage_row_check);
}
