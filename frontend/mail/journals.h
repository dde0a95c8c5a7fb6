/* Collects the journal copies of one message (deploy/docs/operating/journaling.md). There is one copy for each target
 * and customer. A copy lists only addresses that its journal covers, or that its user has written to.
 *
 * Everything is allocated in one arena, and adding only appends. So a caller undoes a failed addition by restoring an
 * earlier value of the struct. The journals_add functions block the fiber if the directory's answer names a journal.
 * They fail as backend_call does, and with ERR_LIMIT when the copies would not fit. */
#pragma once

#include "frontend/mail/policy/submit_config.h"
#include "proto/schema/setting.pb-c.h"

#define JOURNAL_SIGNATURES_BYTES_MAX 2048 /* A copy has this much room for the DKIM signatures of its message. */

struct journal_copy {
    const char *owner;  /* The user or the domain that has the journal. */
    const char *domain; /* The domain of `owner`. */
    Pb__Journal setting;
    bool of_sender; /* The journal covers the sender, so it lists every recipient. */
    bool requested; /* The latest request has this copy. */
    bool committed; /* An earlier request has queued this copy. */
};

/* One recipient in one copy. */
struct journal_line {
    const char *address;
    uint32_t copy;   /* An index into `copies`. */
    uint32_t rcpt;   /* The caller's number of the recipient that has led here. */
    bool wants_junk; /* The recipient is listed even if the message is junk for it. */

    /* The caller may set these before it builds a request. */
    bool junk;
    bool refused;   /* The recipient does not get the message. */
    bool elsewhere; /* Another request commits the recipient. It is listed, but does not cause a copy. */
};

struct journals {
    /* The caller sets the members from `cfg` to `signs`. */
    const struct submit_config *cfg;
    struct arena *arena;
    const char *reverse_path;
    uint32_t copies_max;
    bool signs; /* We sign the message, so the copies for other servers carry its signatures. */

    size_t bytes; /* An upper bound for what the copies add to a request. */
    struct journal_copy *copies;
    uint32_t n_copies, cap_copies;
    struct journal_line *lines;
    uint32_t n_lines, cap_lines;
};

struct journal_rcpt {
    const char *address; /* The address as the sender has given it. */
    uint32_t number;
    bool junk;
};

/* Adds the journals of an address that sends the message: those of its domain, and of the user who alone has it. */
MUST_CHECK enum err journals_add_sender(struct journals *j, const Pb__ReadResolveResult *sender);
/* Lists a recipient in the journals of the senders that were added so far. */
MUST_CHECK enum err journals_add_sent_to(struct journals *j, struct journal_rcpt to);
/* Lists a recipient in the senders' journals, and adds the journal of its domain. A large list needs nothing else until
 * it is expanded. */
MUST_CHECK enum err journals_add_address(struct journals *j, struct journal_rcpt to, const Pb__ReadResolveResult *r);
/* Adds the journals of a user whom the address leads to or through. `domain` is the address's, as it is stored. */
MUST_CHECK enum err journals_add_user(struct journals *j, struct journal_rcpt to, const char *domain,
                                      const Pb__ResolvedTarget *user);
/* Calls journals_add_user for all targets and forwarders of the directory's answer. */
MUST_CHECK enum err journals_add_users(struct journals *j, struct journal_rcpt to, const char *domain,
                                       const Pb__ReadResolveResult *r);
/* Adds the journal of one of ReadResolveResult.journal_addresses. */
MUST_CHECK enum err journals_add_passed(struct journals *j, struct journal_rcpt passed);
/* Adds the journals of the address, and of all users and aliases that it leads to or through. */
MUST_CHECK enum err journals_add_rcpt(struct journals *j, struct journal_rcpt to, const Pb__ReadResolveResult *r);

/* Returns true if the copy carries the signatures of its message. */
bool journals_copy_is_signed(const struct journals *j, const struct journal_copy *copy);
/* Returns true if any copy does. The message must then be signed even if all its recipients are local. */
bool journals_need_signatures(const struct journals *j);

/* Returns true if the answer names a journal of the address's domain, or of a user who alone has the address. */
bool journals_cover_sender(const Pb__ReadResolveResult *sender);
