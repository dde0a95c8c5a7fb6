/* Other programs that check a message before it is accepted: milters, then Rspamd. One struct filters serves all
 * threads. */
#pragma once

#include "frontend/dns/dns.h"
#include "frontend/mail/spool/spooled_message.h"
#include "frontend/verify/verdict.h"

struct filters;

struct filter_config {
    const char *key;     /* The configuration key of `servers`, for error messages. */
    const char *servers; /* "": none */
    uint64_t timeout_ms;
    bool fail_open;  /* mail is accepted while the filter does not answer */
    bool marks_only; /* Rspamd's spam gets its header fields, but does not go to Junk */
};

struct filters_config {
    struct filter_config milter; /* "host:port, unix:PATH" */
    struct filter_config rspamd; /* a URL */
    struct dns *dns;             /* for the names of clients; outlives the filters. Submissions need none */
};

/* *out is NULL when there is no filter. ERR_INVAL, ERR_IO with the reason in why. */
MUST_CHECK enum err filters_open(const struct filters_config *cfg, struct filters **out, struct buf *why);
/* After the event loops have ended. NULL is fine. */
void filters_close(struct filters *f);

struct filter_mail {
    const char *hostname; /* ours */
    const char *id;
    const char *ip;
    uint16_t port;
    const char *helo;
    const char *tls;       /* "TLSv1.3 TLS_AES_128_GCM_SHA256"; "" without */
    const char *sender;    /* "": null */
    const char *user;      /* The login of a submission. NULL: the message comes from another server. */
    const char *mechanism; /* With `user`: the SASL mechanism of the login. */
    const char *const *recipients;
    uint32_t n_recipients;
    /* One for each recipient. A milter sets it if it quarantines the message, or refuses or deletes that recipient of a
     * message from another server. */
    bool *quarantined;
    const char *account; /* the name of the one account that gets a copy; NULL: there are none, or several */
    bool leaves;         /* a copy goes on to another server */
    const struct verdicts *verdicts; /* NULL: it is not verified */
    struct spooled_message *content; /* filters may change it */
};

/* From the mildest to the hardest. */
enum filter_action { FILTER_ACCEPT, FILTER_JUNK, FILTER_GREYLIST, FILTER_DEFER, FILTER_DISCARD, FILTER_REJECT };

#define FILTER_TEXT_BYTES 200

struct filter_outcome {
    enum filter_action action;
    bool spam;          /* Some filter has returned FILTER_JUNK, even if another has asked for greylisting. */
    bool for_recipient; /* A submission is refused because of one recipient, and not because of its content. */
    const char *by;     /* "rspamd", "milter"; static */
    /* The reply for DEFER and REJECT. */
    int code;
    char enhanced[12];
    char text[FILTER_TEXT_BYTES]; /* printable ASCII */
    char note[FILTER_TEXT_BYTES]; /* for the log: the score, the name of a virus */
};

/* Blocks the fiber. The hardest action counts, and no filter is asked after one from DEFER on. A filter that fails
 * gives DEFER, unless it fails open and has not answered. A submission is never greylisted. */
void filters_scan(struct filters *f, const struct filter_mail *mail, struct filter_outcome *out);
