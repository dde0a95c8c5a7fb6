#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/apply/copy/copy_record.h"
#include "storage/check/check_internal.h"
#include "storage/mailbox/imported.h"
#include "storage/mailbox/keyword.h"
#include "storage/mailbox/message.h"

struct check_mailbox {
    struct check_account *a;
    uint32_t id;
    struct mailbox_row row;
    /* counted */
    struct mailbox_row have;
    uint64_t last_created;
    uint32_t changes; /* messages that the change index must name */
    uint32_t change_rows;
    uint32_t overflows;
    uint32_t overflow_rows;
    uint32_t history_rows;
    uint32_t keyword_rows;
    uint32_t uses[KEYWORDS_MAX]; /* messages with the keyword, less what the mailbox has counted */
    /* The sets of the summary, as the messages say. They cover the UIDs below summary_uid. */
    struct uidset summary[SUMMARY_SETS];
    uint32_t summary_uid;
    bool has_record; /* The record of a large COPY names it as its staging mailbox. */
};

static void check_mailbox_fini(struct check_mailbox *m)
{
    for (size_t set = 0; set < SUMMARY_SETS; set++) {
        uidset_fini(&m->summary[set]);
    }
}

static void prefix_of(const struct check_mailbox *m, struct key *k, enum account_table table)
{
    key_mailbox(k, &m->a->run->store, m->a->id, table, m->id);
}

static void mailbox_problem(struct check_mailbox *m, const struct key *prefix, struct slice rest, const char *what)
{
    check_problem_row(m->a->run, prefix, rest, what);
}

/* --- the summary --- */

/* The UIDs from summary_uid to just below `end` belong into these sets. */
static enum err expect_in_summary(struct check_mailbox *m, uint32_t end, unsigned sets)
{
    end = u32_min(end, m->row.summarized);
    if (end <= m->summary_uid) {
        return OK;
    }
    for (unsigned set = 0; set < SUMMARY_SETS; set++) {
        if ((sets >> set & 1) != 0) {
            TRY(uidset_add_range(&m->summary[set], m->summary_uid, end - 1));
        }
    }
    m->summary_uid = end;
    return OK;
}

struct stored_set {
    struct check_mailbox *m;
    struct uidset runs;
    uint32_t bound; /* of the row before */
};

static void stored_set_fini(struct stored_set *s)
{
    uidset_fini(&s->runs);
}

static enum err stored_set_add(struct stored_set *s, struct slice rest, struct slice value)
{
    struct summary_row row;
    TRY(summary_decode(rest, value, &row));
    if (row.runs[0].first <= s->bound) {
        return ERR_HERE(ERR_CORRUPT);
    }
    s->bound = row.bound;
    return summary_row_append(&row, &s->runs);
}

static enum err stored_set_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct stored_set *s = ctx;
    bool readable;
    TRY(check_found(stored_set_add(s, rest, value), &readable));
    if (!readable) {
        mailbox_problem(s->m, prefix, rest, "a row of the mailbox summary cannot be read");
    }
    return OK;
}

static bool sets_equal(const struct uidset *a, const struct uidset *b)
{
    return a->n == b->n && (a->n == 0 || memcmp(a->runs, b->runs, a->n * sizeof(*a->runs)) == 0);
}

static enum err compare_summary(struct check_mailbox *m)
{
    TRY(expect_in_summary(m, m->row.uidnext, SUMMARY_OF_GONE));
    for (unsigned set = 0; set < SUMMARY_SETS; set++) {
        struct key prefix;
        SCOPED(stored_set_fini) struct stored_set stored = {.m = m};
        summary_key(&prefix, &m->a->run->store, m->a->id, m->id, (enum summary_set)set);
        TRY(check_walk(m->a->run, &prefix, &stored, stored_set_row));
        if (!sets_equal(&stored.runs, &m->summary[set])) {
            check_problem(m->a->run, &prefix, "a mailbox's summary differs from its messages");
        }
    }
    return OK;
}

/* --- messages --- */

static void count_message(struct check_mailbox *m, uint32_t uid, const struct message_row *row)
{
    m->have.messages++;
    m->have.size_bytes += row->size;
    m->have.unseen += (row->flags & FLAG_SEEN) == 0;
    m->have.deleted += (row->flags & FLAG_DELETED) != 0;
    m->have.recent += uid >= m->row.recent_uid;
    m->changes += row->modseq != row->created_modseq;
    m->overflows += (row->flags & FLAG_OVERFLOW) != 0;
}

/* Damaged keywords are reported by overflow_row. */
static enum err count_uses(struct check_mailbox *m, uint32_t uid, const struct message_row *row)
{
    struct flagset flags;
    if (m->row.counted == 0) {
        return OK;
    }
    enum err e = flagset_get(&m->a->run->store, m->a->id, m->id, uid, row->flags, &flags);
    if (e == ERR_CORRUPT) {
        return OK;
    }
    TRY(e);
    for (uint16_t k = 0; k < KEYWORDS_MAX; k++) {
        m->uses[k] += flagset_has_keyword(&flags, k);
    }
    return OK;
}

static bool flags_known(const struct check_mailbox *m, uint64_t flags)
{
    uint64_t keywords = (flags & ~FLAG_OVERFLOW) >> FLAG_KEYWORD_SHIFT;
    uint64_t unknown = m->row.keywords >= FLAG_KEYWORDS_MAX ? 0 : keywords >> m->row.keywords;
    return unknown == 0 && (flags & 0xff & ~FLAG_SYSTEM_MASK) == 0;
}

static enum err message_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_mailbox *m = ctx;
    struct message_row row;
    uint32_t uid;
    if (message_decode(rest, value, &uid, &row) != OK) {
        mailbox_problem(m, prefix, rest, "a message row cannot be read");
        return OK;
    }
    if (uid == 0 || uid >= m->row.uidnext) {
        mailbox_problem(m, prefix, rest, "a message has a UID that was never assigned");
    }
    if (row.modseq > m->row.modseq || row.created_modseq > row.modseq || row.created_modseq < m->last_created ||
        row.created_modseq == 0) {
        mailbox_problem(m, prefix, rest, "a MODSEQ is out of order");
    }
    if (!flags_known(m, row.flags)) {
        mailbox_problem(m, prefix, rest, "a message has flags that the mailbox does not define");
    }
    m->last_created = row.created_modseq;
    count_message(m, uid, &row);
    TRY(expect_in_summary(m, uid, SUMMARY_OF_GONE));
    TRY(expect_in_summary(m, uid + 1, summary_of_flags(row.flags)));
    m->a->run->totals.messages++;
    struct counted *email = counts_get(&m->a->emails, row.email, 0);
    TRY_ALLOC(email);
    email->refs++;
    if (email->refs > 1 && email->value != row.size) {
        check_count_problem(m->a->run, prefix, rest, "copies of one email have different sizes");
    }
    email->value = row.size;
    return count_uses(m, uid, &row);
}

/* --- what lies beside the messages --- */

static enum err change_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_mailbox *m = ctx;
    struct message_row row;
    bool found;
    m->change_rows++;
    if (rest.n != 12 || value.n != 0) {
        mailbox_problem(m, prefix, rest, "a row of the change index cannot be read");
        return OK;
    }
    TRY(check_found(message_get(&m->a->run->store, m->a->id, m->id, get_be32(rest.p + 8), &row), &found));
    if (!found || row.modseq != get_be64(rest.p) || row.modseq == row.created_modseq) {
        mailbox_problem(m, prefix, rest, "the change index names a message that did not change at that MODSEQ");
    }
    return OK;
}

static enum err overflow_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_mailbox *m = ctx;
    struct message_row row;
    bool found;
    static const uint8_t none[FLAG_OVERFLOW_BYTES + FLAG_OVERFLOW_MORE_BYTES];
    m->overflow_rows++;
    if (rest.n != 4 || (value.n != FLAG_OVERFLOW_BYTES && value.n != sizeof(none)) ||
        memcmp(value.p, none, value.n) == 0) {
        mailbox_problem(m, prefix, rest, "the row that holds a message's additional keywords cannot be read");
        return OK;
    }
    TRY(check_found(message_get(&m->a->run->store, m->a->id, m->id, get_be32(rest.p), &row), &found));
    if (!found || (row.flags & FLAG_OVERFLOW) == 0) {
        mailbox_problem(
            m, prefix, rest,
            "a row of additional keywords exists for a message that is missing or is not marked as having such a row");
    }
    return OK;
}

static enum err any_exists(struct check_mailbox *m, const struct uidset *uids, bool *out)
{
    SCOPED(message_walk_close) struct message_walk w = {.next = 0};
    struct message_row row;
    uint32_t uid;
    TRY(message_walk_open(&w, &m->a->run->store, m->a->id, m->id, uids, 1));
    enum err e = message_walk_next(&w, &uid, &row);
    *out = e == OK;
    return store_optional(e);
}

static bool history_fits(const struct check_mailbox *m, uint64_t modseq, const struct uidset *uids)
{
    return uids->n > 0 && uidset_max(uids) < m->row.uidnext && modseq <= m->row.modseq && modseq > m->row.expunge_floor;
}

static enum err history_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_mailbox *m = ctx;
    bool readable = false;
    bool exists;
    m->history_rows++;
    SCOPED_UIDSET(uids);
    if (rest.n == 9) {
        TRY(check_found(uidset_decode(&uids, value, SIZE_MAX), &readable));
    }
    if (!readable || !history_fits(m, get_be64(rest.p), &uids)) {
        mailbox_problem(m, prefix, rest, "a row of the expunge history is invalid");
        return OK;
    }
    TRY(any_exists(m, &uids, &exists));
    if (exists) {
        mailbox_problem(m, prefix, rest, "the expunge history names a message that still exists");
    }
    return OK;
}

static enum err keyword_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_mailbox *m = ctx;
    if (rest.n != 2 || get_be16(rest.p) != m->keyword_rows || keyword_check(value) != OK) {
        mailbox_problem(m, prefix, rest, "a keyword is out of order or has an invalid name");
    }
    m->keyword_rows++;
    return OK;
}

static enum err use_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_mailbox *m = ctx;
    if (rest.n != 2 || get_be16(rest.p) >= m->row.keywords || get_be16(rest.p) >= KEYWORDS_MAX || value.n != 4 ||
        get_le32(value.p) == 0) {
        mailbox_problem(m, prefix, rest, "a keyword's usage count cannot be read");
        return OK;
    }
    m->uses[get_be16(rest.p)] -= get_le32(value.p);
    return OK;
}

static bool uses_wrong(const struct check_mailbox *m)
{
    static const uint32_t none[KEYWORDS_MAX];
    return memcmp(m->uses, none, sizeof(none)) != 0;
}

/* --- large copies --- */

/* Counts the messages that a committed COPY has given to the mailbox, but whose rows are still in its staging mailbox.
 */
static enum err count_reserved(struct check_mailbox *m, const struct copy_record *record)
{
    struct mailbox_row staging;
    bool found;
    TRY(check_found(mailbox_get(&m->a->run->store, m->a->id, record->staging, &staging), &found));
    if (!found || staging.messages != record->runs[0].last - record->runs[0].first + 1) {
        return OK; /* The caller reports the wrong counters. */
    }
    m->have.filling++;
    m->have.messages += staging.messages;
    m->have.size_bytes += staging.size_bytes;
    m->have.unseen += staging.unseen;
    m->have.deleted += staging.deleted;
    if (record->runs[0].first >= m->row.recent_uid) {
        m->have.recent += staging.messages;
    }
    return OK;
}

/* Reads the account's records of large copies that concern the mailbox. Damaged records are reported with the shard. */
static enum err copy_records_read(struct check_mailbox *m)
{
    struct copy_record record;
    struct u128 id;
    enum err e;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(copy_records_open(&sc, &m->a->run->store, m->a->id));
    while ((e = copy_records_next(&sc, &id, &record)) == OK) {
        m->has_record = m->has_record || record.staging == m->id;
        if (record.mailbox == m->id && copy_record_is_filling(&record)) {
            TRY(count_reserved(m, &record));
        }
    }
    if (e == ERR_CORRUPT) {
        return OK;
    }
    return store_optional(e);
}

/* --- one mailbox --- */

static void compare(struct check_mailbox *m)
{
    static const char *const texts[] = {
        "the number of messages is wrong",
        "the number of unseen messages is wrong",
        "the number of \\Deleted messages is wrong",
        "the number of \\Recent messages is wrong",
        "the mailbox's size is wrong",
        "the mailbox's index of changes by MODSEQ is incomplete",
        "rows that hold messages' additional keywords are missing",
        "the number of rows of expunge history is wrong",
        "the number of keywords is wrong",
        "the number of messages with a keyword is wrong",
        "the number of unfinished COPY commands is wrong",
    };
    const bool wrong[] = {
        m->have.messages != m->row.messages,     m->have.unseen != m->row.unseen,
        m->have.deleted != m->row.deleted,       m->have.recent != m->row.recent,
        m->have.size_bytes != m->row.size_bytes, m->changes != m->change_rows,
        m->overflows != m->overflow_rows,        m->history_rows != m->row.history_rows,
        m->keyword_rows != m->row.keywords,      uses_wrong(m),
        m->have.filling != m->row.filling,
    };
    struct key k;
    prefix_of(m, &k, ACCOUNT_MAILBOXES);
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        if (wrong[i]) {
            check_problem(m->a->run, &k, texts[i]);
        }
    }
}

/* A deleted mailbox has tables, too: a purge removes the mailbox's own row last. */
static enum err walk_tables(struct check_mailbox *m)
{
    static const struct {
        enum account_table table;
        enum err (*row)(void *ctx, const struct key *prefix, struct slice rest, struct slice value);
    } walks[] = {
        {ACCOUNT_MESSAGES, message_row}, {ACCOUNT_CHANGES, change_row},   {ACCOUNT_OVERFLOW, overflow_row},
        {ACCOUNT_EXPUNGED, history_row}, {ACCOUNT_KEYWORDS, keyword_row}, {ACCOUNT_KEYWORD_USES, use_row},
    };
    for (size_t i = 0; i < sizeof(walks) / sizeof(walks[0]); i++) {
        struct key prefix;
        prefix_of(m, &prefix, walks[i].table);
        TRY(check_walk(m->a->run, &prefix, m, walks[i].row));
    }
    return OK;
}

static enum err check_deleted(struct check_mailbox *m)
{
    struct key k;
    struct slice v;
    struct key queued;
    bool found;
    key_shard(&queued, &m->a->run->store, SHARD_PURGE);
    key_u64(&queued, m->a->id.v);
    key_u32(&queued, m->id);
    TRY(check_get(m->a->run, &queued, &v, &found));
    if (!found && check_is_whole(m->a)) {
        prefix_of(m, &k, ACCOUNT_MAILBOXES);
        check_problem(m->a->run, &k, "a deleted mailbox is not in the purge queue");
    }
    return OK;
}

static enum err mailbox_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    SCOPED(check_mailbox_fini) struct check_mailbox m = {.a = ctx, .summary_uid = 1};
    bool found = false;
    (void)value;
    if (rest.n == 4 && get_be32(rest.p) != 0) {
        m.id = get_be32(rest.p);
        TRY(check_found(mailbox_get(&m.a->run->store, m.a->id, m.id, &m.row), &found));
    }
    if (!found || m.row.state < MAILBOX_LIVE || m.row.state > MAILBOX_STAGING) {
        check_problem_row(m.a->run, prefix, rest, "a mailbox row cannot be read");
        return OK;
    }
    m.a->run->totals.mailboxes++;
    const bool high = m.row.imported != 0 && m.row.uidvalidity >= IMPORTED_UIDVALIDITY_HIGH;
    if (m.id >= m.a->row.next_mailbox || (m.row.uidvalidity > m.a->row.uidvalidity && !high) ||
        m.row.modseq > m.a->row.modseq) {
        check_problem_row(m.a->run, prefix, rest,
                          "a mailbox's id, UIDVALIDITY or MODSEQ exceeds the account's counters");
    }
    TRY(walk_tables(&m));
    if (m.row.state == MAILBOX_DELETED) {
        return check_deleted(&m);
    }
    if (m.row.filling > 0 || m.row.state == MAILBOX_STAGING) {
        TRY(copy_records_read(&m));
    }
    compare(&m);
    if (m.row.state == MAILBOX_STAGING) {
        if (!m.has_record && check_is_whole(m.a)) {
            check_problem_row(m.a->run, prefix, rest, "a staging mailbox belongs to no COPY");
        }
        return OK;
    }
    TRY(compare_summary(&m));
    m.a->live_messages += m.have.messages;
    m.a->live_bytes += m.have.size_bytes;
    struct counted *live = counts_get(&m.a->mailboxes, m.id, 0);
    TRY_ALLOC(live);
    live->value = m.row.node;
    return OK;
}

/* Reports a row whose mailbox has no row. */
static enum err owned_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct check_account *a = ctx;
    struct mailbox_row row;
    bool found = false;
    (void)value;
    if (rest.n >= 4) {
        TRY(check_found(mailbox_get(&a->run->store, a->id, get_be32(rest.p), &row), &found));
    }
    if (!found) {
        check_problem_row(a->run, prefix, rest, "a row belongs to a mailbox that does not exist");
    }
    return OK;
}

enum err check_mailboxes(struct check_account *a)
{
    static const enum account_table owned[] = {ACCOUNT_MESSAGES, ACCOUNT_CHANGES,  ACCOUNT_OVERFLOW,
                                               ACCOUNT_EXPUNGED, ACCOUNT_KEYWORDS, ACCOUNT_KEYWORD_USES,
                                               ACCOUNT_SUMMARIES};
    struct key prefix;
    key_account(&prefix, &a->run->store, a->id, ACCOUNT_MAILBOXES);
    TRY(check_walk(a->run, &prefix, a, mailbox_row));
    for (size_t i = 0; i < sizeof(owned) / sizeof(owned[0]); i++) {
        key_account(&prefix, &a->run->store, a->id, owned[i]);
        TRY(check_walk(a->run, &prefix, a, owned_row));
    }
    return OK;
}
