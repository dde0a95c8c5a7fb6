#include "frontend/imap/notify/imap_notify_report.h"

#include <stdio.h>

#include "frontend/backend/shares.h"
#include "frontend/imap/notify/imap_notify_page.h"
#include "frontend/net/fiber.h"
#include "proto/base/scope.h"

#define CALL_TIMEOUT_MS 2000 /* between commands: an owner's shard that is silent must not stop the session */
#define RETRY_MS 250
/* No hint tells the users of a domain that somebody has begun to share with anyone. */
#define OWNERS_POLL_MS 2000

static bool is_temporary(enum err e)
{
    return e == ERR_UNAVAILABLE || e == ERR_TIMEOUT || e == ERR_OVERLOAD || e == ERR_NOT_LEADER || e == ERR_CLOSED ||
           e == ERR_IO || e == ERR_NOMEM;
}

/* --- one source --- */

static enum err page_call(const struct imap_notify_pass *p, struct arena *arena, Pb__ReadFolderChangesResult **out)
{
    struct imap_notify_source *source = p->source;
    Pb__ReadFolderChanges req = PB__READ_FOLDER_CHANGES__INIT;
    SCOPED_REPLY(reply);
    req.account = source->account.id.v;
    if (source->position.events_modseq != 0) {
        req.position = &source->position;
    }
    req.all = p->quiet_modseq != UINT64_MAX || imap_is_shared(p->s, &source->account);
    req.left_mailbox = source->left_mailbox;
    req.left_modseq = source->left_modseq;
    const struct backend_request call = {.shard = source->account.shard,
                                         .account = source->account.id,
                                         .actor = source->account.actor,
                                         .call = rpc_folder_changes(&req, RPC_MUTABLE(out)),
                                         .timeout_ms = p->starts ? 0 : CALL_TIMEOUT_MS,
                                         .once = !p->starts};
    TRY(backend_call(p->s->cfg->backend, &call, arena, &reply));
    source->account.shard = reply.shard;
    return OK;
}

/* The owner was removed, or has left the domain. If it comes back, all its folders are new. */
static enum err owner_lost(const struct imap_notify_pass *p, struct arena *arena)
{
    TRY(imap_notify_owner_changed(p, NULL, arena));
    pb__folder_position__init(&p->source->position);
    p->source->visible = false;
    return OK;
}

static enum err owner_named(const struct imap_notify_pass *p, const char *address, struct arena *arena)
{
    struct account_ref *owner = &p->source->account;
    if (address[0] == '\0' || strcmp(address, owner->name) == 0) {
        return OK;
    }
    TRY(imap_notify_owner_changed(p, address, arena));
    (void)snprintf(owner->name, sizeof(owner->name), "%s", address);
    return OK;
}

/* ERR_STALE: the account's folder log has lost events that the client was not told. */
static enum err page_report(const struct imap_notify_pass *p, bool *out_more)
{
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    Pb__ReadFolderChangesResult *r;
    *out_more = false;
    enum err e = page_call(p, &arena, &r);
    if (e == ERR_NOTFOUND && imap_is_shared(p->s, &p->source->account)) {
        return owner_lost(p, &arena);
    }
    TRY(e);
    if (r->overflow || r->position == NULL) {
        return ERR_STALE;
    }
    TRY(owner_named(p, r->owner, &arena));
    TRY(imap_notify_page(p, r, &arena));
    p->source->position.modseq = r->position->modseq;
    p->source->position.events_modseq = r->position->events_modseq;
    p->source->position.mailbox = r->position->mailbox;
    p->source->position.pass_modseq = r->position->pass_modseq;
    *out_more = r->more;
    return OK;
}

static enum err source_report(const struct imap_notify_pass *p)
{
    p->source->due = true;
    for (bool more = true; more && p->s->out.err == OK;) {
        TRY(page_report(p, &more));
    }
    p->source->due = false;
    p->source->left_mailbox = 0;
    return OK;
}

/* Steps over the changes that hints place in the selected mailbox, and says whether there are others. */
static bool source_is_behind(struct imap_session *s, struct imap_notify_source *source)
{
    Pb__FolderPosition *at = &source->position;
    uint64_t hinted = backend_watch_modseq(source->watch);
    struct mailbox_id mailbox;
    struct rpc_change change;
    while (!source->due && at->modseq < hinted && at->modseq == at->events_modseq &&
           backend_watch_change(source->watch, at->modseq + 1, &mailbox, &change) &&
           imap_is_selected(s, &source->account, mailbox.v)) {
        source->skipped_modseq = at->events_modseq = ++at->modseq;
    }
    return source->due || at->modseq < hinted;
}

/* --- which accounts are watched --- */

/* Whether a group can take in a folder at or below this level of the other users' namespace. */
static bool spec_reaches(const struct imap_notify_spec *spec, const char *level, bool subscribed)
{
    return (imap_notify_events(spec, level, false, false) | imap_notify_events_below(spec, level, subscribed)) != 0;
}

static enum err owner_is_wanted(struct imap_session *s, const struct imap_notify_spec *spec, const char *owner,
                                struct arena *arena, bool *out)
{
    const char *root = imap_notify_root(s, owner, arena);
    TRY_ALLOC(root);
    *out = spec_reaches(spec, root, true);
    return OK;
}

/* Owners stay watched when their shares go: the folder log has to tell of that. Without `pointers` it looks only for
 * those who share with anyone, which a cache knows. */
static enum err owners_watch(struct imap_session *s, const struct imap_notify_spec *spec, bool pointers)
{
    struct account_ref *owners;
    size_t n = 0;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    if (spec_reaches(spec, s->cfg->shared_prefix, true)) {
        TRY(shares_owners(s->cfg->backend, &s->account, pointers, &arena, &owners, &n));
    }
    for (size_t i = 0; i < n; i++) {
        bool wanted;
        TRY(owner_is_wanted(s, spec, owners[i].name, &arena, &wanted));
        if (wanted) {
            TRY(imap_notify_watch(s, &owners[i]));
        }
        fiber_yield();
    }
    s->notify->owners_due = s->notify->owners_due && !pointers;
    return OK;
}

static void sources_drop_unwanted(struct imap_session *s, const struct imap_notify_spec *spec)
{
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    for (struct imap_notify_source **link = &s->notify->sources; *link != NULL;) {
        bool wanted = spec->others != NULL;
        if (wanted && imap_is_shared(s, &(*link)->account)) {
            (void)!owner_is_wanted(s, spec, (*link)->account.name, &arena, &wanted);
        }
        if (wanted) {
            link = &(*link)->next;
        } else {
            imap_notify_unwatch(link);
        }
        fiber_yield();
    }
}

static void owners_poll_later(struct imap_session *s, const struct imap_notify_spec *spec)
{
    if (spec_reaches(spec, s->cfg->shared_prefix, false)) {
        imap_notify_wake_in(s, OWNERS_POLL_MS);
    }
}

/* --- the command --- */

/* Lists the source's mailboxes where the command has to: for the STATUS indicator, and for \NoAccess. */
static enum err source_start(struct imap_session *s, const struct imap_notify_spec *spec,
                             struct imap_notify_source *source)
{
    struct imap_notify_pass p = {.s = s, .spec = spec, .source = source, .starts = true};
    bool known = source->position.modseq != 0;
    if (!spec->status) {
        p.quiet_modseq = known ? source->position.modseq : UINT64_MAX;
    }
    if (spec->status || imap_is_shared(s, &source->account)) {
        source->position.modseq = 0;
        source->position.mailbox = 0;
    } else if (known) {
        p.quiet_modseq = 0;
    }
    return source_report(&p);
}

static enum err sources_start(struct imap_session *s, const struct imap_notify_spec *spec)
{
    if (spec->others == NULL) {
        return OK;
    }
    /* Each watch comes before its first read, and the own account before the owners, of which it gives notice. */
    TRY(imap_notify_watch(s, &s->account));
    TRY(source_start(s, spec, s->notify->sources));
    TRY(owners_watch(s, spec, true));
    for (struct imap_notify_source *source = s->notify->sources->next; source != NULL; source = source->next) {
        TRY(source_start(s, spec, source));
    }
    return OK;
}

static enum err notify_replace(struct imap_session *s, const struct imap_notify_spec *spec)
{
    bool fetched = s->notify->fetches;
    TRY(sources_start(s, spec));
    TRY(imap_notify_keep(s, spec));
    sources_drop_unwanted(s, spec);
    owners_poll_later(s, spec);
    if (s->view != NULL && !fetched) {
        s->view->first_new = uidset_max(&s->view->uids) + 1;
    }
    return OK;
}

/* After a command that failed: it has added sources, and left others half read. */
static void sources_restore(struct imap_session *s)
{
    struct imap_notify_spec before = {.others = NULL};
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    if (s->notify->text == NULL || imap_notify_recall(s, &arena, &before) == OK) {
        sources_drop_unwanted(s, &before);
    }
    imap_notify_wake_in(s, RETRY_MS);
}

enum err imap_notify_set(struct imap_session *s, const struct imap_notify_spec *spec)
{
    bool first = s->notify == NULL;
    TRY(imap_notify_open(s));
    enum err e = notify_replace(s, spec);
    if (e == OK) {
        return OK;
    }
    if (first) {
        imap_notify_free(s);
    } else if (e == ERR_STALE) {
        imap_notify_overflow(s, "Too many changes of folders");
    } else {
        sources_restore(s);
    }
    return e;
}

/* --- reports --- */

/* An error that may pass is left to the timer. */
static enum err retry_later(struct imap_session *s, enum err e)
{
    if (!is_temporary(e)) {
        return e;
    }
    imap_notify_wake_in(s, RETRY_MS);
    return OK;
}

static enum err sources_report(struct imap_session *s, enum imap_notify_when when)
{
    struct imap_notify_spec spec;
    struct imap_notify *n = s->notify;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    TRY(imap_notify_recall(s, &arena, &spec));
    bool polls = when == IMAP_NOTIFY_ASK || (!n->timer.armed && spec_reaches(&spec, s->cfg->shared_prefix, false));
    for (struct imap_notify_source *source = n->sources; source != NULL; source = source->next) {
        bool shared = source != n->sources;
        if (source_is_behind(s, source) || when == IMAP_NOTIFY_ASK) {
            const struct imap_notify_pass p = {
                .s = s, .spec = &spec, .source = source, .announces = shared && source->position.modseq == 0};
            TRY(retry_later(s, source_report(&p)));
        }
        if (!shared && (n->owners_due || polls)) {
            TRY(retry_later(s, owners_watch(s, &spec, n->owners_due)));
        }
    }
    owners_poll_later(s, &spec);
    return OK;
}

void imap_notify_report(struct imap_session *s, enum imap_notify_when when)
{
    if (s->notify == NULL || s->notify->sources == NULL || s->ended) {
        return;
    }
    enum err e = retry_later(s, sources_report(s, when));
    if (e != OK) {
        imap_notify_overflow(s, e == ERR_STALE ? "Too many changes of folders" : "The changes cannot be read");
    }
}
