/* Finds messages of one account by their age, Message-ID or sender, and expunges them as an IMAP client would. So
 * sessions are told, and the messages can be undeleted. */
#pragma once

#include "deploy/admin/verbs/accounts/mailboxes.h"

struct verb_expunge_filter {
    const char *mailbox; /* NULL: all mailboxes */
    bool by_save_date;   /* The times refer to SAVEDATE instead of INTERNALDATE. */
    bool dry_run;

    /* A message must match each of these two that is not empty, and be no older than `since_s`. */
    const char *message_id; /* Without its angle brackets. */
    const char *from;       /* An address of the From field. */
    int64_t since_s;

    int64_t before_s; /* If both are empty, all messages from before this time match. */
};

static inline bool verb_expunge_names_message(const struct verb_expunge_filter *f)
{
    return f->message_id[0] != '\0' || f->from[0] != '\0';
}

struct verb_expunge_count {
    uint64_t messages;
    uint64_t bytes;
};

struct verb_expunge {
    const struct verb_expunge_filter *filter;
    const char *user; /* It must not lie in the verb's arena. */
    struct shard_id shard;
    struct account_id account;
    /* Is called for each mailbox that had matching messages. May be NULL. */
    void (*report)(struct verb *v, const Pb__MailboxInfo *mailbox, struct verb_expunge_count removed);

    struct verb_expunge_count total; /* It is also valid after a failure. */
    bool damaged;
};

/* Resets the arena. ERR_NOTFOUND: the account or the filter's mailbox does not exist. */
MUST_CHECK enum err verb_expunge_account(struct verb *v, struct verb_expunge *x);
/* Returns true if storage has not kept what verb_expunge_account has removed. */
bool verb_expunge_was_permanent(struct verb *v, const struct verb_expunge *x);
/* Returns true if the configuration on this machine lets storage keep no removed mail. The caller of a remote node gets
 * false. */
bool verb_expunge_will_be_permanent(struct verb *v);
