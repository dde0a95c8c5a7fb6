/* The state of one attempt at a large list, which the files of this folder share. All calls block the fiber, and fail
 * as backend_call does. */
#pragma once

#include "frontend/mail/journals.h"
#include "frontend/mail/screen/screen.h"
#include "frontend/mail/submit.h"
#include "frontend/relay/state/relay_parcel.h"
#include "frontend/sieve_host/script_decide.h"
#include "proto/mail/queue.h"

/* A step's rows travel in one log entry, beside an inline body and its record. */
#define LIST_STEP_BYTES_MAX (64 * 1024)
#define LIST_STEP_ARENA_BYTES (4 * 1024 * 1024)

/* A member that has not been served yet. */
struct list_member {
    uint64_t key; /* Its value in ListStep.members. */
    const Pb__ResolvedTarget *target;
    Pb__Failure *failure;        /* Set if no mail can go to the member. */
    bool journal_only;           /* The member forwards without a copy, and is served only by its journal copies. */
    const char *journal_address; /* With `journal_only`: the member is this one of `journal_addresses`, and no user. */

    /* For a member at another server: */
    struct submit_rcpt rcpt;
    uint64_t account; /* The account in whose queue its mail waits. 0: the shard's own queue. */
    uint32_t shard;
    const char *originator;
};

struct list_expansion {
    struct relay_parcel *parcel;
    const Pb__QueueWork *work;
    struct backend *backend;
    struct arena *arena;
    char *address;      /* The list's address as the sender or a redirect has named it. */
    const char *given;  /* The address that the sender gave, which DSNs show. */
    const char *domain; /* The list's domain, as the directory stores it. */

    struct script_mail mail;
    struct screen screen;
    struct submit_content *content;
    bool is_signed;       /* list_content_sign has completed `content`. */
    struct submit submit; /* Each step begins with a copy of this. */

    const Pb__ReadResolveResult *answer;
    /* A hash of the list's address if that matches a catch-all, and otherwise 0. Members' keys include it, so that a
     * member gets a separate copy for each address of the catch-all. */
    uint64_t account_salt;
    struct list_member *mailboxes, *remotes; /* `mailboxes` also has the members with a failure. */
    size_t n_mailboxes, n_remotes;
    uint32_t next_step;
    struct slice late_digest; /* Empty unless the parcel is inherited from a replaced site. */

    enum err deferred;           /* Why some member was left for the next attempt. OK: none was. */
    const char *status, *reason; /* The attempt's result, if it is more precise than the error. */
};

static inline bool list_is_redirect_target(const struct list_expansion *x)
{
    return (x->work->message->flags & QUEUE_FLAG_REDIRECTED) != 0;
}

/* One log entry in the making. */
struct list_step {
    struct submit submit;
    Pb__OpSend op;
    Pb__ListStep served;
    uint64_t members[LIST_STEP_MEMBERS_MAX];
    struct journals journals;
    size_t bytes; /* This does not include the journal copies. */
};

/* list_members.c: sets the domain, the answer, both arrays of members and next_step. */
MUST_CHECK enum err list_members_read(struct list_expansion *x);

/* list_step.c. ERR_SHUTDOWN: the relay must give the parcel back. */
MUST_CHECK enum err list_step_begin(const struct list_expansion *x, struct arena *arena, struct list_step *out);
/* Signs or seals the message, unless this attempt has done so. */
MUST_CHECK enum err list_content_sign(struct list_expansion *x);
/* Does nothing for a step without members. */
MUST_CHECK enum err list_step_commit(struct list_expansion *x, struct list_step *step);
struct upload_commit_shard list_commit_shard(const struct list_expansion *x);

/* list_mailboxes.c and list_remotes.c commit the steps for their members. */
MUST_CHECK enum err list_mailboxes_serve(struct list_expansion *x);
MUST_CHECK enum err list_remotes_serve(struct list_expansion *x);
