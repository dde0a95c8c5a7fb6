#include "storage/apply/account/summarizing.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/mailbox/message.h"

/* --- finding a mailbox --- */

static enum err place_next_account(struct summarizing_place *at)
{
    if (at->account.v == UINT64_MAX) {
        return ERR_NOTFOUND;
    }
    *at = (struct summarizing_place){.account = {at->account.v + 1}};
    return OK;
}

static enum err place_next_mailbox(struct summarizing_place *at)
{
    if (at->mailbox == UINT32_MAX) {
        return place_next_account(at);
    }
    at->mailbox++;
    return OK;
}

static enum err is_due(const struct store *s, struct summarizing_place at, bool *out)
{
    struct mailbox_row row;
    struct account_row account;
    TRY(store_required(mailbox_get(s, at.account, at.mailbox, &row)));
    if (row.state != MAILBOX_LIVE || row.summarized == SUMMARY_WHOLE) {
        *out = false;
        return OK;
    }
    TRY(store_required(account_get(s, at.account, &account)));
    *out = account.state == ACCOUNT_LIVE || account.state == ACCOUNT_RESTORABLE;
    return OK;
}

/* Looks at the first row from the place on. Either that is a mailbox that is due, or the place moves on. */
static enum err find_step(const struct store *s, struct scan *accounts, struct summarizing_place *at, bool *out_due)
{
    struct key k;
    struct slice rest;
    struct slice value;
    key_mailbox(&k, s, at->account, ACCOUNT_MAILBOXES, at->mailbox);
    TRY(scan_seek(accounts, &k, &rest, &value));
    if (rest.n < 9) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (get_be64(rest.p) != at->account.v) {
        *at = (struct summarizing_place){.account = {get_be64(rest.p)}};
        return OK;
    }
    if (rest.p[8] != ACCOUNT_MAILBOXES || rest.n != 13) {
        return place_next_account(at);
    }
    at->mailbox = get_be32(rest.p + 9);
    TRY(is_due(s, *at, out_due));
    if (*out_due) {
        return OK;
    }
    return place_next_mailbox(at);
}

enum err summarizing_find(const struct store *s, struct summarizing_place *io_at, uint32_t *io_budget)
{
    struct key prefix;
    SCOPED(scan_close) struct scan accounts = {.c = NULL};
    key_shard(&prefix, s, SHARD_ACCOUNTS);
    TRY(scan_open(&accounts, s, &prefix));
    for (bool due = false; !due; (*io_budget)--) {
        if (*io_budget == 0) {
            return ERR_LIMIT;
        }
        TRY(find_step(s, &accounts, io_at, &due));
    }
    return OK;
}

/* --- extending its summary --- */

/* Takes in the next message, and the UIDs before it that are gone. Behind the last message the summary is whole. */
static enum err extend_step(struct summary_edit *edit, struct message_walk *walk, struct mailbox_row *row)
{
    struct message_row message;
    uint32_t uid;
    uint32_t from = u32_max(row->summarized, 1);
    enum err e = message_walk_next(walk, &uid, &message);
    if (e == ERR_NOTFOUND) {
        row->summarized = SUMMARY_WHOLE;
        return summary_edit_change(edit, row, from, row->uidnext - 1, 0, SUMMARY_OF_GONE);
    }
    TRY(e);
    if (uid >= row->uidnext) {
        return ERR_HERE(ERR_CORRUPT);
    }
    row->summarized = uid + 1;
    TRY(summary_edit_change(edit, row, from, uid - 1, 0, SUMMARY_OF_GONE));
    return summary_edit_change(edit, row, uid, uid, 0, summary_of_flags(message.flags));
}

enum err summarizing_extend(const struct store *s, struct summarizing_place at, uint32_t *io_budget)
{
    struct mailbox_row row;
    uint32_t spent = SUMMARIZE_MAILBOX_ROWS;
    SCOPED(summary_edit_fini) struct summary_edit edit = {.store = NULL};
    SCOPED(message_walk_close) struct message_walk walk = {.next = 0};
    summary_edit_init(&edit, s, at.account, at.mailbox);
    TRY(store_required(mailbox_get(s, at.account, at.mailbox, &row)));
    TRY(message_walk_open(&walk, s, at.account, at.mailbox, NULL, row.summarized));
    do {
        TRY(extend_step(&edit, &walk, &row));
    } while (++spent < *io_budget && row.summarized != SUMMARY_WHOLE);
    *io_budget -= u32_min(spent, *io_budget);
    TRY(summary_edit_flush(&edit));
    return mailbox_put(s, at.account, at.mailbox, &row);
}
