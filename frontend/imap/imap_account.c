#include "frontend/imap/imap_account.h"

#include "frontend/imap/imap_session.h"

enum err imap_locate(struct imap_session *s, const char *client_name, struct arena *arena, struct imap_location *out)
{
    (void)arena;
    *out = (struct imap_location){.account = &s->account, .name = client_name};
    return OK;
}

const char *imap_client_name(const struct imap_session *s, const struct account_ref *account, const char *name,
                             struct arena *arena)
{
    if (!imap_is_shared(s, account)) {
        return name;
    }
    return arena_printf(arena, "%s/%s/%s", s->cfg->shared_prefix, account->name, name);
}

enum err imap_owners(struct imap_session *s, struct arena *arena, struct account_ref **out, size_t *out_n)
{
    (void)s;
    (void)arena;
    *out = NULL;
    *out_n = 0;
    return OK;
}

struct account_ref *imap_selected_account(struct imap_session *s)
{
    if (s->view != NULL && s->view->owner != NULL) {
        return s->view->owner;
    }
    return &s->account;
}

bool imap_is_shared(const struct imap_session *s, const struct account_ref *account)
{
    return account->id.v != s->account.id.v;
}

bool imap_is_selected(struct imap_session *s, const struct account_ref *account, uint64_t mailbox)
{
    return s->view != NULL && s->view->mailbox.v == mailbox && imap_selected_account(s)->id.v == account->id.v;
}
