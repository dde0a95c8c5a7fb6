#include "frontend/imap/selected/imap_sync.h"

#include "frontend/imap/content/imap_fetch_item.h"
#include "frontend/imap/mailboxes/imap_acl.h"
#include "frontend/imap/selected/imap_select.h"
#include "frontend/imap/session/imap_flag.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define ROUNDS_MAX 1000
#define VANISHED_RUNS_MAX 10000 /* of one response: clients limit the length of a line */

void imap_announce_vanished(struct imap_session *s, const char *head, const struct uidset *uids)
{
    struct imap_out *o = &s->out;
    for (size_t i = 0; i < uids->n && o->err == OK; i++) {
        const struct uidset_run *r = &uids->runs[i];
        imap_out_str(o, i % VANISHED_RUNS_MAX == 0 ? head : ",");
        imap_out_u64(o, r->first);
        if (r->last > r->first) {
            imap_out_char(o, ':');
            imap_out_u64(o, r->last);
        }
        if (i + 1 == uids->n || (i + 1) % VANISHED_RUNS_MAX == 0) {
            imap_out_str(o, "\r\n");
        }
    }
}

/* "* 3 EXPUNGE" for each message, from the last to the first as in Dovecot. So no response changes the number in a
 * later one. The UIDs are in the view, where those of a run have consecutive numbers. */
static void announce_numbers(struct imap_session *s, const struct uidset *uids)
{
    for (size_t i = uids->n; i > 0; i--) {
        const struct uidset_run *r = &uids->runs[i - 1];
        const uint32_t last = imap_view_seq(s->view, (struct imap_uid){r->last}).v;
        for (uint32_t told = 0; told <= r->last - r->first && s->out.err == OK; told++) {
            imap_out_str(&s->out, "* ");
            imap_out_u64(&s->out, last - told);
            imap_out_str(&s->out, " EXPUNGE\r\n");
        }
    }
}

enum err imap_announce_expunges(struct imap_session *s)
{
    struct imap_view *v = s->view;
    if (v->gone.n == 0) {
        return OK;
    }
    SCOPED_UIDSET(counted);
    SCOPED_UIDSET(recent);
    TRY(uidset_copy(&counted, &v->gone));
    uint32_t untold = uidset_at(&v->uids, v->told_exists);
    if (untold != 0) { /* some may have been added and expunged before the client heard of them */
        TRY(uidset_remove_range(&counted, untold, UINT32_MAX));
    }
    TRY(uidset_intersect(&recent, &counted, &v->recent));
    if (imap_enabled(s, IMAP_ENABLED_QRESYNC)) {
        imap_announce_vanished(s, "* VANISHED ", &counted);
    } else {
        announce_numbers(s, &counted);
    }
    /* The client has lowered its own counts. New messages of the view are reported later. */
    v->told_exists -= uidset_count(&counted);
    v->told_recent -= u32_min(uidset_count(&recent), v->told_recent);
    return imap_view_drop_gone(v);
}

void imap_announce_exists(struct imap_session *s)
{
    struct imap_view *v = s->view;
    uint32_t exists = imap_view_exists(v);
    uint32_t recent = imap_view_recent(v);
    if (exists != v->told_exists) {
        imap_out_str(&s->out, "* ");
        imap_out_u64(&s->out, exists);
        imap_out_str(&s->out, " EXISTS\r\n");
        v->told_exists = exists;
    }
    if (recent != v->told_recent) {
        imap_out_str(&s->out, "* ");
        imap_out_u64(&s->out, recent);
        imap_out_str(&s->out, " RECENT\r\n");
        v->told_recent = recent;
    }
}

enum err imap_announce_keywords(struct imap_session *s, char *const *names, size_t n)
{
    bool changed = false;
    TRY(imap_view_set_keywords(s->view, names, n, &changed));
    if (changed) {
        imap_out_flag_tables(&s->out, s->view);
        s->view->ahead = true; /* a keyword's number in an older hint may mean another name */
    }
    return OK;
}

void imap_announce_rights(struct imap_session *s, uint32_t rights)
{
    struct imap_view *v = s->view;
    if (v->owner == NULL) {
        return;
    }
    bool could_write = imap_view_allows(v, RIGHTS_READ_WRITE);
    bool flags_differ = rights_flags(rights) != rights_flags(v->rights);
    if (rights != v->rights) {
        imap_out_rights_code(&s->out, rights);
    }
    v->rights = rights;
    if (flags_differ && !v->read_only) {
        imap_out_flag_tables(&s->out, v);
    }
    if (could_write != imap_view_allows(v, RIGHTS_READ_WRITE)) {
        imap_out_str(&s->out, could_write ? "* OK [READ-ONLY]" : "* OK [READ-WRITE]");
        imap_out_str(&s->out, " The rights have changed\r\n");
    }
}

/* `full`: storage no longer has the changes since our modseq, and sends all UIDs. Those that are missing were
 * expunged; those beyond the view are new. It does not say whose flags have changed (imap_resync_flags). */
static enum err apply_full(struct imap_session *s, const Pb__ReadSyncResult *r, struct uidset *out_new)
{
    struct imap_view *v = s->view;
    SCOPED_UIDSET(gone);
    TRY(imap_get_uids(&r->uids, out_new));
    TRY(imap_read_uids(s, imap_selected_account(s), r->info, r->next_uid, out_new));
    TRY(uidset_copy(&gone, &v->uids));
    TRY(uidset_subtract(&gone, out_new));
    TRY(imap_view_vanish(v, &gone));
    imap_view_hold_flags(v);
    uint32_t last = uidset_max(&v->uids);
    if (last > 0) {
        TRY(uidset_remove_range(out_new, 1, last));
    }
    return imap_view_add(v, out_new);
}

static enum err apply_steps(struct imap_view *v, const Pb__ReadSyncResult *r, struct uidset *out_new)
{
    SCOPED_UIDSET(gone);
    TRY(imap_get_uids(&r->new_uids, out_new));
    TRY(imap_view_add(v, out_new));
    TRY(imap_get_uids(&r->vanished, &gone));
    return imap_view_vanish(v, &gone);
}

/* Returns false if the message is expunged, or if the session has made the change itself. */
static bool is_news(const struct imap_view *v, uint32_t seq, const struct imap_row *row)
{
    return seq != 0 && !uidset_has(&v->gone, row->uid) &&
           !imap_view_own_has(v, (struct imap_uid){row->uid}, row->modseq);
}

/* "* 5 FETCH (UID 7 FLAGS (\Seen) MODSEQ (12))" */
static void announce_change(struct imap_session *s, uint32_t seq, const struct imap_row *row)
{
    struct imap_out *o = &s->out;
    if (!is_news(s->view, seq, row)) {
        return;
    }
    if (s->flags_muted) {
        imap_view_hold_flags(s->view);
        return;
    }
    imap_view_tell_modseq(s->view, row->modseq);
    imap_out_str(o, "* ");
    imap_out_u64(o, seq);
    imap_out_str(o, " FETCH (UID ");
    imap_out_u64(o, row->uid);
    imap_out_str(o, " FLAGS ");
    imap_out_flags(o, s->view, row->flags, row->overflow, uidset_has(&s->view->recent, row->uid));
    if (imap_enabled(s, IMAP_ENABLED_CONDSTORE)) {
        imap_out_str(o, " MODSEQ (");
        imap_out_u64(o, row->modseq);
        imap_out_char(o, ')');
    }
    imap_out_str(o, ")\r\n");
}

/* Reports the flags that other sessions changed, in UID order. With `io_deferred`, it only adds their UIDs to that set.
 */
static enum err announce_changes(struct imap_session *s, const Pb__ReadSyncResult *r, struct uidset *io_deferred)
{
    SCOPED_UIDSET(set);
    TRY(imap_get_uids(&r->changed_uids, &set));
    uint32_t n = uidset_count(&set);
    if (r->changed_flags.len != (size_t)n * 8 || r->changed_modseqs.len != (size_t)n * 8) {
        return ERR_HERE(ERR_CORRUPT);
    }
    struct imap_view_walk walk = {0};
    struct imap_overflow overflow = {.rest = slice_make(r->changed_overflow.data, r->changed_overflow.len),
                                     .more = slice_make(r->changed_more.data, r->changed_more.len)};
    struct imap_row row = {.uid = 0};
    for (size_t i = 0; i < n && s->out.err == OK; i++) {
        row.uid = uidset_next(&set, row.uid);
        row.flags = get_le64(r->changed_flags.data + 8 * i);
        row.modseq = get_le64(r->changed_modseqs.data + 8 * i);
        TRY(imap_overflow_next(&overflow, row.flags, &row.overflow));
        const uint32_t seq = imap_view_walk(s->view, &walk, (struct imap_uid){row.uid}).v;
        if (io_deferred == NULL || s->flags_muted) {
            announce_change(s, seq, &row);
        } else if (is_news(s->view, seq, &row)) {
            TRY(uidset_add(io_deferred, row.uid));
        }
    }
    return OK;
}

/* The options and the progress of one sync. */
struct sync_pass {
    bool expunge;
    struct uidset *deferred; /* collects the messages with changed flags; NULL: they are reported at once */
    bool more;               /* the answer was a part, and the next one has to be asked for */
};

/* First the message numbers, then the responses that use them. */
static enum err sync_apply(struct imap_session *s, const Pb__ReadSyncResult *r, struct sync_pass *pass)
{
    struct imap_view *v = s->view;
    SCOPED_UIDSET(fresh);
    if (r->info == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    imap_announce_rights(s, r->rights);
    TRY(imap_announce_keywords(s, r->keywords, r->n_keywords));
    if (r->full) {
        TRY(apply_full(s, r, &fresh));
    } else {
        TRY(apply_steps(v, r, &fresh));
    }
    if (pass->expunge && !s->counts_muted) {
        TRY(imap_announce_expunges(s));
    }
    if (s->notify != NULL && fresh.n > 0) { /* the claim is a commit, which would double the time of a notification */
        imap_announce_exists(s);
        imap_out_flush(&s->out);
    }
    TRY(imap_claim_recent(s, v, r->info));
    TRY(imap_view_mark_recent(v, &fresh));
    imap_announce_exists(s);
    TRY(announce_changes(s, r, pass->deferred));
    v->uidnext = r->info->uidnext;
    v->modseq = u64_max(r->modseq, v->modseq);
    return OK;
}

/* If the session's own command removed the mailbox, the session goes on without one. Other sessions end: their
 * clients must log in again. */
static void mailbox_lost(struct imap_session *s, const char *text, const char *reason)
{
    s->lost = true;
    if (!s->leaving) {
        imap_bye(s, text, reason);
    }
}

/* A guest is not told which of the two has happened. */
static void mailbox_deleted(struct imap_session *s)
{
    const bool shared = s->view->owner != NULL;
    mailbox_lost(
        s, shared ? "The selected mailbox is no longer shared, or was deleted" : "The selected mailbox was deleted",
        "mailbox deleted");
}

/* RENAME INBOX creates a new INBOX, and gives the old mailbox a new MODSEQ without a change. When a sync returns
 * that, we check whether the name moved. Sessions that had it selected end (ARCHITECTURE, 5). */
static enum err check_inbox(struct imap_session *s)
{
    const struct imap_location inbox = {imap_selected_account(s), "INBOX"};
    Pb__MailboxInfo *info = NULL;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    enum err e = imap_mailbox_info(s, &inbox, RIGHTS_ALL, &arena, &info);
    if (e != OK && e != ERR_NOTFOUND) { /* a guest may have no right on the new one */
        return e;
    }
    if (info == NULL || info->mailbox != s->view->mailbox.v) {
        mailbox_lost(s, "INBOX was renamed", "mailbox renamed");
    }
    return OK;
}

static bool is_empty(const Pb__ReadSyncResult *r)
{
    return !r->full && r->changed_flags.len == 0 && r->new_uids.len <= 1 && r->vanished.len <= 1;
}

static enum err take_answer(struct imap_session *s, const Pb__ReadSyncResult *r, struct sync_pass *pass)
{
    uint64_t since = s->view->modseq;
    if (r->deleted) {
        mailbox_deleted(s);
        return OK;
    }
    TRY(sync_apply(s, r, pass));
    bool moved = s->view->modseq > since;
    pass->more = r->more && moved;
    if (s->view->inbox && moved && (is_empty(r) || s->leaving)) {
        return check_inbox(s);
    }
    return OK;
}

static enum err round_trip(struct imap_session *s, struct sync_pass *pass)
{
    Pb__ReadSync req = PB__READ_SYNC__INIT;
    req.account = imap_selected_account(s)->id.v;
    req.mailbox = s->view->mailbox.v;
    req.since = s->view->modseq;
    req.uidvalidity = s->view->uidvalidity;
    req.pages = true;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    const Pb__ReadSyncResult *result = NULL;
    SCOPED_REPLY(reply);
    pass->more = false;
    enum err e = imap_call(s, imap_selected_account(s), rpc_sync(&req, &result), &arena, &reply);
    if (e == ERR_NOTFOUND || e == ERR_STALE || e == ERR_PERM) { /* a guest may have lost the right to read */
        mailbox_deleted(s);
        return OK;
    }
    if (e != OK) {
        return e;
    }
    return take_answer(s, result, pass);
}

static enum err sync_run(struct imap_session *s, struct sync_pass pass)
{
    /* Read before the call, so that a hint that comes meanwhile is not taken for seen. */
    uint64_t seen = s->watch == NULL ? 0 : backend_watch_modseq(s->watch);
    pass.more = true;
    for (unsigned i = 0; pass.more && i < ROUNDS_MAX && !s->lost && s->out.err == OK; i++) {
        TRY(round_trip(s, &pass));
    }
    s->watch_seen = seen;
    s->dirty = false;
    s->view->ahead = false;
    imap_view_own_prune(s->view, s->view->modseq);
    return OK;
}

enum err imap_sync(struct imap_session *s, bool expunge)
{
    return sync_run(s, (struct sync_pass){.expunge = expunge});
}

enum err imap_sync_new_messages(struct imap_session *s, struct uidset *io_changed)
{
    return sync_run(s, (struct sync_pass){.deferred = io_changed});
}

/* The account's change of this MODSEQ, when the view has all before it. False: it has to be read. */
static bool follow_change(struct imap_session *s, uint64_t modseq)
{
    struct imap_view *v = s->view;
    struct mailbox_id mailbox;
    struct rpc_change change;
    if (!backend_watch_change(s->watch, modseq, &mailbox, &change)) {
        return false;
    }
    if (mailbox.v != v->mailbox.v) {
        s->watch_seen = modseq;
        return true;
    }
    if (change.kind != RPC_CHANGE_FLAGS || v->ahead || v->owner != NULL) { /* only storage knows what a guest may see */
        return false;
    }
    const struct imap_row row = {.uid = change.uid, .flags = change.flags, .modseq = modseq};
    announce_change(s, imap_view_seq(v, (struct imap_uid){row.uid}).v, &row);
    v->modseq = modseq;
    return true;
}

/* Each change of an account takes its next MODSEQ. So a session that can account for every number has missed nothing,
 * and a hint that was lost or merged shows as a number that it cannot account for. */
bool imap_sync_follow(struct imap_session *s)
{
    struct imap_view *v = s->view;
    if (s->watch == NULL) {
        return false;
    }
    uint64_t hinted = backend_watch_modseq(s->watch);
    uint64_t next = u64_max(s->watch_seen, v->modseq) + 1;
    for (;; next++) {
        if (imap_view_own_made(v, next)) {
            v->modseq = next;
        } else if (next > hinted || !follow_change(s, next)) {
            break;
        }
    }
    imap_view_own_prune(v, v->modseq);
    return next > hinted;
}

/* After RENAME INBOX the session has the new, empty INBOX selected (RFC 3501, 6.3.5). */
static enum err enter_new_inbox(struct imap_session *s)
{
    bool read_only = s->view->read_only;
    TRY(uidset_copy(&s->view->gone, &s->view->uids));
    TRY(imap_announce_expunges(s));
    imap_unselect(s);
    return imap_open_mailbox(s, "INBOX", read_only);
}

/* After a command of its own took the selected mailbox away. */
static void leave_lost(struct imap_session *s)
{
    if (s->view->inbox && s->view->owner == NULL && enter_new_inbox(s) == OK) {
        return;
    }
    imap_unselect(s);
    imap_out_str(&s->out, "* OK [CLOSED] The selected mailbox is gone\r\n");
}

/* Follows the hints, and says whether storage has to be asked for the rest. */
static bool must_ask(struct imap_session *s, const struct imap_command *cmd)
{
    const struct imap_view *v = s->view;
    if (s->dirty) {
        return true;
    }
    bool followed = (cmd->descriptor->flags & IMAP_CMD_SYNC) == 0 && imap_sync_follow(s);
    if (s->counts_muted) {
        return false;
    }
    /* With QRESYNC the reply has a HIGHESTMODSEQ, which should cover what the command has done and shown. */
    return !followed || (imap_enabled(s, IMAP_ENABLED_QRESYNC) && (v->n_own > 0 || v->told_modseq > v->modseq));
}

void imap_sync_after(struct imap_session *s, struct imap_command *cmd)
{
    if (s->view == NULL || s->out.err != OK) {
        return;
    }
    s->leaving = (cmd->descriptor->flags & IMAP_CMD_LEAVES) != 0;
    bool expunge = (cmd->uid && !cmd->holds_expunges) || (cmd->descriptor->flags & IMAP_CMD_NO_EXPUNGE) == 0;
    s->view->ahead = s->view->ahead || (cmd->descriptor->flags & IMAP_CMD_WRITE) == 0; /* FETCH reads the latest */
    enum err e = OK;
    if (must_ask(s, cmd)) {
        e = imap_sync(s, expunge);
    } else if (expunge && !s->counts_muted) {
        e = imap_announce_expunges(s);
    }
    if (s->lost && s->leaving) {
        leave_lost(s);
    }
    s->leaving = false;
    /* NOOP must not claim that nothing is new when storage cannot be asked. Other commands keep their reply; their
     * changes are reported with the next one. */
    if (e != OK && (cmd->descriptor->flags & IMAP_CMD_SYNC) != 0 && cmd->reply.status == IMAP_STATUS_OK) {
        struct imap_error text = imap_error_of(e, IMAP_ABOUT_MAILBOX);
        (void)imap_no(cmd, text.code, text.text);
    }
}
