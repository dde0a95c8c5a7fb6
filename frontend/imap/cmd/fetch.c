#include "frontend/imap/selected/imap_fetch.h"
#include "frontend/imap/selected/imap_resync.h"
#include "frontend/imap/selected/imap_sync.h"
#include "proto/base/scope.h"

extern const struct imap_fetch_item imap_fetch_uid;
extern const struct imap_fetch_item imap_fetch_modseq;

/* fetch-modifier = "CHANGEDSINCE" SP mod-sequence-value / "VANISHED" (RFC 7162, 3.1.4.1 and 3.2.6) */
static bool parse_modifiers(struct imap_cursor *c, struct imap_fetch *f)
{
    if (!imap_parse_open(c)) {
        return false;
    }
    while (imap_take_sp(c)) {
        if (imap_take_word(c, "PARTIAL")) { /* RFC 9394, 3.3 */
            if (!imap_parse_partial_range(c, &f->partial)) {
                return false;
            }
            continue;
        }
        if (imap_take_word(c, "VANISHED")) {
            f->vanished = true;
            continue;
        }
        if (!imap_take_word(c, "CHANGEDSINCE")) {
            return imap_parse_fail(c, "Unknown FETCH modifier");
        }
        if (!imap_parse_sp(c) || !imap_parse_number63(c, &f->changed_since)) {
            return false;
        }
        f->has_changed_since = true;
    }
    return imap_parse_close(c) && (!f->has_changed_since || imap_fetch_add(c, f, &imap_fetch_modseq));
}

/* fetch = "FETCH" SP sequence-set SP (macro / items) [SP "(" modifiers ")"] */
static bool fetch_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct imap_fetch *f = arena_zalloc(c->arena, sizeof(*f));
    if (f == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = f;
    if (cmd->uid && !imap_fetch_add(c, f, &imap_fetch_uid)) {
        return false;
    }
    if (!imap_parse_sp_set(c, &f->set) || !imap_parse_sp(c) || !imap_parse_fetch_items(c, f)) {
        return false;
    }
    if (imap_take_sp(c) && !parse_modifiers(c, f)) {
        return false;
    }
    if (f->partial.first != 0 && !cmd->uid) {
        return imap_parse_fail(c, "PARTIAL needs UID FETCH");
    }
    if (f->vanished && !(cmd->uid && f->has_changed_since && (c->enabled & IMAP_ENABLED_QRESYNC) != 0)) {
        return imap_parse_fail(c, "VANISHED needs ENABLE QRESYNC, UID FETCH and CHANGEDSINCE");
    }
    cmd->condstore = f->condstore;
    cmd->no_is_final = cmd->uid && imap_fetch_is_of_mbsync(f);
    return imap_parse_end(c);
}

/* Whether the set names messages beyond the last one of the view: another session may have told the client of them. */
static bool reaches_past(const struct imap_view *v, const struct imap_fetch *f, bool uid)
{
    uint32_t last = uid ? uidset_max(&v->uids) : imap_view_exists(v);
    for (size_t i = 0; i < f->set.n; i++) {
        if (f->set.ranges[i].last == 0 || f->set.ranges[i].last > last) {
            return true;
        }
    }
    return false;
}

static enum err fetch_announce(struct imap_session *s, struct imap_command *cmd, const struct imap_fetch_run *run,
                               uint32_t missing)
{
    if (run->failed != OK) {
        cmd->no_is_final = false; /* a response has interrupted mbsync */
        return run->failed;
    }
    if (run->unknown_cte) {
        return imap_no(cmd, "UNKNOWN-CTE", "Unknown Content-Transfer-Encoding");
    }
    if (missing == 0 && !run->expunged) {
        return OK;
    }
    s->dirty = true; /* The hint about the expunge may still be on its way. */
    /* After a NO, clients show an error or discard the responses for the other messages (RFC 2180, 4.1). */
    return imap_ok(cmd, "EXPUNGEISSUED", "Some of the messages no longer exist");
}

static enum err fetch_answer(struct imap_session *s, struct imap_command *cmd, struct uidset *io_changed)
{
    const struct imap_fetch *f = cmd->args;
    cmd->about = IMAP_ABOUT_MESSAGE;
    if (f->columns != 0 || f->content) {
        imap_out_flush(&s->out);
        TRY(conn_reserve(s->conn, CONN_DOWNLOAD));
    }
    if (f->vanished) { /* first: a sync may send FETCH responses */
        TRY(imap_resync_vanished(s, &f->set, f->changed_since));
    }
    if (reaches_past(s->view, f, cmd->uid)) {
        TRY(imap_sync_new_messages(s, io_changed));
    }
    if (s->ended) {
        return OK;
    }
    uint32_t missing = 0;
    struct imap_fetch_run run = {.s = s, .out = &s->out, .view = s->view};
    SCOPED_UIDSET(uids);
    TRY(imap_resolve(s, cmd, &f->set, &uids));
    TRY(imap_partial_keep(&f->partial, &s->view->gone, &uids));
    run.lists_expunged = !cmd->uid; /* UID FETCH reports the expunges themselves */
    TRY(imap_fetch_messages(&run, f, &uids, &missing));
    return fetch_announce(s, cmd, &run, missing);
}

static enum err fetch_run(struct imap_session *s, struct imap_command *cmd)
{
    const uint64_t since = s->view->modseq;
    SCOPED_UIDSET(changed);
    const enum err e = fetch_answer(s, cmd, &changed);
    imap_resync_deferred(s, &changed, since);
    return e;
}

IMAP_CMD(fetch) = {
    .name = "FETCH",
    .states = IMAP_STATE_SELECTED,
    .flags = IMAP_CMD_UID | IMAP_CMD_NO_EXPUNGE,
    .parse = fetch_parse,
    .run = fetch_run,
};
