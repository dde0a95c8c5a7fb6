/* THREAD (RFC 5256). */
#include "frontend/imap/sort/sort_work.h"
#include "frontend/imap/sort/thread_tree.h"
#include "proto/base/scope.h"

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
    if (imap_take_option(c, "REFERENCES")) {
        a->algorithm = THREAD_REFERENCES;
    } else if (imap_take_option(c, "REFS")) {
        a->algorithm = THREAD_REFS;
    } else if (imap_take_option(c, "ORDEREDSUBJECT")) {
        a->algorithm = THREAD_ORDEREDSUBJECT;
    } else {
        return imap_parse_fail(c, "Unknown threading algorithm");
    }
    return imap_parse_sp(c) && sort_parse_search(c, cmd, &a->search);
}

/* Only the tree tells how many different messages are referred to. So its room begins with one absent message for two
 * that are there, and doubles until it is enough, or until the budget refuses it. */
static enum err build_threads(struct sort_work *w, const struct imap_command *cmd)
{
    const struct thread_args *a = cmd->args;
    struct thread_request r = {.algorithm = a->algorithm,
                               .table = &w->entry->table,
                               .messages = &w->found,
                               .numbered = cmd->uid ? NULL : &w->s->view->uids};
    for (uint64_t nodes = (uint64_t)uidset_count(&w->found) * 3 / 2 + NODES_SPARE; nodes <= INT32_MAX; nodes *= 2) {
        r.nodes_max = (uint32_t)nodes;
        TRY(sort_work_reserve(w, thread_bytes(&r)));
        enum err e = thread_write(&r, &w->answer);
        if (e != ERR_FULL) {
            return e;
        }
    }
    return ERR_LIMIT;
}

static enum err write_threads(struct sort_work *w, const struct imap_command *cmd)
{
    const struct thread_args *a = cmd->args;
    if (!cmd->uid && uidset_count(&w->found) != imap_view_exists(w->s->view)) {
        return build_threads(w, cmd); /* the numbers depend on messages that were not found */
    }
    uint8_t form = (uint8_t)(1 + 2 * a->algorithm + cmd->uid);
    enum err e = sort_work_find_answer(w, form);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    TRY(build_threads(w, cmd));
    sort_work_keep_answer(w, form);
    return OK;
}

static enum err thread_run(struct imap_session *s, struct imap_command *cmd)
{
    static const uint8_t criteria[] = {SORT_KEY_THREAD};
    struct thread_args *a = cmd->args;
    SCOPED(sort_work_fini) struct sort_work w = {.s = s};
    TRY(sort_work_run(&w, cmd, &a->search, slice_make(criteria, sizeof(criteria)), write_threads));
    if (s->ended) {
        return OK;
    }
    /* thread-data = "THREAD" [SP 1*thread-list] */
    struct slice text = buf_slice(&w.answer);
    imap_out_str(&s->out, text.n > 0 ? "* THREAD " : "* THREAD");
    for (size_t at = 0; at < text.n; at += IMAP_OUT_BYTES) {
        imap_out_slice(&s->out, slice_sub(text, at, at + IMAP_OUT_BYTES)); /* output yields between the pieces */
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
