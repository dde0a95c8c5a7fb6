/* Finds messages of one account by their age, Message-ID or sender, and expunges them as an IMAP client would. So
 * sessions are told, and the messages can be undeleted. A message that is found by its Message-ID or sender is marked
 * as removed, also if its user has expunged it before, and then only an administrator can undelete it. */
#pragma once

#include "deploy/admin/verbs/accounts/mailboxes.h"
#include "deploy/admin/verbs/expunge/expunge_messages.h"

struct verb_expunge_filter {
    const char *mailbox; /* NULL: all mailboxes */
    bool by_save_date;   /* The times refer to SAVEDATE instead of INTERNALDATE. */
    bool dry_run;

    /* A message must match `message_id` and `from`, unless they are empty, and be no older than `since_s`. */
    const char *message_id; /* The ID has no angle brackets. */
    const char *from;       /* An address of the From field. */
    int64_t since_s;
    struct expunge_messages *chosen; /* If this is not NULL, only these messages match. */
    struct expunge_messages *found;  /* If this is not NULL, it collects the matching messages. */

    int64_t before_s; /* Without `message_id` and `from`, all messages from before this time match. */
};

static inline bool verb_expunge_names_message(const struct verb_expunge_filter *f)
{
    return f->message_id[0] != '\0' || f->from[0] != '\0';
}

struct verb_expunge_count {
    uint64_t messages;
    uint64_t bytes;
    uint64_t deleted; /* Copies that their users had expunged already. The other two members do not count them. */
};

struct verb_expunge {
    const struct verb_expunge_filter *filter;
    const char *user; /* The address must not be stored in the verb's arena, which is reset. */
    struct shard_id shard;
    struct account_id account;
    uint64_t modseq; /* The account's MODSEQ before the search. It is needed only for a Message-ID or sender. */
    bool shows_subjects;
    bool spares_journal; /* If the user is a journal's target, the journal's copies stay. */
    /* This function is called for each mailbox that had matching messages. It may be NULL. */
    void (*report)(struct verb *v, const Pb__MailboxInfo *mailbox, struct verb_expunge_count removed);

    struct verb_expunge_count total; /* The count is also valid after a failure. */
    uint64_t spared;                 /* The number of journal copies that stay. */
    uint64_t named_mailbox;          /* The id of the filter's mailbox, once it is known. */
    bool damaged;
    bool has_later; /* A copy of a chosen message stays, because the search had not counted it. */
    bool pending;   /* The messages of a folder that was just deleted, or of an unfinished COPY, were not searched. */
};

/* Expunges the matching messages, and resets the arena. ERR_NOTFOUND: the account or the filter's mailbox does not
 * exist. */
MUST_CHECK enum err verb_expunge_account(struct verb *v, struct verb_expunge *x);
/* Returns `state` for the audit log, with the Message-ID, sender and time of the filter in front. Returns NULL if
 * `state` is NULL, or without memory. */
const char *verb_expunge_audit_words(struct verb *v, const struct verb_expunge_filter *f, const char *state);
/* Returns true if storage has not kept what verb_expunge_account has removed. */
bool verb_expunge_was_permanent(struct verb *v, const struct verb_expunge *x);
/* Returns true if storage.undelete_retention is 0 on this machine. Returns false if the node is on another machine. */
bool verb_expunge_will_be_permanent(struct verb *v);
