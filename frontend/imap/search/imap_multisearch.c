#include "frontend/imap/search/imap_multisearch.h"

#include "frontend/imap/search/imap_esearch.h"
#include "frontend/imap/selected/imap_select.h"
#include "frontend/imap/session/imap_search_read.h"
#include "frontend/net/fiber.h"
#include "proto/base/clock.h"
#include "proto/base/scope.h"
#include "proto/mail/rights.h"

/* The mailboxes of one account that were searched. */
struct searched {
    struct searched *next;
    struct account_id account;
    struct uidset mailboxes;
};

struct multisearch {
    struct imap_session *s;
    const struct imap_command *cmd;
    const struct imap_multisearch *args;
    int64_t now_s;
    struct searched *searched; /* in the command's arena */
    uint32_t n_searched;
};

static void multisearch_fini(struct multisearch *ms)
{
    for (struct searched *x = ms->searched; x != NULL; x = x->next) {
        uidset_fini(&x->mailboxes);
    }
}

/* Filters may overlap. ERR_EXISTS: the mailbox was searched before. */
static enum err mark_searched(struct multisearch *ms, struct account_id account, uint32_t mailbox)
{
    struct searched *x = ms->searched;
    while (x != NULL && x->account.v != account.v) {
        x = x->next;
    }
    if (x == NULL) {
        const struct searched fresh = {.next = ms->searched, .account = account};
        x = arena_dup(ms->cmd->arena, &fresh, sizeof(fresh));
        if (x == NULL) {
            return ERR_LIMIT;
        }
        ms->searched = x;
    }
    if (uidset_has(&x->mailboxes, mailbox)) {
        return ERR_EXISTS;
    }
    if (ms->n_searched++ == ms->s->cfg->limits.search_mailboxes_max) {
        return ERR_LIMIT;
    }
    return uidset_add(&x->mailboxes, mailbox);
}

/* RFC 7377, 2.2: mailboxes that are missing, or that the user may not read, are left out without an error. */
static enum err unless_missing(enum err e)
{
    if (e == ERR_NOTFOUND || e == ERR_STALE || e == ERR_PERM) {
        return OK;
    }
    return e;
}

/* The view that EXAMINE would give, in which "$" is empty. */
static enum err view_of(struct imap_session *s, struct account_ref *account, const Pb__MailboxInfo *info,
                        struct imap_view *v)
{
    SCOPED_UIDSET(uids);
    v->read_only = true;
    TRY(imap_read_uids(s, account, info, 1, &uids));
    TRY(imap_claim_recent(s, v, info));
    return imap_view_add(v, &uids);
}

static enum err find_in(struct multisearch *ms, const Pb__MailboxInfo *info, struct imap_matches *m, struct uidset *out)
{
    struct imap_session *s = ms->s;
    const struct imap_search *search = &ms->args->search;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    if (imap_is_selected(s, m->account, info->mailbox)) {
        TRY(imap_search_resolve(search, s->view, ms->now_s, &arena));
        return imap_search_find(s, search, out, &m->modseq);
    }
    SCOPED(imap_view_fini) struct imap_view v;
    imap_view_init(&v);
    if (search->needs_view) {
        TRY(view_of(s, m->account, info, &v));
    }
    TRY(imap_search_resolve(search, &v, ms->now_s, &arena));
    return imap_search_mailbox(s, m->account, m->mailbox, search->key, out, &m->modseq);
}

/* name: as the client knows the mailbox. */
static enum err search_one(struct multisearch *ms, struct account_ref *account, const Pb__MailboxInfo *info,
                           const char *name)
{
    TRY_ALLOC(name);
    if (info->mailbox == 0 || (info->messages == 0 && !ms->cmd->saves)) {
        return OK;
    }
    enum err e = mark_searched(ms, account->id, (uint32_t)info->mailbox);
    if (e == ERR_EXISTS) {
        return OK;
    }
    TRY(e);
    SCOPED_UIDSET(found);
    struct imap_matches m = {
        .uids = &found, .account = account, .mailbox = {info->mailbox}, .name = name, .uidvalidity = info->uidvalidity};
    TRY(find_in(ms, info, &m, &found));
    m.n = uidset_count(&found);
    return imap_esearch_answer(ms->s, ms->cmd, &ms->args->search, m);
}

/* The view does not keep the mailbox's name, which others may change. */
static enum err search_selected(struct multisearch *ms)
{
    struct account_ref *account = imap_selected_account(ms->s);
    const Pb__MailboxInfo *info;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    TRY(imap_selected_info(ms->s, &arena, &info));
    return search_one(ms, account, info, imap_client_name(ms->s, account, info->name, &arena));
}

/* A guest needs this right on the mailbox, and storage asks for RIGHT_READ in any case. */
static enum err search_named(struct multisearch *ms, const char *name, uint32_t right)
{
    struct imap_location at;
    Pb__MailboxInfo *info;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    enum err e = imap_locate(ms->s, name, &arena, &at);
    if (e == OK) {
        e = imap_mailbox_info(ms->s, &at, right, &arena, &info);
    }
    if (e == ERR_INVAL || e == ERR_LIMIT) {
        return OK; /* no mailbox can have this name */
    }
    TRY(e);
    return search_one(ms, at.account, info, imap_client_name(ms->s, at.account, info->name, &arena));
}

static enum err search_all_named(struct multisearch *ms)
{
    for (size_t i = 0; i < ms->args->n_filters; i++) {
        const struct imap_mailbox_filter *f = &ms->args->filters[i];
        for (size_t k = 0; k < f->n_names && ms->s->out.err == OK; k++) {
            TRY(unless_missing(search_named(ms, f->names[k], RIGHT_READ)));
        }
    }
    return OK;
}

static bool is_wanted(const struct imap_multisearch *a, const char *name, bool own, bool subscribed)
{
    for (size_t i = 0; i < a->n_filters; i++) {
        if (imap_mailbox_filter_has(&a->filters[i], name, own, subscribed)) {
            return true;
        }
    }
    return false;
}

/* An entry of a folder list. The subscriptions to shares are in the user's own list, as names without a mailbox. */
static enum err search_listed(struct multisearch *ms, struct account_ref *account, const Pb__MailboxInfo *info,
                              struct arena *arena)
{
    Pb__MailboxInfo entry = *info;
    TRY(imap_client_entry(ms->s, account, &entry, arena));
    const char *name = entry.name;
    bool own = !imap_is_shared(ms->s, account) && !info->nonexistent;
    if (!is_wanted(ms->args, name, own, info->subscribed)) {
        return OK;
    }
    if (info->nonexistent) {
        return search_named(ms, name, RIGHT_LOOKUP);
    }
    return search_one(ms, account, info, name);
}

/* Searches the mailboxes of one page of the list, and sets the request to the next page. */
static enum err search_page(struct multisearch *ms, struct account_ref *account, Pb__ReadMailboxes *req,
                            struct buf *after)
{
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    const Pb__ReadMailboxesResult *r = NULL;
    SCOPED_REPLY(reply);
    TRY(imap_call(ms->s, account, rpc_mailboxes(req, &r), &arena, &reply));
    if (r->next != 0 && r->next <= req->from) {
        return ERR_HERE(ERR_CORRUPT); /* it would never end */
    }
    for (size_t i = 0; i < r->n_mailboxes && ms->s->out.err == OK; i++) {
        TRY(unless_missing(search_listed(ms, account, r->mailboxes[i], &arena)));
        fiber_yield();
    }
    buf_reset(after);
    TRY(buf_append(after, r->last.data, r->last.len));
    req->after = (ProtobufCBinaryData){.len = after->len, .data = (uint8_t *)(uintptr_t)buf_slice(after).p};
    req->from = r->next;
    return OK;
}

static enum err search_account(struct multisearch *ms, struct account_ref *account)
{
    Pb__ReadMailboxes req = PB__READ_MAILBOXES__INIT;
    SCOPED_BUF(after, IMAP_ARENA_BYTES_MAX);
    req.account = account->id.v;
    do {
        TRY(search_page(ms, account, &req, &after));
    } while (req.from != 0 && ms->s->out.err == OK);
    return OK;
}

/* Whether the names of a subtree can lie below `path`. */
static bool subtree_meets(const struct imap_multisearch *a, const char *path)
{
    for (size_t i = 0; i < a->n_filters; i++) {
        if (imap_mailbox_filter_meets(&a->filters[i], path)) {
            return true;
        }
    }
    return false;
}

/* Only the owners whose names a subtree reaches are asked, so that the shard of another one may be down. */
static enum err search_owners(struct multisearch *ms)
{
    struct imap_session *s = ms->s;
    struct account_ref *owners;
    size_t n;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    if (!subtree_meets(ms->args, s->cfg->shared_prefix)) {
        return OK;
    }
    TRY(imap_owners(s, &arena, &owners, &n));
    for (size_t i = 0; i < n && s->out.err == OK; i++) {
        const char *path = arena_printf(&arena, "%s/%s", s->cfg->shared_prefix, owners[i].name);
        TRY_ALLOC(path);
        if (subtree_meets(ms->args, path)) {
            TRY(unless_missing(search_account(ms, &owners[i])));
        }
        fiber_yield();
    }
    return OK;
}

static bool needs_list(const struct imap_multisearch *a)
{
    for (size_t i = 0; i < a->n_filters; i++) {
        if (a->filters[i].kind != IMAP_FILTER_MAILBOXES) {
            return true;
        }
    }
    return false;
}

static enum err search_sources(struct multisearch *ms)
{
    if (ms->args->selected) {
        TRY(search_selected(ms));
    }
    TRY(search_all_named(ms)); /* a guest may name a mailbox that is not listed to it */
    if (!needs_list(ms->args)) {
        return OK;
    }
    TRY(search_account(ms, &ms->s->account));
    return search_owners(ms);
}

enum err imap_multisearch_run(struct imap_session *s, const struct imap_command *cmd, const struct imap_multisearch *a)
{
    SCOPED(multisearch_fini)
    struct multisearch ms = {.s = s, .cmd = cmd, .args = a, .now_s = clock_wall_s(clock_system())};
    return search_sources(&ms);
}
