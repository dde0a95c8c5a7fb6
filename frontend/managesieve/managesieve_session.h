/* One client's ManageSieve session and the shape of a command. In the connection's memory; its loop's thread only.
 * An error that a function here returns ends the session, unless its comment names the error. */
#pragma once

#include "frontend/auth/sasl.h"
#include "frontend/managesieve/managesieve.h"
#include "frontend/managesieve/managesieve_frame.h"
#include "frontend/managesieve/managesieve_parse.h"
#include "frontend/managesieve/managesieve_reply.h"
#include "frontend/sieve_host/script_store.h"

/* Bits, so that a command lists those in which it may run. */
enum managesieve_state { MANAGESIEVE_ANONYMOUS = 1, MANAGESIEVE_LOGGED_IN = 2 };
#define MANAGESIEVE_ALWAYS (MANAGESIEVE_ANONYMOUS | MANAGESIEVE_LOGGED_IN)

/* For a reply of storage with a script, or with the names of all scripts. */
#define MANAGESIEVE_ARENA_BYTES (4 * SIEVE_SCRIPT_BYTES_MAX)

struct managesieve_session {
    struct conn *conn;
    const struct managesieve_config *cfg;
    enum managesieve_state state;
    struct managesieve_frame frame;
    struct sasl sasl; /* while it runs, lines are its responses */
    struct client client;
    struct account_ref account;
    uint32_t errors; /* in a row */
    uint32_t auth_failures;
    uint64_t deadline_ms; /* of the login, or after it of the command that has begun; 0: none */
    uint64_t charged_bytes;
};

/* What may stand behind a command's name. */
enum managesieve_arg {
    MANAGESIEVE_ARG_NONE,
    MANAGESIEVE_ARG_STRING,
    MANAGESIEVE_ARG_OPTIONAL, /* a string or nothing */
    MANAGESIEVE_ARG_NAME,     /* of a script */
    MANAGESIEVE_ARG_NAME_OR_EMPTY,
    MANAGESIEVE_ARG_NUMBER
};

#define MANAGESIEVE_ARGS_MAX (MANAGESIEVE_WORDS_MAX - 1)

struct managesieve_value {
    bool given;
    struct slice text;
    char name[SIEVE_NAME_BYTES_MAX + 1];
    uint64_t number;
};

/* A command: one file in cmd/, found by the build. */
struct managesieve_command {
    const char *name; /* upper case */
    unsigned states;  /* where it may run */
    enum managesieve_arg args[MANAGESIEVE_ARGS_MAX];
    const char *syntax; /* for the reply to wrong arguments */
    enum err (*run)(struct managesieve_session *s, const struct managesieve_value *args);
};

#define MANAGESIEVE_CMD(n) const struct managesieve_command managesieve_command_##n

/* NULL-terminated, by file name. */
extern const struct managesieve_command *const managesieve_command_table[];

/* Runs the command that the frame holds, or hands it to the SASL exchange (managesieve_dispatch.c). */
MUST_CHECK enum err managesieve_dispatch(struct managesieve_session *s);

/* --- managesieve_login.c: the only changes of the state --- */

/* At the greeting, and for UNAUTHENTICATE: as if nobody had logged in yet. */
void managesieve_login_forget(struct managesieve_session *s);
/* Takes a SASL response in base64, and answers with the next challenge or with the login's result. */
MUST_CHECK enum err managesieve_login_respond(struct managesieve_session *s, struct slice base64);
MUST_CHECK enum err managesieve_login_challenge(struct managesieve_session *s);

/* The capabilities as they are now, and OK with this text (managesieve_capability.c). */
MUST_CHECK enum err managesieve_capability_send(struct managesieve_session *s, const char *text);

/* --- managesieve_script.c --- */

/* Compiles a script. If it is not valid, the client has had its NO, and the command returns what this function did. */
MUST_CHECK enum err managesieve_script_compile(struct managesieve_session *s, struct slice text,
                                               struct buf *out_program, bool *out_valid);
/* Answers a command that has tried to change this script, and logs the change. result: what the store has said. */
MUST_CHECK enum err managesieve_script_changed(struct managesieve_session *s, const char *command, const char *name,
                                               enum err result);
/* From now on the session holds so many bytes of scripts; 0 gives all back. False: the process has no room for them. */
bool managesieve_script_reserve(struct managesieve_session *s, uint64_t bytes);
