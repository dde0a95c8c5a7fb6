#include "storage/driver/mover_load.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "replication/log/body_load.h"
#include "storage/mailbox/email.h"

#define LOAD_EMAILS_MAX 1024 /* at a time */

/* Loads rows of the account from a key up to the start of a table. */
static void account_rows_load(const struct mover *m, const struct store *s, const struct key *from, uint8_t end_table,
                              struct kv_load load)
{
    struct key end;
    key_account(&end, s, m->account, (enum account_table)end_table);
    const struct kv_range range = {key_slice(from), key_slice(&end)};
    load.ranges = &range;
    load.n_ranges = 1;
    kv_load(s->t, &load);
}

static void email_rows_load(const struct mover *m, const struct store *s, uint64_t first, size_t rows)
{
    struct key from;
    key_account(&from, s, m->account, ACCOUNT_EMAILS);
    key_u64(&from, first);
    account_rows_load(m, s, &from, ACCOUNT_EMAILS + 1, (struct kv_load){.rows_max = rows});
}

/* The part of an email's body that begins at this offset. A body that is no blob may be staged. */
static enum err email_part_add(struct buf *parts, const struct email_row *email, uint64_t from)
{
    const struct body_ref body = email_body(email);
    struct body_part part = {.index = body.index, .ordinal = body.ordinal};
    if (!body.blob) {
        part.pieces_from = (uint32_t)from;
        part.pieces_to = (uint32_t)u64_min(from + MOVER_LOAD_BYTES, body.bytes);
    }
    return body_parts_add(parts, part);
}

/* Lists the beginnings of the bodies from email `first` on, and advances m->loaded_email. */
static enum err email_parts_list(struct mover *m, const struct store *s, uint64_t first, struct buf *out)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    struct email_row email;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&prefix, s, m->account, ACCOUNT_EMAILS);
    struct key at = prefix;
    key_u64(&at, first);
    TRY(scan_open(&sc, s, &prefix));
    TRY(scan_seek(&sc, &at, &rest, &value));
    for (uint64_t rows = 1, bytes = 0; rows < LOAD_EMAILS_MAX && bytes < MOVER_LOAD_BYTES; rows++) {
        if (rest.n == sizeof(uint64_t) && email_row_parse(value, &email)) {
            TRY(email_part_add(out, &email, 0));
            bytes += email_body(&email).bytes;
            m->loaded_email = get_be64(rest.p);
        }
        TRY(scan_next(&sc, &rest, &value));
    }
    return OK;
}

static enum err next_parts_list(struct mover *m, const struct store *s, uint64_t email, struct buf *out)
{
    struct email_row row;
    if (email > m->loaded_email) {
        m->loaded_email = email;
        email_rows_load(m, s, email, LOAD_EMAILS_MAX);
        return email_parts_list(m, s, email, out);
    }
    if (m->staged < m->loaded_staged) {
        return OK;
    }
    m->loaded_staged = m->staged + MOVER_LOAD_BYTES;
    TRY(email_find(s, m->account, email, &row));
    return email_part_add(out, &row, m->staged);
}

void mover_load_email(struct mover *m, const struct store *s, uint64_t email)
{
    SCOPED_BUF(parts, SIZE_MAX / 2);
    (void)!next_parts_list(m, s, email, &parts); /* The mover meets the same error, unless it is the end of the rows. */
    body_parts_load(s->t, get_be32(s->prefix), &parts, KV_LOAD_VALUES);
}

void mover_load_numbers(const struct mover *m, const struct store *s, size_t emails)
{
    email_rows_load(m, s, m->keep, emails + 1);
}

/* The walk steps over the emails. A key is longer in the store than in a page, by up to as much as a small row has. */
void mover_load_rows(const struct mover *m, const struct store *s, struct slice after, size_t page_bytes)
{
    const struct kv_load load = {.bytes_max = 2 * page_bytes};
    struct key from;
    key_account(&from, s, m->account, ACCOUNT_ROW);
    if (after.n > 0 && after.p[0] == MOVING_COPIES) {
        return;
    }
    if (after.n > 0) {
        moving_row_key(&from, s, m->account, after);
    }
    if (after.n == 0 || after.p[0] < ACCOUNT_EMAILS) {
        account_rows_load(m, s, &from, ACCOUNT_EMAILS, load);
        key_account(&from, s, m->account, (enum account_table)(ACCOUNT_EMAILS + 1));
    }
    account_rows_load(m, s, &from, MOVING_COPIES, load);
}
