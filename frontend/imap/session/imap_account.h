/* Which account a command acts on. A shared mailbox stays in its owner's account, and a guest's session calls that
 * account with itself as the actor. Mailbox numbers and MODSEQs are unique only within an account. */
#pragma once

#include "frontend/backend/backend.h"
#include "proto/mail/rights.h"

struct imap_session;
struct imap_view;

/* A mailbox as storage knows it. */
struct imap_location {
    struct account_ref *account; /* the session's own, or one in the arena */
    const char *name;
};

/* client_name: as imap_parse_mailbox gives it. A name outside the other users' namespace costs nothing. ERR_NOTFOUND:
 * the name is in that namespace and no mailbox can have it. Otherwise it fails as backend_call does. */
MUST_CHECK enum err imap_locate(struct imap_session *s, const char *client_name, struct arena *arena,
                                struct imap_location *out);
/* The same for a mailbox that is to be made. */
MUST_CHECK enum err imap_locate_new(struct imap_session *s, const char *client_name, struct arena *arena,
                                    struct imap_location *out);
/* The other way. It may be `name` itself, as it is for the "" of the server's annotations. NULL: the arena is full. */
const char *imap_client_name(const struct imap_session *s, const struct account_ref *account, const char *name,
                             struct arena *arena);
/* Gives a mailbox that name. With a personal prefix INBOX counts as the parent of the others. ERR_LIMIT. */
MUST_CHECK enum err imap_client_info(const struct imap_session *s, const struct account_ref *account,
                                     Pb__MailboxInfo *io, struct arena *arena);
/* The same for an entry that may be only a subscription. One to another user's mailbox has its name already. */
MUST_CHECK enum err imap_client_entry(const struct imap_session *s, const struct account_ref *account,
                                      Pb__MailboxInfo *io, struct arena *arena);

/* The prefix of other users' folders if the session escapes their names (frontend/backend/share_spelling.h), or NULL.
 */
const char *imap_escaped_prefix(const struct imap_session *s);
/* "INBOX/" or "". */
const char *imap_personal_prefix(const struct imap_session *s);
/* The rest of a client's name after that prefix. Subscriptions are stored so. */
const char *imap_without_prefix(const struct imap_session *s, const char *client_name);

/* Reads a mailbox, or a name that is only a parent, into the arena. The session needs one of `rights` on it. If it has
 * none of them: ERR_PERM, or ERR_NOTFOUND if it may not see the mailbox. */
MUST_CHECK enum err imap_mailbox_info(struct imap_session *s, const struct imap_location *at, uint32_t rights,
                                      struct arena *arena, Pb__MailboxInfo **out);
/* The session's rights on a mailbox. Storage tells them only to a guest, who hears of no mailbox without any. */
uint32_t imap_info_rights(const Pb__MailboxInfo *info);

/* The other accounts that may have a share for this session, in the arena. Storage leaves out what it may not see. */
MUST_CHECK enum err imap_owners(struct imap_session *s, struct arena *arena, struct account_ref **out, size_t *out_n);

/* The account of the selected mailbox, valid as long as the view; without one, the session's own. */
struct account_ref *imap_selected_account(struct imap_session *s);
/* The same for any view. */
struct account_ref *imap_view_account(struct imap_session *s, const struct imap_view *v);
/* Whether the session is a guest in the account. */
bool imap_is_shared(const struct imap_session *s, const struct account_ref *account);
bool imap_is_selected(struct imap_session *s, const struct account_ref *account, uint64_t mailbox);
