/* The rows of cross copies in an account: as their source, and as their target. */
#include "proto/base/scope.h"
#include "storage/apply/copy/cross_receipt.h"
#include "storage/check/check_internal.h"

static struct cross_key name_of(const struct check_account *a, struct slice rest)
{
    struct cross_key name = {.account = a->id};
    memcpy(name.id.b, rest.p, sizeof(name.id.b));
    return name;
}

static enum err source_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_account *a = ctx;
    Pb__CrossCopy *row;
    struct key listed;
    bool found = false;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    SCOPED_UIDSET(uids);
    if (rest.n == CROSS_COPY_KEY_BYTES) {
        const struct cross_key name = name_of(a, rest);
        TRY(check_found(cross_copy_get(&a->run->store, &name, &arena, &row), &found));
    }
    if (!found || uidset_decode(&uids, pb_slice(row->start->uids), OP_UIDS_MAX) != OK) {
        check_problem_row(a->run, prefix, rest, "the record of a COPY or MOVE between accounts cannot be read");
    }
    cross_copy_list_key(&listed, &a->run->store, a->id);
    TRY(check_get(a->run, &listed, &value, &found));
    if (!found) {
        check_problem_row(a->run, prefix, rest,
                          "a COPY or MOVE between accounts is missing from the shard's list of such operations");
    }
    return OK;
}

static enum err receipt_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_account *a = ctx;
    Pb__CrossCopyReceipt *row;
    bool found = false;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    (void)value;
    if (rest.n == CROSS_COPY_KEY_BYTES) {
        const struct cross_key name = name_of(a, rest);
        TRY(check_found(receipt_get(&a->run->store, &name, &arena, &row), &found));
    }
    if (!found) {
        check_problem_row(a->run, prefix, rest, "the receipt of a COPY or MOVE between accounts cannot be read");
    }
    return OK;
}

static enum err email_count(struct check_account *a, uint64_t number)
{
    struct email_row email;
    bool found;
    struct counted *refs = counts_get(&a->emails, number, 0);
    TRY_ALLOC(refs);
    refs->refs++;
    TRY(check_found(email_get(&a->run->store, a->id, number, &email), &found));
    if (found) { /* else check_emails reports it */
        refs->value = email_bytes(&email);
    }
    return OK;
}

static enum err email_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_account *a = ctx;
    Pb__CrossCopyReceipt *row;
    bool found;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    if (rest.n != RECEIPT_EMAIL_KEY_BYTES || value.n != sizeof(uint64_t)) {
        check_problem_row(a->run, prefix, rest, "an email of a COPY or MOVE between accounts cannot be read");
        return OK;
    }
    const struct cross_key name = name_of(a, rest);
    TRY(check_found(receipt_get(&a->run->store, &name, &arena, &row), &found));
    if (!found || row->decision != NULL) {
        check_problem_row(a->run, prefix, rest,
                          "an email still belongs to a COPY or MOVE between accounts that has ended");
    }
    return email_count(a, get_le64(value.p));
}

enum err check_cross_copies(struct check_account *a)
{
    struct key prefix;
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_RECEIPT_EMAILS);
    TRY(check_walk(a->run, &prefix, a, email_row));
    if (!check_is_whole(a)) {
        return OK; /* a purge deletes the others piece by piece */
    }
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_RECEIPTS);
    TRY(check_walk(a->run, &prefix, a, receipt_row));
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_CROSS_COPIES);
    return check_walk(a->run, &prefix, a, source_row);
}
