/* One client's POP3 session and the shape of a command. In the connection's memory; its loop's thread only. */
#pragma once

#include "frontend/auth/sasl.h"
#include "frontend/net/line.h"
#include "frontend/pop3/pop3.h"
#include "frontend/pop3/pop3_drop.h"
#include "frontend/pop3/pop3_readahead.h"
#include "frontend/pop3/pop3_reply.h"

/* Bits, so that a command lists those in which it may run. RFC 1939, 3. */
enum pop3_state {
    POP3_STATE_NONE = 0,
    POP3_STATE_AUTHORIZATION = 1,
    POP3_STATE_TRANSACTION = 2,
    POP3_STATE_UPDATE = 4
};

enum pop3_args { POP3_ARGS_NONE, POP3_ARGS_OPTIONAL, POP3_ARGS_REQUIRED };

struct pop3_session {
    struct conn *conn;
    const struct pop3_server_config *cfg;
    enum pop3_state state;
    struct line_reader line;
    /* Takes the next line in place of a command: AUTH's response. The session holds no fiber meanwhile. */
    enum err (*take_line)(struct pop3_session *s, struct slice line);
    struct sasl sasl;
    uint32_t errors;
    uint32_t auth_failures;
    struct client client;
    uint64_t active_ms; /* the last command; before the login: the banner */
    char user[256];     /* of USER; "" = none */
    struct account_ref account;
    struct pop3_drop drop;
    struct pop3_readahead ahead;
};

/* A command: one file in cmd/, found by the build. Dispatch, CAPA and the every-command-in-every-state test are made
 * from it. */
struct pop3_command {
    const char *name; /* upper case */
    unsigned states;  /* where it may run */
    enum pop3_args args;
    const char *syntax;                            /* of required arguments, for the reply when they are missing */
    const char *capability;                        /* line of CAPA; NULL: none */
    bool (*offered)(const struct pop3_session *s); /* whether CAPA shows it now; NULL: always */
    const char *(*capability_more)(const struct pop3_session *s); /* appended to that line; may be NULL */
    /* args: everything behind one space. An error ends the session. */
    enum err (*run)(struct pop3_session *s, struct slice args);
};

#define POP3_CMD(n) const struct pop3_command pop3_command_##n

/* NULL-terminated, by file name. */
extern const struct pop3_command *const pop3_command_table[];

const struct pop3_command *pop3_command_find(struct slice name);
#define POP3_AUTH_LINE_BYTES_MAX 2048

/* Runs a complete command line, or hands it to the command that waits for it. */
MUST_CHECK enum err pop3_dispatch(struct pop3_session *s, struct slice line);
/* The line was too long, and is gone. */
MUST_CHECK enum err pop3_dispatch_long(struct pop3_session *s);

/* The only way the state changes. A command that enters a state which may not follow has a fault: it is logged, the
 * client hears -ERR, and the error ends the session. */
MUST_CHECK enum err pop3_session_enter(struct pop3_session *s, enum pop3_state state);
uint64_t pop3_session_mono_ms(const struct pop3_session *s);
/* Password commands may run now (TLS, or allowed without). */
bool pop3_session_auth_allowed(const struct pop3_session *s);

/* Logs in, opens the maildrop, enters TRANSACTION and replies; or replies why not, unless sasl_is_refused
 * afterwards. The password is the caller's to wipe. */
MUST_CHECK enum err pop3_session_login(struct pop3_session *s, struct auth_request request);

/* The message with this number (RFC 1939, 3), if it exists and is not marked. Otherwise *out_found is false, the client
 * has had its -ERR, and the command returns what this function did. */
MUST_CHECK enum err pop3_session_message(struct pop3_session *s, struct slice number, uint32_t *out_index,
                                         bool *out_found);

/* Sends a message as a multi-line response (pop3_body.c), with all of the body or only its first lines. */
MUST_CHECK enum err pop3_body_send(struct pop3_session *s, uint32_t index, uint64_t body_lines);
