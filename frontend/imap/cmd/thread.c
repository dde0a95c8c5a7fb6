/* THREAD (RFC 5256). */
#include "frontend/imap/sort/sort_work.h"
#include "frontend/imap/sort/thread_tree.h"
#include "frontend/net/fiber.h"
#include "proto/base/scope.h"

/* Room for the first try. Most mail refers to fewer than two absent messages. */
#define NODES_A_MESSAGE 3
#define NODES_SPARE 256

struct thread_args {
    struct imap_search search;
    enum thread_algorithm algorithm;
};

/* thread = ["UID" SP] "THREAD" SP thread-alg SP search-criteria */
static bool thread_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct thread_args *a = arena_zalloc(c->arena, sizeof(*a));
    if (a == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = a;
    if (!imap_parse_sp(c)) {
        return false;
    }
    if (imap_take_word(c, "REFERENCES")) {
        a->algorithm = THREAD_REFERENCES;
    } else if (imap_take_word(c, "REFS")) {
        a->algorithm = THREAD_REFS;
    } else if (imap_take_word(c, "ORDEREDSUBJECT")) {
        a->algorithm = THREAD_ORDEREDSUBJECT;
    } else {
        return imap_parse_fail(c, "Unknown threading algorithm");
    }
    return imap_parse_sp(c) && sort_parse_search(c, cmd, &a->search);
}

/* Only the tree tells how many different messages are referred to. So its room doubles until it is enough, or until the
 * budget refuses it. */
static enum err threads_text(struct sort_work *w, struct thread_request *r, struct buf *out)
{
    for (uint64_t nodes = (uint64_t)uidset_count(r->messages) * NODES_A_MESSAGE + NODES_SPARE; nodes <= INT32_MAX;
         nodes *= 2) {
        r->nodes_max = (uint32_t)nodes;
        TRY(sort_work_reserve(w, thread_bytes(r)));
        enum err e = thread_write(r, out);
        if (e != ERR_FULL) {
            return e;
        }
        TRY(sort_work_reserve(w, 0));
    }
    return ERR_LIMIT;
}

static enum err thread_run(struct imap_session *s, struct imap_command *cmd)
{
    static const uint8_t criteria[] = {SORT_KEY_THREAD};
    struct thread_args *a = cmd->args;
    SCOPED(sort_work_fini) struct sort_work w = {.s = s};
    SCOPED_BUF(text, SIZE_MAX / 4);
    TRY(sort_work_begin(&w, cmd, &a->search, slice_make(criteria, sizeof(criteria))));
    if (s->ended) {
        return OK;
    }
    struct thread_request r = {.algorithm = a->algorithm,
                               .table = &w.entry->table,
                               .messages = &w.found,
                               .numbered = cmd->uid ? NULL : &s->view->uids};
    TRY(threads_text(&w, &r, &text));
    TRY(sort_work_shrink(&w, text.len));
    /* thread-data = "THREAD" [SP 1*thread-list] */
    imap_out_str(&s->out, text.len > 0 ? "* THREAD " : "* THREAD");
    for (size_t at = 0; at < text.len; at += IMAP_OUT_BYTES) {
        imap_out_slice(&s->out, slice_sub(buf_slice(&text), at, at + IMAP_OUT_BYTES));
        fiber_yield();
    }
    imap_out_str(&s->out, "\r\n");
    return OK;
}

IMAP_CMD(thread) = {
    .name = "THREAD",
    .capability = "THREAD=ORDEREDSUBJECT THREAD=REFERENCES THREAD=REFS",
    .states = IMAP_STATE_SELECTED,
    .flags = IMAP_CMD_UID | IMAP_CMD_NO_EXPUNGE,
    .limits = SORT_LIMITS,
    .parse = thread_parse,
    .run = thread_run,
};
