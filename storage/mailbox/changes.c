#include "storage/mailbox/changes.h"

#include "proto/base/scope.h"

#define STEPS_BACK_MAX 64

/* Lowers *io_uid, which is new, to the first new UID. There may be many before it. */
static enum err bisect_new(struct scan *sc, uint64_t since, uint32_t *io_uid)
{
    uint32_t from = 1;
    uint32_t to = *io_uid;
    while (from < to) {
        uint32_t mid = from + (to - from) / 2;
        struct key at = sc->prefix;
        struct slice rest;
        struct slice value;
        struct message_row row;
        uint32_t uid;
        key_u32(&at, mid);
        TRY(scan_seek(sc, &at, &rest, &value));
        TRY(message_decode(rest, value, &uid, &row));
        if (row.created_modseq > since) {
            *io_uid = uid;
            to = mid;
        } else {
            from = uid + 1;
        }
    }
    return OK;
}

/* The first UID made after `since`, 0 when there is none. UIDs and their MODSEQs ascend together, and mostly the first
 * new one is near the end. */
static enum err first_new(const struct store *s, struct account_id a, uint32_t mailbox, uint64_t since, uint32_t *out)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    uint32_t first = 0;
    key_mailbox(&prefix, s, a, ACCOUNT_MESSAGES, mailbox);
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(scan_open(&sc, s, &prefix));
    for (unsigned i = 0; i < STEPS_BACK_MAX; i++) {
        struct message_row row;
        uint32_t uid;
        enum err e = scan_prev(&sc, &rest, &value);
        if (e == ERR_NOTFOUND) {
            *out = first;
            return OK;
        }
        TRY(e);
        TRY(message_decode(rest, value, &uid, &row));
        if (row.created_modseq <= since) {
            *out = first;
            return OK;
        }
        first = uid;
    }
    TRY(bisect_new(&sc, since, &first));
    *out = first;
    return OK;
}

enum err changes_new_page(const struct store *s, struct account_id a, uint32_t mailbox, uint64_t since,
                          uint64_t *io_upto, size_t runs_max, struct uidset *out)
{
    struct message_row row;
    uint32_t uid;
    uint32_t first;
    uint64_t last = 0;
    TRY(first_new(s, a, mailbox, since, &first));
    if (first == 0) {
        return OK;
    }
    SCOPED(message_walk_close) struct message_walk w = {.next = 0};
    TRY(message_walk_open(&w, s, a, mailbox, NULL, first));
    enum err e = message_walk_next(&w, &uid, &row);
    for (; e == OK; e = message_walk_next(&w, &uid, &row)) {
        if (row.created_modseq > *io_upto) {
            return OK;
        }
        if (row.created_modseq != last && out->n > runs_max) {
            *io_upto = row.created_modseq - 1;
            return OK;
        }
        last = row.created_modseq;
        TRY(uidset_add(out, uid));
    }
    return store_optional(e);
}

enum err changes_new(const struct store *s, struct account_id a, uint32_t mailbox, uint64_t since, uint64_t upto,
                     struct uidset *out)
{
    return changes_new_page(s, a, mailbox, since, &upto, SIZE_MAX, out);
}

/* --- changed rows --- */

enum err changes_walk_open(struct changes_walk *w, const struct store *s, struct account_id a, uint32_t mailbox,
                           uint64_t since)
{
    struct key prefix;
    key_mailbox(&prefix, s, a, ACCOUNT_CHANGES, mailbox);
    w->at = prefix;
    key_u64(&w->at, since == UINT64_MAX ? since : since + 1);
    w->store = s;
    w->account = a;
    w->mailbox = mailbox;
    return scan_open(&w->scan, s, &prefix);
}

void changes_walk_close(struct changes_walk *w)
{
    scan_close(&w->scan);
}

enum err changes_walk_next(struct changes_walk *w, uint32_t *out_uid, struct message_row *out)
{
    struct slice rest;
    struct slice value;
    if (w->scan.positioned) {
        TRY(scan_next(&w->scan, &rest, &value));
    } else {
        TRY(scan_seek(&w->scan, &w->at, &rest, &value));
    }
    if (rest.n != 12) {
        return ERR_HERE(ERR_CORRUPT);
    }
    uint32_t uid = get_be32(rest.p + 8);
    TRY(store_required(message_get(w->store, w->account, w->mailbox, uid, out)));
    if (out->modseq != get_be64(rest.p)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out_uid = uid;
    return OK;
}

enum err changes_uids(const struct store *s, struct account_id a, uint32_t mailbox, uint64_t since, uint64_t upto,
                      struct uidset *out)
{
    uint32_t uid;
    struct message_row row;
    enum err e;
    unsigned left = CHANGES_ONE_BY_ONE_MAX;
    SCOPED(changes_walk_close) struct changes_walk w = {.store = NULL};
    TRY(changes_walk_open(&w, s, a, mailbox, since));
    while ((e = changes_walk_next(&w, &uid, &row)) == OK) {
        if (left-- == 0) {
            return ERR_LIMIT;
        }
        TRY(uidset_add(out, uid));
    }
    TRY(store_optional(e));
    return changes_new(s, a, mailbox, since, upto, out);
}
