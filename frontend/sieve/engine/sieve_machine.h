/* Shared by the files of the evaluator. */
#pragma once

#include "frontend/sieve/engine/sieve_dialect.h"
#include "frontend/sieve/engine/sieve_variables.h"

#define SIEVE_KNOWN_COMMANDS 16

/* The extensions that an IMAP event forbids (RFC 6785, 3.11). */
#define SIEVE_EXTENSIONS_THAT_ANSWER                                                                                   \
    (SIEVE_EXTENSION_BIT(SIEVE_EXT_REJECT) | SIEVE_EXTENSION_BIT(SIEVE_EXT_EREJECT) |                                  \
     SIEVE_EXTENSION_BIT(SIEVE_EXT_VACATION) | SIEVE_EXTENSION_BIT(SIEVE_EXT_VACATION_SECONDS))

/* A script that is running. */
struct sieve_frame {
    const struct sieve_frame *includer;
    const struct sieve_script *script;
    uint64_t extensions;
    struct sieve_scope variables;
};

/* A script that the present one of the chain has included. */
struct sieve_included {
    struct sieve_included *next;
    struct sieve_script script;
};

/* Anything but GO_ON ends blocks until it reaches the one that it is meant for. */
enum sieve_flow { SIEVE_GO_ON, SIEVE_LEAVE, SIEVE_RETURN, SIEVE_STOP };

/* What the scripts have decided so far. Its arrays lie in the run's arena. */
struct sieve_decision {
    struct sieve_action *actions;
    uint32_t n_actions;
    uint32_t actions_room; /* always more than n_actions, so that the implicit keep needs no memory */
    struct sieve_dup_record *dup_records;
    uint32_t n_dup_records;
    uint32_t dup_records_room;
    bool keeps;             /* the implicit keep holds */
    const char *kept_flags; /* its flags, after the last script that has ended */
};

struct sieve_compare {
    struct sieve_matcher *matcher;
    bool as_read;
    bool counting;
    uint32_t n_values; /* that were shown to it */
    /* For the trace: the start of the value that has matched, or else of the first one. */
    bool has_shown;
    int shown_bytes;
    char shown[SIEVE_SHOWN_BYTES_MAX];
};

struct sieve_command_state;

struct sieve_machine {
    struct sieve_eval eval; /* the first member, for sieve_machine_of */
    const struct sieve_job *job;
    const struct sieve_dialect *dialect;
    /* The job's host and message behind functions that record their errors. */
    struct sieve_host host;
    struct sieve_message message;
    enum err host_error;
    bool asked_too_much; /* the host has said so */

    struct sieve_frame *frame;
    unsigned depth; /* of running blocks and scripts */
    enum sieve_flow flow;
    const struct sieve_call *leaving;
    const struct sieve_command *known[SIEVE_KNOWN_COMMANDS]; /* a cache, by a hash of the name */
    struct buf expanded;
    struct sieve_command_state *states;

    /* Of the present script of the chain. */
    struct sieve_scope globals;
    struct sieve_included *included;
    const struct sieve_command *effects[SIEVE_REFUSES + 1]; /* the last command that has had each effect */
    bool answered_before;                                   /* an earlier script has run `vacation` */

    struct buf flags; /* the internal variable of imap4flags */
    bool flags_said;
    struct sieve_decision decision;
    const struct sieve_script *failed;
    struct sieve_problem problem;
};

static inline struct sieve_machine *sieve_machine_of(const struct sieve_call *call)
{
    return (struct sieve_machine *)call->eval;
}

/* sieve_eval.c: runs a script of the chain, or the one that `include` names. After an error `failed` is set. */
MUST_CHECK enum err sieve_eval_script(struct sieve_machine *machine, const struct sieve_script *script,
                                      const struct sieve_call *include);
/* Makes an error the problem of the running script, unless there is one already. */
void sieve_eval_locate_error(struct sieve_machine *machine, uint32_t line, uint32_t column, enum err err);

/* sieve_call.c */
void sieve_states_fini(struct sieve_machine *machine);
/* Notes that one of the owner's scripts begins, so that its actions and header fields count as the owner's. */
MUST_CHECK enum err sieve_owners_script_enter(struct sieve_eval *eval);
/* Brings eval->header up to date. */
MUST_CHECK enum err sieve_header_settle(struct sieve_eval *eval);

/* sieve_host.c: fills `host` and `message` from the job. */
void sieve_host_wrap(struct sieve_machine *machine);

/* sieve_trace.c */
void sieve_trace_command(const struct sieve_call *call);
void sieve_trace_test(const struct sieve_call *call, bool result);

/* sieve_actions.c */
MUST_CHECK enum err sieve_decision_init(struct sieve_decision *decision, struct arena *arena);
/* Gives the decision arrays of its own, so that an earlier copy of it stays as it is. */
MUST_CHECK enum err sieve_decision_fork(struct sieve_decision *decision, struct arena *arena);
/* Fails if the call's effect does not go with an earlier one. */
MUST_CHECK enum err sieve_effect_record(struct sieve_call *call);
void sieve_implicit_keep_cancel(struct sieve_call *call);
/* Adds a STORE. A copy without flags gets those of the internal variable. */
MUST_CHECK enum err sieve_copy_store(struct sieve_call *call, struct sieve_copy copy);
/* Adds a REJECT with the call's first argument as its reason. */
MUST_CHECK enum err sieve_refusal_add(struct sieve_call *call, struct sieve_action action);
