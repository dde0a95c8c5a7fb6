#include "frontend/imap/selected/imap_resync.h"

#include <inttypes.h>

#include "frontend/imap/selected/imap_fetch.h"
#include "frontend/imap/selected/imap_select.h"
#include "frontend/imap/selected/imap_sync.h"
#include "proto/base/scope.h"

/* The UIDs that a set names, whether or not messages have them. No ranges: all below UIDNEXT. */
static enum err named_uids(const struct imap_view *v, const struct imap_set *set, struct uidset *out)
{
    SCOPED(imap_view_fini) struct imap_view every = {.owner = NULL};
    bool all = set->n == 0 && !set->saved;
    uint32_t last = set->star || all ? v->uidnext - 1 : UINT32_MAX;
    if (last > 0) {
        TRY(uidset_add_range(&every.uids, 1, last));
    }
    if (all) {
        return uidset_copy(out, &every.uids);
    }
    return imap_view_find(&every, set, true, out);
}

/* Storage reads up to now, which may be later than the view. Messages that the client counts in this session are left
 * to a VANISHED without EARLIER, which lowers its count. */
static enum err vanished_page(struct imap_session *s, const struct uidset *named, Pb__ReadVanished *req)
{
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    const Pb__ReadVanishedResult *r = NULL;
    SCOPED_REPLY(reply);
    SCOPED_UIDSET(page);
    SCOPED_UIDSET(gone);
    TRY(imap_call(s, imap_selected_account(s), rpc_vanished(req, &r), &arena, &reply));
    if (r->next_uid != 0 && r->next_uid <= req->from_uid) {
        return ERR_HERE(ERR_CORRUPT); /* it would never end */
    }
    TRY(imap_get_uids(&r->vanished, &page));
    TRY(uidset_intersect(&gone, &page, named));
    uint32_t count = uidset_count(&gone);
    TRY(uidset_subtract(&gone, &s->view->uids));
    s->dirty = s->dirty || uidset_count(&gone) < count;
    imap_announce_vanished(s, "* VANISHED (EARLIER) ", &gone);
    req->from_uid = r->next_uid;
    return OK;
}

static enum err announce_earlier(struct imap_session *s, const struct uidset *named, uint64_t since)
{
    if (named->n == 0) {
        return OK;
    }
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    SCOPED_UIDSET(span); /* the set itself may be too large for a request */
    Pb__ReadVanished req = PB__READ_VANISHED__INIT;
    req.account = imap_selected_account(s)->id.v;
    req.mailbox = s->view->mailbox.v;
    req.since = since;
    req.pages = true;
    TRY(uidset_add_range(&span, uidset_at(named, 0), uidset_max(named)));
    TRY(imap_put_uids(&span, &arena, &req.known));
    do {
        TRY(vanished_page(s, named, &req));
    } while (req.from_uid != 0 && s->out.err == OK);
    return OK;
}

enum err imap_resync_vanished(struct imap_session *s, const struct imap_set *set, uint64_t since)
{
    SCOPED_UIDSET(named);
    TRY(named_uids(s->view, set, &named));
    return announce_earlier(s, &named, since);
}

/* As UID FETCH uids (FLAGS) (CHANGEDSINCE since) would. */
static enum err announce_flags(struct imap_session *s, const struct uidset *uids, uint64_t since)
{
    const char *items = imap_enabled(s, IMAP_ENABLED_CONDSTORE) ? "(UID FLAGS MODSEQ)" : "(UID FLAGS)";
    struct imap_fetch_run run = {.s = s, .out = &s->out, .view = s->view};
    struct imap_cursor c;
    uint32_t missing;
    struct imap_fetch *f = arena_zalloc(&s->arena, sizeof(*f));
    imap_cursor_init(&c, slice_str(items), &s->arena, &s->cfg->limits);
    if (f == NULL || !imap_parse_fetch_items(&c, f)) {
        return ERR_NOMEM;
    }
    f->changed_since = since;
    f->has_changed_since = true;
    return imap_fetch_messages(&run, f, uids, &missing);
}

enum err imap_resync_flags(struct imap_session *s)
{
    struct imap_view *v = s->view;
    if (!v->flags_held || s->flags_muted) {
        return OK;
    }
    v->ahead = true;
    TRY(announce_flags(s, &v->uids, v->held_modseq));
    v->flags_held = false;
    return OK;
}

void imap_resync_deferred(struct imap_session *s, const struct uidset *changed, uint64_t since)
{
    if (changed->n == 0 || s->ended || s->out.err != OK) {
        return;
    }
    if (announce_flags(s, changed, since) != OK) {
        s->view->modseq = since;
        s->dirty = true;
    }
}

static enum err announce_since(struct imap_session *s, const struct imap_select_args *a)
{
    SCOPED_UIDSET(named);
    SCOPED_UIDSET(there);
    TRY(named_uids(s->view, &a->known, &named));
    TRY(uidset_intersect(&there, &named, &s->view->uids));
    TRY(announce_earlier(s, &named, a->modseq));
    s->view->ahead = true; /* FETCH reads the latest */
    return announce_flags(s, &there, a->modseq);
}

enum err imap_resync_selected(struct imap_session *s, struct imap_command *cmd)
{
    const struct imap_select_args *a = cmd->args;
    if (s->view == NULL || a->uidvalidity != s->view->uidvalidity || a->modseq >= s->view->modseq) {
        return OK;
    }
    enum err e = announce_since(s, a);
    if (e != OK) {
        imap_unselect(s);
    }
    return e;
}

void imap_resync_tell_modseq(struct imap_session *s, struct imap_command *cmd)
{
    struct imap_view *v = s->view;
    if (v == NULL || !imap_enabled(s, IMAP_ENABLED_QRESYNC) || v->told_modseq == imap_view_known_modseq(v)) {
        return;
    }
    v->told_modseq = imap_view_known_modseq(v);
    if (cmd != NULL && cmd->reply.status == IMAP_STATUS_OK && cmd->reply.code == NULL && !cmd->reply.silent) {
        cmd->reply.code = arena_printf(cmd->arena, "HIGHESTMODSEQ %" PRIu64, v->told_modseq);
        if (cmd->reply.code != NULL) {
            return;
        }
    }
    imap_out_str(&s->out, "* OK [HIGHESTMODSEQ ");
    imap_out_u64(&s->out, v->told_modseq);
    imap_out_str(&s->out, "] Highest\r\n");
}
