/* The frontend's part in the limits on mail that leaves (deploy/docs/operating/limits.md). An account's own limits go
 * with each SEND, and its shard counts. The totals of its domain and of the cluster are counted in the directory, and
 * only where such a limit is set. Calls block the fiber. */
#pragma once

#include "frontend/backend/backend.h"
#include "proto/schema/queue.pb-c.h"

/* The key limits.count_local: whose mailboxes count as recipients (local_count.h). */
enum send_count_local { SEND_COUNT_LOCAL_NONE, SEND_COUNT_LOCAL_OTHERS, SEND_COUNT_LOCAL_ALL };

/* Of a user for whom no setting says otherwise: the keys limits.user_*. 0: no limit. */
struct send_limits_config {
    uint32_t messages_hour;
    uint32_t messages_day;
    uint32_t recipients_hour;
    uint32_t recipients_day;
    uint32_t failed_percent;
    uint32_t spam_hour;
    enum send_count_local count_local;
    uint64_t queued_bytes;        /* of every user */
    uint32_t list_recipients_day; /* The default limit of send_limits_take_passed_on. */
};

/* What send_limits_begin leaves for send_limits_end. */
struct send_ticket;

/* Once before a user's message is committed, when it has all its mails: fills `limits` and `hold_account` of those for
 * other servers or with `local_recipients`, in the arena. A message without a recipient that counts gets no ticket.
 * Fails as backend_call does. */
MUST_CHECK enum err send_limits_begin(struct backend *b, const struct send_limits_config *cfg,
                                      const struct account_ref *user, Pb__QueueMail *const *mails, size_t n_mails,
                                      struct arena *arena, struct send_ticket **out);
/* After that SEND, however it ended; `result` is read when `status` is OK. Logs that the account has been held, and
 * gives back to the totals what does not leave. The ticket may be NULL. */
void send_limits_end(struct backend *b, const struct send_ticket *ticket, enum err status,
                     const Pb__OpSendResult *result);

/* Storage does not say what the mails of a script's outcome have caused, so the account is looked at before and after.
 * This puts the ticket, which may be NULL, on a list. Fails as backend_call does. */
MUST_CHECK enum err send_limits_join(struct backend *b, struct send_ticket *ticket, struct send_ticket **io_list);
/* As send_limits_end, after the request that has carried the outcomes out. The list may be NULL. */
void send_limits_end_outcomes(struct backend *b, const struct send_ticket *list, enum err status);

/* Counts a user's message that a filter has classified as spam, which may put the account on hold. A failure is only
 * logged, because it must not change the reply to the message. `refused_hash` is as in OpSpamCount. */
void send_limits_count_spam(struct backend *b, const struct send_limits_config *cfg, const struct account_ref *user,
                            const char *id, uint64_t refused_hash);
/* Returns the reason why the account is on hold, in the arena, or "". Fails as backend_call does. */
MUST_CHECK enum err send_limits_read_hold(struct backend *b, struct account_ref user, struct arena *arena,
                                          const char **out);
/* Sets *out to whether the account is on hold. Fails as backend_call does. */
MUST_CHECK enum err send_limits_is_held(struct backend *b, struct account_ref user, bool *out);

/* For a message that the server sends at a user's or an administrator's request: counts it in the totals, and holds
 * nobody. ERR_THROTTLED: a total is used up. Also fails as backend_call does. */
MUST_CHECK enum err send_limits_take_one(struct backend *b, const struct account_ref *user);

/* Recipients that a domain's list reaches with mail whose sender is not charged for them. */
struct send_passed_on {
    const char *domain;               /* The list's domain, as it is stored. */
    const struct account_ref *sender; /* Nothing is counted while this account is held. Its id may be 0. */
    uint32_t recipients;
};

/* Counts them in a counter of their own, so that senders cannot get the domain's users held. If they exceed its limit,
 * nothing is counted and *out_exceeded is set to the reason, in the arena. Fails as backend_call does. */
MUST_CHECK enum err send_limits_take_passed_on(struct backend *b, const struct send_limits_config *cfg,
                                               struct send_passed_on mail, struct arena *arena,
                                               const char **out_exceeded);

/* For relays, once storage has taken the result that recipients of this work have failed: counts them in the totals. */
void send_limits_count_failed(struct backend *b, const Pb__QueueWork *work, uint32_t recipients);
/* Logs and counts that this message has had its account held (QueueReceipt.held). */
void send_limits_log_held(const Pb__QueueMessage *message, const char *reason);
