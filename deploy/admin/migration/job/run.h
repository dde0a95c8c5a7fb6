/* One run of `mail import`, `mail compare` or `account switch`: its accounts, the threads that share them, and what
 * they count and find. */
#pragma once

#include <pthread.h>

#include "deploy/admin/migration/job/passwords.h"
#include "deploy/admin/verbs/accounts/selection.h"
#include "deploy/admin/readers/mail_reader.h"
#include "deploy/admin/verbs/directory/source.h"
#include "proto/pack/encoder.h"

// clang-format off
#define RUN_JOBS_PARAM \
    {"jobs", PARAM_NUMBER, PARAM_OPTION, "Number of accounts to process at the same time.", .label = "N", \
     .otherwise = "8", .min = 1, .max = 256}
#define RUN_SOURCE_PARAMS \
    {"passwords", PARAM_INPUT, PARAM_OPTION, \
     "File with the users' own passwords on the old server, one ADDRESS:PASSWORD per line.", .label = "FILE"}, \
    {"wait", PARAM_DURATION, PARAM_OPTION, \
     "Maximum total time to wait, for each account, while the old server throttles requests.", \
     .label = "DURATION", .otherwise = "30s"}
#define RUN_SOURCE_USAGE "[--passwords FILE] [--wait DURATION]"
#define RUN_ACCOUNT_CELLS \
    {"accounts", CELL_NUMBER, "Number of accounts that were selected."}, \
    {"failed", CELL_NUMBER, "Number of selected accounts for which the command failed."}
#define RUN_MESSAGE_CELLS \
    {"added", CELL_NUMBER, "Number of messages that were copied from the old server."}, \
    {"updated", CELL_NUMBER, "Number of messages whose flags, UIDL or position in the POP3 order were updated."}, \
    {"removed", CELL_NUMBER, "Number of messages that were removed because the old server no longer has them."}, \
    {"bytes", CELL_BYTES, "Total size of the messages that were copied from the old server."}
#define RUN_FINDING_CELLS \
    {"problems", CELL_LIST, "Problems that caused accounts to fail.", .cells = run_finding_cells, .only = FORM_JSON}, \
    {"notes", CELL_LIST, "Further notes for the operator about the accounts.", .cells = run_finding_cells, \
     .only = FORM_JSON}
// clang-format on
extern const struct verb_cell run_finding_cells[];

/* Threads change them by run_count. */
struct run_counts {
    uint64_t failed; /* accounts */
    uint64_t switched;
    uint64_t added; /* messages */
    uint64_t updated;
    uint64_t removed;
    uint64_t bytes;
};

/* What the time that is left is made of. */
struct run_pace {
    uint64_t done;     /* accounts */
    uint64_t opened;   /* accounts whose messages are in `expected` */
    uint64_t expected; /* messages to copy */
    uint64_t added_before;
};

/* For import/attachment_share.h. Messages that may have an attachment are *large*. */
struct run_share {
    uint64_t bytes;
    uint64_t large_bytes;
    double strides;          /* how many the large messages have filled so far */
    double sampled_bytes;    /* for which the samples stand, */
    double attachment_bytes; /* and the attachments among these */
};

struct run {
    struct verb *verb;
    struct selection selection;
    uint32_t jobs;
    bool dry_run;
    bool force;           /* problems stop no switch, and no late import */
    bool drops_mail;      /* that came while an account was local, and that its source lacks */
    uint64_t bytes_per_s; /* 0: no limit */
    uint64_t wait_ms;
    struct passwords passwords;
    struct run_counts counts;
    bool backlog_lasts; /* atomic: an account has waited for the archive in vain, so no other does */

    struct verb_sources sources;
    struct buf settings; /* the sources that the accounts have, as pointers to Pb__Setting */
    const char *shared_prefix;
    struct verb_progress progress;
    struct run_pace pace;

    pthread_mutex_t lock; /* for the rest */
    struct buf findings;
    struct arena arena;
    uint64_t rate_free_us;
    struct run_share share;
};

/* Selects the accounts and reads their sources. Reports its failure. Close it in either case. */
MUST_CHECK enum err run_open(struct verb *v, selection_filter filter, struct run *out);
void run_close(struct run *r);
/* NULL: it has been removed. */
const Pb__Source *run_source(const struct run *r, const char *name);

/* A thread of the run. Its verb has a client of its own, so that it can call code that was written for frontends. */
struct run_worker {
    struct run *run;
    struct verb *verb;
    struct pack_encoder *encoder;
};
typedef void (*run_step)(struct run_worker *w, size_t i, void *user);
/* Runs the steps 0 to n - 1 on `jobs` threads, and shows the progress of so many accounts. */
MUST_CHECK enum err run_each(struct run *r, const char *what, size_t accounts, size_t n, run_step step, void *user);

/* --- for any thread --- */

static inline void run_count(uint64_t *counter, uint64_t n)
{
    (void)__atomic_add_fetch(counter, n, __ATOMIC_RELAXED);
}
void run_progress_show(struct run *r);
/* Prints it, or keeps it for the JSON. */
void run_finding_add(struct run *r, const char *account, enum reader_finding finding, const char *text);
/* Waits as long as --rate asks for after so many bytes. */
void run_rate_wait(struct run *r, size_t bytes);

/* --- the result, in this order --- */

void run_give_accounts(struct run *r);
void run_give_messages(struct run *r);
/* Ends the result. An error if an account has failed. */
MUST_CHECK enum err run_give_findings(struct run *r);
