#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/mailbox/message.h"
#include "storage/search/search_internal.h"

#define COST_RECORD 4
#define RUN_COST_HEADER 32

/* Evaluates level after level until the program is decided. */
static enum err match_deep(struct search *s, struct email_reader *emails, struct search_message *m,
                           enum search_answer *out)
{
    struct email_row email;
    TRY(email_reader_stored(emails, m->row->email, &email, &m->stored));
    m->email = &email;
    TRY(search_eval(s, m, SEARCH_RECORD, out));
    if (*out == SEARCH_UNKNOWN) {
        TRY(search_eval(s, m, SEARCH_HEADER, out));
    }
    if (*out == SEARCH_UNKNOWN) {
        TRY(search_unpack(s, m, PACK_NEED_ALL));
        TRY(search_scan(s, m));
        TRY(search_eval(s, m, SEARCH_END, out));
    }
    return search_spend(s, m->header_loaded ? RUN_COST_HEADER : COST_RECORD);
}

/* A resumed message begins at the first level again. That is cheap, because the keys have kept their answers. */
static enum err match_message(struct search *s, struct email_reader *emails, uint32_t uid, struct message_row *row,
                              struct search_result *r, bool *out)
{
    struct search_message m = {.uid = uid, .row = row};
    enum search_answer answer = SEARCH_UNKNOWN;
    s->serial++;
    if (!s->progress && s->pauses != NULL && s->pause_id != 0) {
        search_pause_resume(s, &m, row);
    }
    TRY(search_eval(s, &m, SEARCH_ROW, &answer));
    if (answer == SEARCH_UNKNOWN) {
        const enum err e = match_deep(s, emails, &m, &answer);
        if (s->paused) {
            TRY(search_pause_save(s, &m, &r->pause_id));
        }
        TRY(e);
    }
    *out = answer == SEARCH_YES;
    return OK;
}

static enum err result_add(struct search_result *r, uint32_t uid, const struct message_row *row)
{
    TRY(uidset_add(&r->uids, uid));
    if (row->modseq > r->modseq) {
        r->modseq = row->modseq;
    }
    return OK;
}

static enum err search_walk(struct search *s, struct message_walk *w, struct email_reader *emails,
                            struct search_result *r)
{
    for (;;) {
        uint32_t uid;
        struct message_row row;
        bool yes = false;
        enum err e = message_walk_next(w, &uid, &row);
        if (e != OK) {
            return store_optional(e);
        }
        e = match_message(s, emails, uid, &row, r, &yes);
        if (e == ERR_TIMEOUT && (s->progress || s->paused)) {
            r->next_uid = uid;
            return OK;
        }
        if (e == ERR_CORRUPT && s->skips_damaged != NULL && s->skips_damaged(s->ctx)) {
            search_position_reset(&s->at);
        } else {
            TRY(e);
        }
        if (yes) {
            TRY(result_add(r, uid, &row));
        }
        s->progress = true;
        if (r->uids.n >= SEARCH_RUNS_MAX || s->overdue || search_spend(s, 1) != OK) {
            r->next_uid = uid + 1;
            return OK;
        }
    }
}

static void cursors_release(const struct search *s)
{
    for (size_t i = 0; s->cursors != NULL && i < SEARCH_COLUMNS; i++) {
        if (s->cursors[i] != NULL) {
            search_cache_release(s->cursors[i]);
        }
    }
}

enum err search_run(struct search *s, uint32_t from_uid, const struct search_budget *budget, struct search_result *out)
{
    SCOPED(email_reader_close) struct email_reader emails = {.at = 0};
    SCOPED(message_walk_close) struct message_walk w = {.next = 0};
    const struct uidset *uids = s->narrowed ? &s->narrow : NULL;
    s->budget = *budget;
    s->spent = 0;
    s->progress = false;
    s->overdue = false;
    s->paused = false;
    search_position_reset(&s->at);
    if (from_uid < s->uid_min) {
        from_uid = s->uid_min;
    }
    if (s->n_needles > 0 && s->query == NULL) {
        uint64_t messages = uids == NULL ? s->messages : u64_min(s->messages, uidset_count(uids));
        s->query = text_query_new(s->text, s->store, s->account, s->needles, s->n_needles, messages);
    }
    TRY(email_reader_open(&emails, s->store, s->account));
    TRY(message_walk_open(&w, s->store, s->account, s->mailbox, uids, from_uid));
    out->next_uid = 0;
    out->pause_id = 0;
    enum err e = search_walk(s, &w, &emails, out);
    cursors_release(s);
    return e;
}
