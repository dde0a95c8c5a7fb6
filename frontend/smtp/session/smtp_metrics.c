#include "frontend/smtp/session/smtp_session.h"
#include "proto/base/metrics.h"

#define ROLES 3

#define ROLE_METRIC(TYPE, NAME, HELP, ROLE)                                                                            \
    {                                                                                                                  \
        .type = (TYPE), .name = (NAME), .help = (HELP), .labels = "role=\"" ROLE "\""                                  \
    }
#define ROLE_METRICS(TYPE, NAME, HELP)                                                                                 \
    {                                                                                                                  \
        ROLE_METRIC(TYPE, NAME, HELP, "smtp"), ROLE_METRIC(TYPE, NAME, HELP, "submission"),                            \
            ROLE_METRIC(TYPE, NAME, HELP, "lmtp"),                                                                     \
    }
#define ROLE_COUNTERS(NAME, HELP) ROLE_METRICS(METRIC_TYPE_COUNTER, NAME, HELP)

static struct metric counters[SMTP_METRIC_COUNT][ROLES] = {
    [SMTP_METRIC_CONNECTIONS] =
        ROLE_COUNTERS("pillarbox_smtp_connections_total", "Number of SMTP and LMTP connections accepted."),
    [SMTP_METRIC_ACCEPTED] =
        ROLE_COUNTERS("pillarbox_smtp_accepted_total",
                      "Number of messages accepted with reply 250 after the data. LMTP counts one per recipient."),
    [SMTP_METRIC_DEFERRED] =
        ROLE_COUNTERS("pillarbox_smtp_deferred_total", "Number of messages deferred with a 4xx reply after the data."),
    [SMTP_METRIC_REFUSED] =
        ROLE_COUNTERS("pillarbox_smtp_refused_total", "Number of messages refused with a 5xx reply after the data."),
    [SMTP_METRIC_RECIPIENTS_REFUSED] =
        ROLE_COUNTERS("pillarbox_smtp_recipients_refused_total", "Number of RCPT commands refused."),
    [SMTP_METRIC_RECIPIENTS_RELAYED] =
        ROLE_COUNTERS("pillarbox_smtp_recipients_relayed_total",
                      "Number of RCPT commands accepted for a domain whose mail is relayed to another server."),
    [SMTP_METRIC_SENDERS_BLOCKED] =
        ROLE_COUNTERS("pillarbox_smtp_senders_blocked_total",
                      "Number of recipients who had the message's sender on their own block list."),
    [SMTP_METRIC_BYTES] =
        ROLE_COUNTERS("pillarbox_smtp_bytes_total", "Bytes of message content received by SMTP and LMTP."),
    [SMTP_METRIC_AUTH_FAILURES] =
        ROLE_COUNTERS("pillarbox_smtp_auth_failures_total", "Number of failed SMTP AUTH commands."),
};
METRIC_LIST(counters);

static struct metric deliver[ROLES] = ROLE_METRICS(METRIC_TYPE_HISTOGRAM, "pillarbox_smtp_deliver_seconds",
                                                   "Time from the end of a message's data to the SMTP or LMTP reply.");
METRIC_LIST(deliver);

static unsigned role_index(enum smtp_role role)
{
    if (role == SMTP_ROLE_MX) {
        return 0;
    }
    if (role == SMTP_ROLE_SUBMISSION) {
        return 1;
    }
    return 2;
}

void smtp_metrics_register(void)
{
    for (unsigned role = 0; role < ROLES; role++) {
        for (unsigned m = 0; m < SMTP_METRIC_COUNT; m++) {
            metric_register(&counters[m][role]);
        }
        metric_register(&deliver[role]);
    }
}

void smtp_metric_add(enum smtp_role role, enum smtp_metric m, uint64_t n)
{
    metric_add(&counters[m][role_index(role)], (int64_t)n);
}

void smtp_metric_deliver_us(enum smtp_role role, uint64_t us)
{
    metric_observe_us(&deliver[role_index(role)], us);
}
