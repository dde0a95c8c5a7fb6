/* SORT (RFC 5256), with the criteria of RFC 5957 and the RETURN options of RFC 5267. */
#include "frontend/imap/search/imap_esearch.h"
#include "frontend/imap/sort/sort_work.h"
#include "proto/base/scope.h"

struct sort_args {
    struct imap_search search;
    uint8_t criteria[SORT_CRITERIA_MAX];
    size_t n_criteria;
};

static const char *const key_names[SORT_CRITERIA_MAX + 1] = {
    [SORT_KEY_ARRIVAL] = "ARRIVAL",
    [SORT_KEY_SIZE] = "SIZE",
    [SORT_KEY_DATE] = "DATE",
    [SORT_KEY_SUBJECT] = "SUBJECT",
    [SORT_KEY_FROM] = "FROM",
    [SORT_KEY_TO] = "TO",
    [SORT_KEY_CC] = "CC",
    [SORT_KEY_DISPLAYFROM] = "DISPLAYFROM",
    [SORT_KEY_DISPLAYTO] = "DISPLAYTO",
};

/* A key that comes a second time has nothing left to decide. */
static void criterion_add(struct sort_args *a, uint8_t criterion)
{
    for (size_t i = 0; i < a->n_criteria; i++) {
        if (sort_key_of(a->criteria[i]) == sort_key_of(criterion)) {
            return;
        }
    }
    a->criteria[a->n_criteria++] = criterion;
}

/* sort-criterion = ["REVERSE" SP] sort-key */
static bool parse_criterion(struct imap_cursor *c, struct sort_args *a)
{
    bool reverse = imap_take_option(c, "REVERSE");
    if (reverse && !imap_parse_sp(c)) {
        return false;
    }
    for (unsigned key = SORT_KEY_ARRIVAL; key <= SORT_CRITERIA_MAX; key++) {
        if (imap_take_option(c, key_names[key])) {
            criterion_add(a, (uint8_t)(reverse ? key | SORT_REVERSE : key));
            return true;
        }
    }
    return imap_parse_fail(c, "Unknown sort key");
}

/* extended-sort = ["UID" SP] "SORT" [search-return-opts] SP "(" sort-criterion *(SP sort-criterion) ")" SP
 *                 search-criteria */
static bool sort_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct sort_args *a = arena_zalloc(c->arena, sizeof(*a));
    if (a == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = a;
    if (!imap_parse_sp(c) || !imap_parse_return(c, &a->search.returns) || !imap_parse_open(c)) {
        return false;
    }
    do {
        if (!parse_criterion(c, a)) {
            return false;
        }
    } while (imap_take_sp(c));
    return imap_parse_close(c) && imap_parse_sp(c) && sort_parse_search(c, cmd, &a->search);
}

/* The answer is an array of UIDs. */
static enum err list_uids(struct sort_work *w, const struct imap_command *cmd)
{
    size_t bytes = uidset_count(&w->found) * sizeof(uint32_t);
    struct sort_walk walk = {.table = &w->entry->table, .wanted = &w->found};
    size_t at = 0;
    uint8_t *uids;
    (void)cmd;
    TRY(sort_work_reserve(w, bytes));
    TRY(buf_reserve(&w->answer, bytes, &uids));
    for (const uint8_t *row = sort_walk_next(&walk); row != NULL; row = sort_walk_next(&walk)) {
        uint32_t uid = sort_row_uid(row);
        memcpy(uids + at, &uid, sizeof(uid));
        at += sizeof(uid);
    }
    buf_commit(&w->answer, at);
    return OK;
}

static enum err sort_run(struct imap_session *s, struct imap_command *cmd)
{
    struct sort_args *a = cmd->args;
    SCOPED(sort_work_fini) struct sort_work w = {.s = s};
    TRY(sort_work_run(&w, cmd, &a->search, slice_make(a->criteria, a->n_criteria), list_uids));
    if (s->ended) {
        return OK;
    }
    const void *uids = buf_slice(&w.answer).p;
    return imap_esearch_sorted(s, cmd, &a->search, uids, w.answer.len / sizeof(uint32_t), w.modseq);
}

IMAP_CMD(sort) = {
    .name = "SORT",
    .capability = "SORT SORT=DISPLAY ESORT",
    .states = IMAP_STATE_SELECTED,
    .flags = IMAP_CMD_UID | IMAP_CMD_NO_EXPUNGE,
    .limits = SORT_LIMITS,
    .parse = sort_parse,
    .run = sort_run,
};
