#include "frontend/imap/session/imap_account.h"

#include "frontend/backend/share_name.h"
#include "frontend/backend/shares.h"
#include "frontend/imap/session/imap_session.h"
#include "proto/base/scope.h"

static enum err note_located(struct imap_session *s, enum err e, const struct imap_location *at)
{
    s->as_guest = s->as_guest || e == ERR_NOTFOUND || (e == OK && imap_is_shared(s, at->account));
    return e;
}

const char *imap_escaped_prefix(const struct imap_session *s)
{
    return imap_enabled(s, IMAP_ENABLED_DOTS) ? s->cfg->shared_prefix : NULL;
}

const char *imap_personal_prefix(const struct imap_session *s)
{
    return namespace_prefix((struct folder_namespace){.inbox_prefix = s->account.names.inbox_prefix});
}

const char *imap_without_prefix(const struct imap_session *s, const char *client_name)
{
    return client_name + namespace_prefix_bytes(s->account.names, slice_str(client_name));
}

/* A name with the personal prefix is the user's own, whatever follows it. */
static bool locate_prefixed(struct imap_session *s, const char *client_name, struct imap_location *out)
{
    const char *name = imap_without_prefix(s, client_name);
    if (name == client_name) {
        return false;
    }
    *out = (struct imap_location){&s->account, name};
    return true;
}

enum err imap_locate(struct imap_session *s, const char *client_name, struct arena *arena, struct imap_location *out)
{
    if (locate_prefixed(s, client_name, out)) {
        return OK;
    }
    enum err e = share_name_locate(s->cfg->backend, &s->account, s->cfg->shared_prefix, client_name, arena,
                                   &out->account, &out->name);
    return note_located(s, e, out);
}

enum err imap_locate_new(struct imap_session *s, const char *client_name, struct arena *arena,
                         struct imap_location *out)
{
    if (locate_prefixed(s, client_name, out)) {
        return OK;
    }
    enum err e = share_name_locate_new(s->cfg->backend, &s->account, s->cfg->shared_prefix, client_name, arena,
                                       &out->account, &out->name);
    return note_located(s, e, out);
}

const char *imap_client_name(const struct imap_session *s, const struct account_ref *account, const char *name,
                             struct arena *arena)
{
    if (imap_is_shared(s, account)) {
        return arena_printf(arena, "%s/%s/%s", s->cfg->shared_prefix, account->name, name);
    }
    const char *prefix = namespace_prefix_for(s->account.names, slice_str(name));
    if (prefix[0] == '\0' || name[0] == '\0') {
        return name;
    }
    return arena_printf(arena, "%s%s", prefix, name);
}

enum err imap_client_info(const struct imap_session *s, const struct account_ref *account, Pb__MailboxInfo *io,
                          struct arena *arena)
{
    const char *name = imap_client_name(s, account, io->name, arena);
    if (name == NULL) {
        return ERR_LIMIT;
    }
    io->name = (char *)(uintptr_t)name;
    io->has_children = io->has_children || (s->account.names.inbox_prefix && strcmp(name, "INBOX") == 0);
    return OK;
}

enum err imap_client_entry(const struct imap_session *s, const struct account_ref *account, Pb__MailboxInfo *io,
                           struct arena *arena)
{
    const char *others = s->cfg->shared_prefix;
    struct share_name parts;
    if (io->nonexistent && !imap_is_shared(s, account) &&
        (strcmp(io->name, others) == 0 || share_name_split(others, io->name, &parts))) {
        return OK;
    }
    return imap_client_info(s, account, io, arena);
}

enum err imap_mailbox_info(struct imap_session *s, const struct imap_location *at, uint32_t rights, struct arena *arena,
                           Pb__MailboxInfo **out)
{
    Pb__ReadMailboxes req = PB__READ_MAILBOXES__INIT;
    const Pb__ReadMailboxesResult *r = NULL;
    SCOPED_REPLY(reply);
    req.account = at->account->id.v;
    req.name = (char *)(uintptr_t)at->name;
    TRY(backend_account_call(s->cfg->backend, at->account, rpc_mailboxes(&req, &r), slice_make(NULL, 0), arena,
                             &reply));
    if (r->n_mailboxes == 0) {
        return ERR_NOTFOUND;
    }
    if (imap_is_shared(s, at->account) && (r->mailboxes[0]->rights & rights) == 0) {
        return (r->mailboxes[0]->rights & RIGHTS_VISIBLE) != 0 ? ERR_PERM : ERR_NOTFOUND;
    }
    *out = r->mailboxes[0];
    return OK;
}

uint32_t imap_info_rights(const Pb__MailboxInfo *info)
{
    if (info->rights == 0) {
        return RIGHTS_ALL;
    }
    return info->rights;
}

enum err imap_owners(struct imap_session *s, struct arena *arena, struct account_ref **out, size_t *out_n)
{
    return shares_owners(s->cfg->backend, &s->account, true, arena, out, out_n);
}

struct account_ref *imap_view_account(struct imap_session *s, const struct imap_view *v)
{
    if (v != NULL && v->owner != NULL) {
        return v->owner;
    }
    return &s->account;
}

struct account_ref *imap_selected_account(struct imap_session *s)
{
    return imap_view_account(s, s->view);
}

bool imap_is_shared(const struct imap_session *s, const struct account_ref *account)
{
    return account->id.v != s->account.id.v;
}

bool imap_is_selected(struct imap_session *s, const struct account_ref *account, uint64_t mailbox)
{
    return s->view != NULL && s->view->mailbox.v == mailbox && imap_selected_account(s)->id.v == account->id.v;
}
