/* One client's SMTP session and the shape of a command. In the connection's memory; its loop's thread only. */
#pragma once

#include "frontend/auth/sasl.h"
#include "frontend/net/conn.h"
#include "frontend/net/line.h"
#include "frontend/smtp/envelope/smtp_envelope.h"
#include "frontend/smtp/session/smtp_abuse.h"
#include "frontend/smtp/session/smtp_config.h"
#include "frontend/smtp/session/smtp_reply.h"
#include "frontend/smtp/session/smtp_tarpit.h"
#include "frontend/smtp/syntax/smtp_xclient.h"

enum smtp_role { SMTP_ROLE_MX = 1, SMTP_ROLE_SUBMISSION = 2, SMTP_ROLE_LMTP = 4 };
#define SMTP_ROLES_SMTP (SMTP_ROLE_MX | SMTP_ROLE_SUBMISSION)
#define SMTP_ROLES_ALL (SMTP_ROLES_SMTP | SMTP_ROLE_LMTP)

/* Bits, so that a command lists those in which it may run. */
enum smtp_state {
    SMTP_STATE_NONE = 0,   /* before the banner */
    SMTP_STATE_START = 1,  /* no EHLO yet (or none since STARTTLS) */
    SMTP_STATE_READY = 2,  /* no transaction */
    SMTP_STATE_MAIL = 4,   /* a reverse-path */
    SMTP_STATE_RCPT = 8,   /* at least one recipient */
    SMTP_STATE_CHUNKS = 16 /* BDAT has begun */
};
#define SMTP_STATES_ALL (SMTP_STATE_START | SMTP_STATE_READY | SMTP_STATE_MAIL | SMTP_STATE_RCPT | SMTP_STATE_CHUNKS)

enum smtp_args { SMTP_ARGS_NONE, SMTP_ARGS_OPTIONAL, SMTP_ARGS_REQUIRED };

#define SMTP_HELO_BYTES_MAX 255

/* What XCLIENT has said besides the address. It holds until the session ends. */
struct smtp_xclient_values {
    char name[SMTP_XCLIENT_VALUE_BYTES_MAX + 1]; /* the client's host name; "": not known */
    bool helo;                                   /* the session's helo was told, and later greetings leave it */
    enum smtp_xclient_proto proto;
};

struct smtp_data;

struct smtp_session {
    struct conn *conn;
    const struct smtp_server_config *cfg;
    enum smtp_role role;
    enum smtp_state state;
    struct line_reader line;
    uint64_t line_ms; /* since when the client owes the rest of a line; 0: it does not */
    /* Takes the input in place of commands, while a command waits for it: AUTH, DATA, BDAT. The session holds no fiber
     * meanwhile. *out_more: false when it needs more than there is. */
    enum err (*take_input)(struct smtp_session *s, bool *out_more);
    struct sasl sasl;
    struct smtp_data *data; /* the message under way */
    uint64_t discard_bytes; /* left of a chunk that is refused */
    bool extended;          /* EHLO or LHLO: pipelining and parameters are in force */
    bool authenticated;
    char helo[SMTP_HELO_BYTES_MAX + 1];
    struct smtp_xclient_values xclient;
    struct account_ref account; /* when authenticated */
    const char *mechanism;      /* The SASL mechanism of the login. The text is static. */
    uint32_t errors;            /* Replies with 5xx since the last message that was accepted. */
    uint32_t errors_excused;    /* Those of them that slow the client down, but do not end the session. */
    uint32_t auth_failures;
    uint32_t queue_waits; /* pauses of smtp_queue_ready */
    int last_code;
    bool greeted;
    bool unlisted; /* LMTP: a balancer has named no client that lmtp.networks could list */
    struct smtp_abuse abuse;
    struct smtp_tarpit tarpit;
    struct arena arena; /* the transaction's */
    struct smtp_envelope envelope;
};

/* A command: one file in cmd/, found by the build. Dispatch, EHLO, HELP, the pipelining rule and the
 * every-command-in-every-state test are made from it. */
struct smtp_command {
    const char *name; /* upper case */
    unsigned roles;   /* where it exists */
    unsigned states;  /* where it may run */
    enum smtp_args args;
    const char *syntax;  /* of required arguments, for the 501 when they are missing */
    const char *order;   /* for 503, if there are states where it may not run: what is missing */
    bool last;           /* must end a pipelined group (RFC 2920, 3.1) */
    const char *keyword; /* in the reply to EHLO; NULL: none */
    bool (*offered)(const struct smtp_session *s);             /* whether the keyword is shown now; NULL: always */
    const char *(*keyword_more)(const struct smtp_session *s); /* appended to the keyword; may be NULL */
    /* args: without surrounding spaces. An error ends the session. */
    enum err (*run)(struct smtp_session *s, struct slice args);
};

#define SMTP_CMD(n) const struct smtp_command smtp_command_##n

/* NULL-terminated, by file name. */
extern const struct smtp_command *const smtp_command_table[];

static inline bool smtp_session_is(const struct smtp_session *s, unsigned roles)
{
    return ((unsigned)s->role & roles) != 0;
}

/* False for a balancer's health check, and when a balancer or XCLIENT could not name the client. The MX takes no mail
 * from such a session (cmd/mail.c), since nothing about it can be checked. */
static inline bool smtp_session_has_address(const struct smtp_session *s)
{
    return conn_peer_ip(s->conn)[0] != '\0';
}

/* The client is another site's server: it is on the MX, has an address, and is no filter of ours. */
bool smtp_session_from_outside(const struct smtp_session *s);

/* The filters that check the mail of this connection, or NULL if it is not scanned. */
struct filters *smtp_session_filters(const struct smtp_session *s);
/* The spool for the messages of this connection. May be NULL. */
struct spool_place *smtp_session_spool(const struct smtp_session *s);

/* Our name in Authentication-Results. */
const char *smtp_session_authserv_id(const struct smtp_session *s);

void smtp_session_fini(struct smtp_session *s);

int64_t smtp_session_wall_s(const struct smtp_session *s);
uint64_t smtp_session_mono_ms(const struct smtp_session *s);
void smtp_session_id(struct smtp_session *s, char out[SMTP_ID_BYTES]);
const char *smtp_role_name(enum smtp_role r);
/* The policy for bare line ends in commands and in DATA, and that for the content of BDAT. */
enum smtp_bare smtp_session_bare(const struct smtp_session *s);
/* Whether a line from line_next, which is a command or a response to AUTH, ends in a way that this role accepts.
 * Removes further CRs from its end. */
bool smtp_session_accepts_line(const struct smtp_session *s, enum line_result r, struct slice *io_line);
enum smtp_bare smtp_session_bare_in_chunks(const struct smtp_session *s);

/* --- metrics by role (smtp_metrics.c) --- */
enum smtp_metric {
    SMTP_METRIC_CONNECTIONS,
    SMTP_METRIC_ACCEPTED,
    SMTP_METRIC_DEFERRED,
    SMTP_METRIC_REFUSED,
    SMTP_METRIC_RECIPIENTS_REFUSED,
    SMTP_METRIC_RECIPIENTS_RELAYED,
    SMTP_METRIC_SENDERS_BLOCKED,
    SMTP_METRIC_BYTES,
    SMTP_METRIC_AUTH_FAILURES,
    SMTP_METRIC_COUNT
};
/* Exports zeros before the first use. */
void smtp_metrics_register(void);
void smtp_metric_add(enum smtp_role role, enum smtp_metric m, uint64_t n);
void smtp_metric_deliver_us(enum smtp_role role, uint64_t us);
