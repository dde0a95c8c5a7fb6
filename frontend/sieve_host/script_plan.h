/* Turns the actions of a run into outcomes. An outcome is about one body, so there is one for each header that the
 * actions have, and one for each generated message. An action that cannot be done is a problem, and the message is kept
 * in its place. All of it lies in the host's arena. Calls block, and fail as backend_call does. */
#pragma once

#include "frontend/mail/submit_rcpt.h"
#include "frontend/sieve_host/script_decide.h"
#include "frontend/sieve_host/script_host.h"
#include "proto/schema/outcome.pb-c.h"

#define SCRIPT_HEADERS_MAX 4
#define SCRIPT_VERSIONS_MAX (2 * SCRIPT_HEADERS_MAX)

/* What is done with the message under one header. Redirects that need it downgraded get a second version. */
struct script_version {
    struct slice header;
    Pb__Outcome outcome;
    struct submit_rcpts to;     /* of its redirects */
    struct account_ref charged; /* whose limits count them; id 0: nobody's */
    uint32_t author_flags;      /* of script_author_check */
    uint64_t unproven_authors;  /* likewise */
    bool downgraded;
};

/* A copy for a share. It is a pending delivery of its own, to the share's owner. */
struct script_post {
    struct account_ref *owner;
    Pb__OutcomeCopy *copy;
    struct script_version *version;
};

struct script_plan {
    const struct script_mail *mail;
    const struct script_recipient *recipient;
    struct script_host *host;
    const struct sieve_job *job;
    struct arena *lasting; /* of the tickets */
    struct script_version versions[SCRIPT_VERSIONS_MAX];
    uint32_t n_versions;
    struct script_post posts[SCRIPT_PENDING_MAX];
    uint32_t n_posts;
    bool skips_copies;                /* the caller does the STORE actions */
    bool must_keep;                   /* an action was refused */
    struct slice redirect_dup_record; /* its key; empty: redirects leave none */
    bool redirected_before;
    const char *refusal;               /* Why the most recently planned mail may not leave, or NULL if it may. */
    bool files_junk;                   /* a copy goes to the folder for spam */
    const struct sieve_script *failed; /* the first problem; NULL: none */
    struct sieve_problem problem;
    struct send_ticket *tickets; /* of the mails that count against limits on sending */
};

/* The caller has set what stands before `versions`, and skips_copies. Generated messages and rejects are left to it. */
MUST_CHECK enum err script_plan_make(struct script_plan *p, const struct sieve_result *result);
/* The version with this header; a new one if there is none. ERR_LIMIT: there are too many. */
MUST_CHECK enum err script_plan_version(struct script_plan *p, struct slice header, struct script_version **out);
/* The version's message. It is a view that owns nothing (spooled_with_header), of the plan's message or of `scratch`,
 * which the caller has made with spooled_init. */
MUST_CHECK enum err script_plan_content(const struct script_plan *p, const struct script_version *v,
                                        struct spooled_message *scratch, struct spooled_message *out);
/* Adds a copy to an outcome, or for a share a post to the plan. action NULL: it is a copy of a generated message, which
 * a keep puts into INBOX, and no share takes. */
MUST_CHECK enum err script_plan_copy(struct script_plan *p, const struct sieve_action *action,
                                     const struct sieve_copy *copy, Pb__Outcome *io);
/* Directs a copy to the folder of a keep. */
void script_plan_set_kept(const struct script_plan *p, Pb__OutcomeCopy *io);
MUST_CHECK enum err script_plan_dup_records(struct script_plan *p, const struct sieve_dup_record *dup_records,
                                            uint32_t n, Pb__Outcome *io);
/* Makes the outcome depend on the duplicate records that it has so far. */
MUST_CHECK enum err script_plan_unless(struct script_plan *p, Pb__Outcome *io);
/* Only the first problem is told. what: a name or an address that the script has given. */
void script_plan_problem(struct script_plan *p, const struct sieve_action *action, const char *text, const char *what);
bool script_plan_has_copies(const struct script_plan *p);
/* Counts the recipients of an outcome's mails against a limit of the hour; 0: none. ERR_THROTTLED: they would pass it.
 */
MUST_CHECK enum err script_plan_count(struct script_plan *p, const char *name, uint32_t add, uint32_t max,
                                      Pb__Outcome *io);
