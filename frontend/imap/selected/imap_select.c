#include "frontend/imap/selected/imap_select.h"

#include "frontend/imap/mailboxes/imap_acl.h"
#include "frontend/imap/mailboxes/imap_oldname.h"
#include "frontend/imap/notify/imap_notify.h"
#include "frontend/imap/session/imap_flag.h"
#include "frontend/imap_syntax/imap_objectid.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"

static bool parse_known_set(struct imap_cursor *c, struct imap_set *out)
{
    return imap_parse_set(c, out) && (!out->saved || imap_parse_fail(c, "QRESYNC cannot take a saved result"));
}

/* seq-match-data = "(" known-sequence-set SP known-uid-set ")". It could only shorten the answer to a client that is
 * behind the mailbox's history of expunges, so it is not used. */
static bool parse_match_data(struct imap_cursor *c)
{
    struct imap_set unused;
    return imap_parse_open(c) && parse_known_set(c, &unused) && imap_parse_sp(c) && parse_known_set(c, &unused) &&
           imap_parse_close(c);
}

/* "QRESYNC" SP "(" uidvalidity SP mod-sequence-value [SP known-uids] [SP seq-match-data] ")" (RFC 7162, 3.2.5) */
static bool parse_qresync(struct imap_cursor *c, struct imap_select_args *a)
{
    if ((c->enabled & IMAP_ENABLED_QRESYNC) == 0) {
        return imap_parse_fail(c, "QRESYNC is not enabled");
    }
    if (!imap_parse_sp(c) || !imap_parse_open(c) || !imap_parse_nz_number(c, &a->uidvalidity) || !imap_parse_sp(c) ||
        !imap_parse_number63(c, &a->modseq)) {
        return false;
    }
    bool more = imap_take_sp(c);
    if (more && imap_peek(c) != '(') {
        if (!parse_known_set(c, &a->known)) {
            return false;
        }
        more = imap_take_sp(c);
    }
    return (!more || parse_match_data(c)) && imap_parse_close(c);
}

/* select-param = "CONDSTORE" (RFC 7162, 3.1.8) / "QRESYNC" ... */
static bool parse_params(struct imap_cursor *c, struct imap_command *cmd)
{
    struct imap_select_args *a = cmd->args;
    if (!imap_parse_open(c)) {
        return false;
    }
    while (imap_take_sp(c)) {
        if (imap_take_word(c, "CONDSTORE")) {
            a->condstore = true;
        } else if (a->uidvalidity != 0 || !imap_take_word(c, "QRESYNC")) {
            return imap_parse_fail(c, "Unknown SELECT parameter");
        } else if (!parse_qresync(c, a)) {
            return false;
        }
    }
    return imap_parse_close(c);
}

bool imap_parse_select(struct imap_cursor *c, struct imap_command *cmd)
{
    struct imap_select_args *a = arena_zalloc(c->arena, sizeof(*a));
    if (a == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = a;
    if (!imap_parse_sp(c) || !imap_parse_mailbox(c, &a->name)) {
        return false;
    }
    if (imap_take_sp(c) && !parse_params(c, cmd)) {
        return false;
    }
    return imap_parse_end(c);
}

enum err imap_claim_recent(struct imap_session *s, struct imap_view *v, const Pb__MailboxInfo *info)
{
    uint32_t from = info->recent_uid;
    uint32_t to = info->uidnext;
    if (from >= to || imap_enabled(s, IMAP_ENABLED_REV2)) { /* which has no \Recent */
        return OK;
    }
    if (imap_view_allows(v, RIGHTS_READ_WRITE)) {
        Pb__OpRecentClaim req = PB__OP_RECENT_CLAIM__INIT;
        req.account = imap_view_account(s, v)->id.v;
        req.mailbox = info->mailbox;
        SCOPED_ARENA(arena, 4096);
        const Pb__OpRecentClaimResult *r = NULL;
        SCOPED_REPLY(reply);
        /* A full disk or a lost quorum does not keep anybody from reading: then the next session sees them, too. */
        if (imap_call(s, imap_view_account(s, v), rpc_recent_claim(&req, &r), &arena, &reply) == OK) {
            from = r->recent_uid;
            if (r->uidnext != 0) {
                to = r->uidnext;
            }
        }
    }
    if (from < to) {
        return uidset_add_range(&v->claimed, from, to - 1);
    }
    return OK;
}

enum err imap_selected_info(struct imap_session *s, struct arena *arena, const Pb__MailboxInfo **out)
{
    Pb__ReadSelect req = PB__READ_SELECT__INIT;
    const Pb__ReadSelectResult *r = NULL;
    SCOPED_REPLY(reply);
    req.account = imap_selected_account(s)->id.v;
    req.mailbox = s->view->mailbox.v;
    req.pages = true;
    req.from_uid = UINT32_MAX;
    TRY(imap_call(s, imap_selected_account(s), rpc_select(&req, &r), arena, &reply));
    if (r->info == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = r->info;
    return OK;
}

enum err imap_read_uids(struct imap_session *s, struct account_ref *account, const Pb__MailboxInfo *info,
                        uint32_t next_uid, struct uidset *io)
{
    if (next_uid == 0) {
        return OK;
    }
    while (next_uid != 0) {
        Pb__ReadSelect req = PB__READ_SELECT__INIT;
        req.account = account->id.v;
        req.mailbox = info->mailbox;
        req.pages = true;
        req.from_uid = next_uid;
        SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
        const Pb__ReadSelectResult *r = NULL;
        SCOPED_REPLY(reply);
        SCOPED_UIDSET(page);
        TRY(imap_call(s, account, rpc_select(&req, &r), &arena, &reply));
        TRY(imap_get_uids(&r->uids, &page));
        TRY(uidset_union(io, &page));
        if (io->n > IMAP_UID_RUNS_MAX) {
            return ERR_LIMIT;
        }
        if (r->next_uid != 0 && r->next_uid <= next_uid) {
            return ERR_HERE(ERR_CORRUPT); /* it would never end */
        }
        next_uid = r->next_uid;
    }
    /* What came since the first page is told as new. */
    return uidset_remove_range(io, info->uidnext, UINT32_MAX);
}

static enum err view_fill(struct imap_session *s, struct imap_view *v, const struct account_ref *account,
                          const Pb__ReadSelectResult *r)
{
    SCOPED_UIDSET(uids);
    bool changed;
    if (imap_is_shared(s, account)) {
        v->owner = mem_alloc(sizeof(*v->owner));
        TRY_ALLOC(v->owner);
        *v->owner = *account;
        v->rights = r->info->rights;
    }
    v->mailbox.v = r->info->mailbox;
    v->uidvalidity = r->info->uidvalidity;
    v->special_use = r->info->special_use;
    v->uidnext = v->first_new = r->info->uidnext;
    v->modseq = v->told_modseq = r->info->highestmodseq;
    TRY(imap_get_uids(&r->uids, &uids));
    TRY(imap_read_uids(s, imap_view_account(s, v), r->info, r->next_uid, &uids));
    TRY(imap_claim_recent(s, v, r->info));
    TRY(imap_view_add(v, &uids));
    TRY(imap_view_set_keywords(v, r->keywords, r->n_keywords, &changed));
    v->told_exists = imap_view_exists(v);
    v->told_recent = imap_view_recent(v);
    return OK;
}

static void out_number(struct imap_out *o, const char *before, uint64_t n, const char *after)
{
    imap_out_str(o, before);
    imap_out_u64(o, n);
    imap_out_str(o, after);
}

/* The responses that IMAP4rev2 has dropped. */
static void respond_rev1(struct imap_out *o, const struct imap_view *v, struct imap_uid first_unseen)
{
    out_number(o, "* ", v->told_recent, " RECENT\r\n");
    struct imap_seq unseen = imap_view_seq(v, first_unseen);
    if (unseen.v != 0) {
        out_number(o, "* OK [UNSEEN ", unseen.v, "] First unseen\r\n");
    }
}

static void select_respond(struct imap_session *s, const Pb__ReadSelectResult *r)
{
    struct imap_out *o = &s->out;
    const struct imap_view *v = s->view;
    imap_out_flag_tables(o, v);
    out_number(o, "* ", v->told_exists, " EXISTS\r\n");
    if (!imap_enabled(s, IMAP_ENABLED_REV2)) {
        respond_rev1(o, v, (struct imap_uid){r->first_unseen_uid});
    }
    out_number(o, "* OK [UIDVALIDITY ", v->uidvalidity, "] UIDs valid\r\n");
    out_number(o, "* OK [UIDNEXT ", r->info->uidnext, "] Predicted next UID\r\n");
    out_number(o, "* OK [HIGHESTMODSEQ ", v->modseq, "] Highest\r\n");
    imap_out_str(o, "* OK [MAILBOXID ");
    imap_out_objectid(o, 'F', slice_make(r->info->objectid.data, r->info->objectid.len));
    imap_out_str(o, "] Ok\r\n");
    if (v->owner != NULL) {
        imap_out_rights_code(o, v->rights);
    }
}

static enum err select_enter(struct imap_session *s, const Pb__ReadSelectResult *r, const struct imap_location *at,
                             bool read_only)
{
    struct imap_view *v = mem_zalloc(sizeof(*v));
    TRY_ALLOC(v);
    imap_view_init(v);
    v->read_only = read_only;
    v->inbox = slice_ieq_str(slice_str(at->name), "INBOX");
    enum err e = view_fill(s, v, at->account, r);
    if (e != OK) {
        imap_view_fini(v);
        mem_free(v);
        return e;
    }
    s->view = v;
    imap_session_enter(s, IMAP_STATE_SELECTED);
    select_respond(s, r);
    return OK;
}

static enum err select_call(struct imap_session *s, const char *name, const struct imap_location *at, bool read_only)
{
    Pb__ReadSelect req = PB__READ_SELECT__INIT;
    req.account = at->account->id.v;
    req.name = (char *)(uintptr_t)at->name;
    req.pages = true;
    const Pb__ReadSelectResult *r = NULL;
    SCOPED_REPLY(reply);
    TRY(imap_call(s, at->account, rpc_select(&req, &r), &s->arena, &reply));
    if (r->info == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (r->info->noselect || r->info->nonexistent) {
        return ERR_NOTFOUND;
    }
    TRY(select_enter(s, r, at, read_only));
    imap_oldname_selected(s, r->info, name);
    return OK;
}

enum err imap_open_mailbox(struct imap_session *s, const char *name, bool read_only)
{
    struct imap_location at;
    TRY(imap_locate(s, name, &s->arena, &at));
    /* The watch comes first, so that no change between the two is missed. Without one every command asks
     * (imap_sync_after). */
    struct backend_watch *watch = NULL;
    if (backend_watch_add(s->cfg->backend, at.account, s->conn, &watch) != OK) {
        watch = NULL;
    }
    uint64_t seen = watch == NULL ? 0 : backend_watch_modseq(watch);
    enum err e = select_call(s, name, &at, read_only);
    if (e != OK) {
        if (watch != NULL) {
            backend_watch_remove(watch);
        }
        return e;
    }
    s->watch = watch;
    s->watch_seen = seen;
    return OK;
}

void imap_close_mailbox(struct imap_session *s)
{
    if (s->watch != NULL) {
        backend_watch_remove(s->watch);
        s->watch = NULL;
    }
    if (s->view != NULL) {
        imap_view_fini(s->view);
        mem_free(s->view);
        s->view = NULL;
    }
}

void imap_unselect(struct imap_session *s)
{
    if (s->view == NULL) {
        return;
    }
    imap_notify_unselect(s);
    s->lost = false;
    s->dirty = false;
    imap_close_mailbox(s);
    imap_session_enter(s, IMAP_STATE_AUTHENTICATED);
}

enum err imap_select(struct imap_session *s, struct imap_command *cmd, bool read_only)
{
    if (s->view != NULL) {
        imap_unselect(s);
        imap_out_str(&s->out, "* OK [CLOSED] Previous mailbox closed\r\n");
    }
    const struct imap_select_args *a = cmd->args;
    if (a->condstore) { /* not by the dispatcher, which would tell the previous mailbox's HIGHESTMODSEQ */
        imap_session_enable(s, IMAP_ENABLED_CONDSTORE);
    }
    TRY(imap_open_mailbox(s, a->name, read_only));
    return imap_ok(cmd, imap_view_allows(s->view, RIGHTS_READ_WRITE) ? "READ-WRITE" : "READ-ONLY", NULL);
}
