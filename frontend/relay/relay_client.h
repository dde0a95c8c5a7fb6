/* An SMTP session with another server, apart from its transactions: greeting, EHLO, TLS, AUTH, QUIT. Calls block the
 * fiber. After a call has failed, `status` and `text` say why, and the session is fit only for relay_client_close. */
#ifndef FRONTEND_RELAY_RELAY_CLIENT_H
#define FRONTEND_RELAY_RELAY_CLIENT_H

#include "frontend/net/dial.h"
#include "frontend/relay/relay.h"
#include "frontend/relay/relay_reply.h"
#include "frontend/relay/relay_throttle.h"
#include "frontend/route/route.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Begins with config set, and the rest zeroed. */
struct relay_client {
    const struct relay_config *config;
    struct dial *dial;      /* NULL: closed */
    uint64_t reuse, server; /* of its hop */
    struct relay_offer offer;
    struct relay_reply reply; /* the last one */
    uint32_t transactions;
    bool connected;    /* the last relay_client_open came as far as TCP */
    bool greeted;      /* and as far as a greeting that lets us go on */
    bool below_policy; /* it found a server that works, but lacks the TLS that the domain's policy asks for */
    bool loops;        /* it reached ourselves */
    bool in_step;      /* the server waits for a command, so QUIT can be said */
    bool cancelled, interrupted;
    uint64_t waits_since_ms; /* for the server; 0: it does not */
    bool handshake_failed;   /* so this session is in clear */
    bool insists_on_tls;     /* the last reply refuses such a session */
    /* The strongest request to slow down since the session was opened, or since the caller reset this. */
    enum relay_signal signal;
    char signal_status[sizeof("4.123.123")];
    /* The last failure. */
    char status[sizeof("4.123.123")];
    char text[QUEUE_REPLY_BYTES_MAX + 1];
    bool remote; /* the text is the server's reply */
};

/* Brings a closed session to where MAIL can be said. Most failures are temporary, whatever the server has answered;
 * with a status of class 5 this server will never take the message. */
MUST_CHECK enum err relay_client_open(struct relay_client *c, const struct route_query *q, const struct route_hop *hop);
/* A closed session is fine. */
void relay_client_close(struct relay_client *c);
/* From another fiber: ends the present wait, and all later ones. */
void relay_client_cancel(struct relay_client *c);
/* From another fiber: ends the present session as a time-out would. Another one can be opened. */
void relay_client_interrupt(struct relay_client *c);

/* `what` names the command in the words of a failure. */
MUST_CHECK enum err relay_client_write(struct relay_client *c, struct slice bytes);
MUST_CHECK enum err relay_client_flush(struct relay_client *c, const char *what);
/* Reads a whole reply within the time. 421 is a failure. */
MUST_CHECK enum err relay_client_read(struct relay_client *c, const char *what, uint64_t timeout_ms);
/* Says the verb and reads the reply. argument may be "". */
MUST_CHECK enum err relay_client_command(struct relay_client *c, const char *verb, const char *argument);

/* These note a failure, and return an error: in our own words, or the last reply as a temporary one. */
__attribute__((format(printf, 3, 4))) enum err relay_client_fail(struct relay_client *c, const char *status,
                                                                 const char *format, ...);
enum err relay_client_refused(struct relay_client *c);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_RELAY_RELAY_CLIENT_H */
