#include "frontend/imap/notify/imap_notify_page.h"

#include "frontend/backend/folders.h"
#include "frontend/imap/mailboxes/imap_list_shared.h"
#include "frontend/imap/mailboxes/imap_status.h"
#include "frontend/net/fiber.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/rights.h"

extern const struct imap_status_item imap_status_highestmodseq;
extern const struct imap_status_item imap_status_messages;
extern const struct imap_status_item imap_status_uidnext;
extern const struct imap_status_item imap_status_uidvalidity;
extern const struct imap_status_item imap_status_unseen;

static bool is_own(const struct imap_notify_pass *p)
{
    return !imap_is_shared(p->s, &p->source->account);
}

static bool lists(uint32_t rights)
{
    return (rights & RIGHT_LOOKUP) != 0;
}

/* Every event needs both rights (RFC 5465, 5). */
static bool watches(uint32_t rights)
{
    return (rights & RIGHTS_VISIBLE) == RIGHTS_VISIBLE;
}

/* --- responses --- */

static void out_attribute(struct imap_out *o, bool *io_first, const char *name)
{
    if (name[0] != '\0') {
        imap_out_str(o, *io_first ? "" : " ");
        imap_out_str(o, name);
        *io_first = false;
    }
}

/* old_name: NULL unless it was renamed. */
static void out_list(struct imap_out *o, const Pb__MailboxInfo *m, bool own, const char *old_name)
{
    bool first = true;
    imap_out_str(o, "* LIST (");
    if (m->nonexistent) {
        out_attribute(o, &first, "\\NonExistent");
    } else if (m->noselect) {
        out_attribute(o, &first, "\\Noselect");
    } else if (!watches(m->rights)) {
        out_attribute(o, &first, "\\NoAccess");
    }
    if (m->has_children) {
        out_attribute(o, &first, "\\HasChildren");
    } else if (own && !m->nonexistent) { /* of a shared folder it is not always known */
        out_attribute(o, &first, "\\HasNoChildren");
    }
    out_attribute(o, &first, m->subscribed ? "\\Subscribed" : "");
    out_attribute(o, &first, folders_use_name(m->special_use));
    imap_out_listed(o, m->name);
    if (old_name != NULL) {
        imap_out_str(o, " (\"OLDNAME\" (");
        imap_out_mailbox(o, old_name);
        imap_out_str(o, "))");
    }
    imap_out_str(o, "\r\n");
}

/* RFC 5464, 4.4.2 */
static void out_metadata(struct imap_out *o, const Pb__FolderEvent *e)
{
    imap_out_str(o, "* METADATA ");
    imap_out_mailbox(o, e->folder->name);
    for (size_t i = 0; i < e->n_entries; i++) {
        imap_out_char(o, ' ');
        imap_out_astring(o, slice_str(e->entries[i]));
    }
    imap_out_str(o, "\r\n");
}

static void out_status(const struct imap_notify_pass *p, const Pb__MailboxInfo *m, unsigned happened, unsigned events)
{
    struct imap_status_items list = {.limits = &p->s->cfg->limits};
    if (happened == IMAP_NOTIFY_NEW) {
        list.items[list.n++] = &imap_status_messages;
        list.items[list.n++] = &imap_status_uidnext;
    }
    list.items[list.n++] = &imap_status_uidvalidity;
    list.items[list.n++] = &imap_status_unseen;
    if (imap_enabled(p->s, IMAP_ENABLED_CONDSTORE) || (p->starts && (events & IMAP_NOTIFY_FLAGS) != 0)) {
        list.items[list.n++] = &imap_status_highestmodseq;
    }
    imap_out_status(&p->s->out, &list, m);
}

/* --- what the client wants --- */

static bool is_hidden(const struct imap_notify_pass *p, const Pb__MailboxInfo *m)
{
    return !is_own(p) && imap_list_shared_hides(&p->s->out, m->name);
}

static unsigned events_of(const struct imap_notify_pass *p, const Pb__MailboxInfo *m)
{
    return is_hidden(p, m) ? 0 : imap_notify_events(p->spec, m->name, is_own(p), m->subscribed);
}

/* The folders below a renamed one get no events, so this one counts for them. Which of them are subscribed is not
 * known here. */
static unsigned events_of_tree(const struct imap_notify_pass *p, const Pb__MailboxInfo *m)
{
    return events_of(p, m) | imap_notify_events_below(p->spec, m->name, m->has_children);
}

/* RFC 5465, 5.4: a name without a mailbox that the client may list does not exist. */
static void tell_name(const struct imap_notify_pass *p, Pb__MailboxInfo *m, const char *old_name, unsigned events)
{
    m->nonexistent = m->nonexistent || m->noselect || !lists(m->rights);
    if ((events & IMAP_NOTIFY_NAME) != 0 && !is_hidden(p, m)) {
        out_list(&p->s->out, m, is_own(p), old_name);
    }
}

static void tell_rename(const struct imap_notify_pass *p, const Pb__FolderEvent *e)
{
    Pb__MailboxInfo old = *e->folder;
    old.name = e->old_name;
    old.subscribed = e->old_subscribed;
    tell_name(p, e->folder, e->old_name, events_of_tree(p, e->folder) | events_of_tree(p, &old));
}

/* To gain or lose the right l is a creation or a deletion. A client that only loses or regains its events hears of it
 * whichever it has asked for (RFC 5465, 5.9). */
static void tell_rights(const struct imap_notify_pass *p, const Pb__FolderEvent *e)
{
    unsigned events = events_of(p, e->folder);
    if (events != 0 && watches(e->old_rights) != watches(e->folder->rights) && lists(e->old_rights)) {
        events |= IMAP_NOTIFY_NAME;
    }
    tell_name(p, e->folder, NULL, events);
}

static void tell_metadata(const struct imap_notify_pass *p, const Pb__FolderEvent *e)
{
    bool server = e->folder->name[0] == '\0';
    unsigned wanted =
        server ? p->spec->events & IMAP_NOTIFY_SERVER_METADATA : events_of(p, e->folder) & IMAP_NOTIFY_METADATA;
    if (wanted != 0) {
        out_metadata(&p->s->out, e);
    }
}

/* A name that is being unsubscribed still counts as subscribed. */
static void tell_subscription(const struct imap_notify_pass *p, const Pb__FolderEvent *e, bool own)
{
    if ((imap_notify_events(p->spec, e->folder->name, own, true) & IMAP_NOTIFY_SUBSCRIPTION) != 0) {
        out_list(&p->s->out, e->folder, own, NULL);
    }
}

static void tell_event(const struct imap_notify_pass *p, const Pb__FolderEvent *e, bool own)
{
    if (e->kind == PB__FOLDER_EVENT__KIND__NAME) {
        tell_name(p, e->folder, NULL, events_of(p, e->folder));
    } else if (e->kind == PB__FOLDER_EVENT__KIND__RENAME) {
        tell_rename(p, e);
    } else if (e->kind == PB__FOLDER_EVENT__KIND__RIGHTS) {
        tell_rights(p, e);
    } else if (e->kind == PB__FOLDER_EVENT__KIND__METADATA) {
        tell_metadata(p, e);
    } else if (e->kind == PB__FOLDER_EVENT__KIND__SUBSCRIPTION) {
        tell_subscription(p, e, own);
    }
}

/* Of a new folder that has never had a message only the UIDVALIDITY is news, which belongs to FlagChange (RFC 5465,
 * 5.1), and only to a client that has had no LIST for it. There is none for the INBOX that a RENAME leaves. */
static unsigned event_of_change(const struct imap_notify_pass *p, const Pb__MailboxChange *c, unsigned events)
{
    const char *last = strrchr(c->info->name, '/');
    bool inbox = strcmp(last == NULL ? c->info->name : last + 1, "INBOX") == 0;
    if (c->placed && c->info->uidnext == 1 && !p->starts && !inbox) {
        return (events & IMAP_NOTIFY_NAME) != 0 ? 0 : IMAP_NOTIFY_FLAGS;
    }
    return c->placed || c->messages ? IMAP_NOTIFY_NEW : IMAP_NOTIFY_FLAGS;
}

static void tell_mailbox(const struct imap_notify_pass *p, const Pb__MailboxChange *c)
{
    const Pb__MailboxInfo *m = c->info;
    unsigned events = events_of(p, m);
    bool refused = p->starts && events != 0 && !watches(m->rights);
    if (refused || (p->announces && (events & IMAP_NOTIFY_NAME) != 0)) {
        out_list(&p->s->out, m, is_own(p), NULL);
    }
    if (imap_is_selected(p->s, &p->source->account, m->mailbox)) {
        p->source->skipped_modseq = u64_max(p->source->skipped_modseq, m->highestmodseq);
        return;
    }
    unsigned happened = event_of_change(p, c, events);
    if ((events & happened) != 0 && watches(m->rights) && m->highestmodseq > p->quiet_modseq) {
        out_status(p, m, happened, events);
    }
}

/* --- folders as the client knows them --- */

static enum err own_event_prefix(const struct imap_session *s, Pb__FolderEvent *e, struct arena *arena)
{
    if (e->kind == PB__FOLDER_EVENT__KIND__SUBSCRIPTION) {
        return imap_client_entry(s, &s->account, e->folder, arena);
    }
    e->old_name = (char *)(uintptr_t)imap_client_name(s, &s->account, e->old_name, arena);
    TRY_ALLOC(e->old_name);
    return imap_client_info(s, &s->account, e->folder, arena);
}

static enum err page_of_own(const struct imap_session *s, Pb__ReadFolderChangesResult *r, struct arena *arena)
{
    for (size_t i = 0; i < r->n_events; i++) {
        TRY(own_event_prefix(s, r->events[i], arena));
    }
    for (size_t i = 0; i < r->n_mailboxes; i++) {
        TRY(imap_client_info(s, &s->account, r->mailboxes[i]->info, arena));
    }
    return OK;
}

struct shared_names {
    char **names;
    protobuf_c_boolean **subscribed; /* where each answer goes */
    size_t n;
};

static enum err name_add(const struct imap_notify_pass *p, struct shared_names *list, char **io_name,
                         protobuf_c_boolean *subscribed, struct arena *arena)
{
    *io_name = (char *)(uintptr_t)imap_client_name(p->s, &p->source->account, *io_name, arena);
    TRY_ALLOC(*io_name);
    list->names[list->n] = *io_name;
    list->subscribed[list->n++] = subscribed;
    return OK;
}

/* The subscriptions to shared folders lie in the guest's account. */
static enum err subscriptions_read(struct imap_session *s, const struct shared_names *list, struct arena *arena)
{
    Pb__ReadSubscribed req = PB__READ_SUBSCRIBED__INIT;
    const Pb__ReadSubscribedResult *r = NULL;
    SCOPED_REPLY(reply);
    req.account = s->account.id.v;
    req.names = list->names;
    req.n_names = list->n;
    TRY(imap_call(s, &s->account, rpc_subscribed(&req, &r), arena, &reply));
    if (r->subscribed.len != list->n) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (size_t i = 0; i < list->n; i++) {
        *list->subscribed[i] = r->subscribed.data[i] != 0;
    }
    return OK;
}

static enum err page_of_share(const struct imap_notify_pass *p, Pb__ReadFolderChangesResult *r, struct arena *arena)
{
    size_t most = 2 * r->n_events + r->n_mailboxes;
    if (most == 0) {
        return OK;
    }
    struct shared_names list = {.names = arena_calloc(arena, most, sizeof(*list.names)),
                                .subscribed = arena_calloc(arena, most, sizeof(*list.subscribed))};
    if (list.names == NULL || list.subscribed == NULL) {
        return ERR_NOMEM;
    }
    for (Pb__FolderEvent **e = r->events; e < r->events + r->n_events; e++) {
        TRY(name_add(p, &list, &(*e)->folder->name, &(*e)->folder->subscribed, arena));
        if ((*e)->kind == PB__FOLDER_EVENT__KIND__RENAME) {
            TRY(name_add(p, &list, &(*e)->old_name, &(*e)->old_subscribed, arena));
        }
    }
    for (Pb__MailboxChange **c = r->mailboxes; c < r->mailboxes + r->n_mailboxes; c++) {
        TRY(name_add(p, &list, &(*c)->info->name, &(*c)->info->subscribed, arena));
    }
    p->source->visible = true;
    return subscriptions_read(p->s, &list, arena);
}

/* A subscribed name that the own account lacks may be a shared folder's: then its owner has the attributes. If that
 * cannot be read, the name stays as one that does not exist. */
static enum err subscription_locate(struct imap_session *s, Pb__MailboxInfo *io, bool *out_own)
{
    struct imap_location at;
    Pb__MailboxInfo *shared;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    *out_own = false;
    TRY(imap_locate(s, io->name, &arena, &at));
    *out_own = !imap_is_shared(s, at.account);
    if (*out_own) {
        return OK;
    }
    TRY(imap_mailbox_info(s, &at, RIGHT_LOOKUP, &arena, &shared));
    io->nonexistent = false;
    io->noselect = shared->noselect;
    return OK;
}

static bool page_is_whole(const Pb__ReadFolderChangesResult *r)
{
    bool whole = true;
    for (size_t i = 0; i < r->n_events; i++) {
        whole = whole && r->events[i]->folder != NULL;
    }
    for (size_t i = 0; i < r->n_mailboxes; i++) {
        whole = whole && r->mailboxes[i]->info != NULL;
    }
    return whole;
}

enum err imap_notify_page(const struct imap_notify_pass *p, Pb__ReadFolderChangesResult *r, struct arena *arena)
{
    if (!page_is_whole(r)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (is_own(p)) {
        TRY(page_of_own(p->s, r, arena));
    } else {
        TRY(page_of_share(p, r, arena));
    }
    for (size_t i = 0; i < r->n_events; i++) {
        const Pb__FolderEvent *e = r->events[i];
        bool own = true;
        if (e->kind == PB__FOLDER_EVENT__KIND__SUBSCRIPTION && e->folder->nonexistent) {
            (void)!subscription_locate(p->s, e->folder, &own);
        }
        if (e->kind == PB__FOLDER_EVENT__KIND__OWNERS || !own) {
            p->s->notify->owners_due = true;
        }
        tell_event(p, e, own);
        fiber_yield();
    }
    for (size_t i = 0; i < r->n_mailboxes; i++) {
        tell_mailbox(p, r->mailboxes[i]);
        fiber_yield();
    }
    return OK;
}

char *imap_notify_root(const struct imap_session *s, const char *owner, struct arena *arena)
{
    return arena_printf(arena, "%s/%s", s->cfg->shared_prefix, owner);
}

enum err imap_notify_owner_changed(const struct imap_notify_pass *p, const char *address, struct arena *arena)
{
    Pb__FolderEvent e = PB__FOLDER_EVENT__INIT;
    Pb__MailboxInfo root = PB__MAILBOX_INFO__INIT;
    if (!p->source->visible) {
        return OK;
    }
    e.folder = &root;
    e.old_name = imap_notify_root(p->s, p->source->account.name, arena);
    root.name = address == NULL ? e.old_name : imap_notify_root(p->s, address, arena);
    if (e.old_name == NULL || root.name == NULL) {
        return ERR_NOMEM;
    }
    root.has_children = true;
    if (address != NULL) {
        tell_rename(p, &e);
        return OK;
    }
    unsigned events = events_of_tree(p, &root);
    root.has_children = false;
    tell_name(p, &root, NULL, events == 0 ? 0 : IMAP_NOTIFY_NAME);
    return OK;
}
