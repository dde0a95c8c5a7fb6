/* An SMTP session with another server, apart from its transactions: greeting, EHLO, TLS, AUTH, QUIT. Calls block the
 * fiber. After a call has failed, `status` and `text` say why, and the session is fit only for relay_client_close. */
#pragma once

#include "frontend/net/dial.h"
#include "frontend/relay/client/relay_reply.h"
#include "frontend/route/route.h"

struct spool_place;

struct relay_session_config {
    const char *hostname;      /* ours: a server that greets with it is a mail loop */
    struct router *router;     /* has the TLS context, and counts TLS results */
    struct spool_place *spool; /* for messages that are downgraded to 7 bits */
    uint64_t connect_timeout_ms, timeout_ms;
    /* For a server that the router does not know. If set, these take the place of the hop's address and peer, and of
     * the router. They get `user`, and explain an error in `why`. */
    enum err (*connect)(void *user, struct dial **io_dial, struct buf *why);
    enum err (*start_tls)(void *user, struct dial *dial, struct buf *why);
    void *user;
};

/* How far the present attempt has come. From RELAY_DOT_SENT on, the server may have the message. */
enum relay_stage { RELAY_OPENING, RELAY_SENDING, RELAY_DOT_SENT };

/* Begins with config set, and the rest zeroed. */
struct relay_session {
    const struct relay_session_config *config;
    struct dial *dial;      /* NULL: closed */
    uint64_t reuse, server; /* of its hop */
    struct relay_capabilities capabilities;
    struct relay_reply reply; /* the last one */
    uint32_t transactions;
    enum relay_stage stage;
    bool needs_reset;    /* the server has a transaction that was not ended */
    bool connected;      /* the last relay_client_open came as far as TCP */
    bool greeted;        /* and as far as a greeting that lets us go on */
    bool below_policy;   /* it found a server that works, but lacks the TLS that the domain's policy asks for */
    bool loops;          /* it reached ourselves */
    bool awaits_command; /* the server waits for a command, so QUIT can be sent */
    bool cancelled, interrupted, preempted;
    uint64_t waits_since_ms; /* for the server; 0: it does not */
    bool handshake_failed;   /* so this session is in clear */
    bool insists_on_tls;     /* the last reply refuses such a session */
    /* The strongest request to slow down since the session was opened, or since the caller reset this. */
    enum relay_signal signal;
    char signal_status[sizeof("4.123.123")];
    char signal_text[QUEUE_REPLY_BYTES_MAX + 1];
    /* The last failure. */
    char status[sizeof("4.123.123")];
    char text[QUEUE_REPLY_BYTES_MAX + 1];
    bool remote; /* the text is the server's reply */
};

/* Brings a closed session to the point where MAIL can be sent. Most failures are temporary, whatever the server has
 * answered; with a status of class 5 this server will never take the message. */
MUST_CHECK enum err relay_session_open(struct relay_session *s, const struct route_query *q,
                                       const struct route_hop *hop);
/* A closed session is fine. */
void relay_session_close(struct relay_session *s);
/* Call it when the session gets its next message, before any of the next three calls. */
void relay_session_begin_attempt(struct relay_session *s);
/* From another fiber: ends the present wait, and all later ones. */
void relay_session_cancel(struct relay_session *s);
/* From another fiber: ends the present session as a time-out would. Another one can be opened. */
void relay_session_interrupt(struct relay_session *s);
/* The same, and the present attempt tries no further hop. */
void relay_session_preempt(struct relay_session *s);

/* `what` names the command in the text of a failure. */
MUST_CHECK enum err relay_session_write(struct relay_session *s, struct slice bytes);
MUST_CHECK enum err relay_session_flush(struct relay_session *s, const char *what);
/* Reads a whole reply within the time. 421 is a failure. */
MUST_CHECK enum err relay_session_read(struct relay_session *s, const char *what, uint64_t timeout_ms);
/* Sends the command and reads the reply. argument may be "". */
MUST_CHECK enum err relay_session_command(struct relay_session *s, const char *verb, const char *argument);

/* These record a failure and return an error: with a text of ours, or with the last reply as a temporary failure. */
__attribute__((format(printf, 3, 4))) enum err relay_session_fail(struct relay_session *s, const char *status,
                                                                  const char *format, ...);
enum err relay_session_refused(struct relay_session *s);
