/* Frontends and relays that run, but refuse clients or get no mail out (proto/base/outage.h). */
#include <stdlib.h>
#include <string.h>

#include "deploy/admin/verbs/health/advice.h"
#include "deploy/admin/verbs/health/evaluate.h"
#include "proto/base/outage.h"

#define LASTING_S 10      /* a shorter outage is only a warning */
#define DNS_LASTING_S 180 /* a shorter one is a note, as after a trial on a machine without a network */

static const struct {
    enum health_check_id check;
    const char *what;
    const char *action; /* NULL: the check's */
} outages[OUTAGE_CAUSES] = {
    [OUTAGE_CONNECTIONS] = {CHECK_CONNECTIONS_REFUSED, "is at its limit of connections",
                            "Raise frontend.connections_max (for an API server, api.connections_max), or add a "
                            "frontend. If the cause is a flood, lower frontend.connections_per_ip_max."},
    [OUTAGE_FILES] =
        {CHECK_CONNECTIONS_REFUSED,
         "has reached its limit of open files or of memory, and cannot accept more connections",
         "Raise the open-files or memory limit of the process, or add a frontend. See net.accept in its log."},
    [OUTAGE_LMTP_NETWORKS] = {CHECK_LMTP_DEFERRED, "defers LMTP mail from other hosts, because lmtp.networks is empty",
                              NULL},
    [OUTAGE_FILTER] = {CHECK_FILTER_DOWN, "defers mail, because Rspamd or a milter returns no verdict", NULL},
    [OUTAGE_RESOLVER] = {CHECK_RESOLVER_DOWN, "defers mail, since its resolver does not answer", NULL},
    [OUTAGE_SMARTHOST] = {CHECK_SMARTHOST_DOWN, "cannot reach a smarthost, or is refused by it", NULL},
    [OUTAGE_SOURCE] = {CHECK_SOURCE_DOWN,
                       "cannot reach the source (the old server) of remote accounts, or is refused by it", NULL},
    [OUTAGE_DELIVERY] = {CHECK_NO_SERVER_REACHED, "cannot reach the mail server of any other domain", NULL},
    [OUTAGE_SPOOL] = {CHECK_SPOOL_FAILING, "cannot write to smtp.spool_dir", NULL},
    [OUTAGE_FILTER_SKIPPED] = {CHECK_MAIL_UNCHECKED, "accepts mail without the verdict of Rspamd or of a milter",
                               "Start the filter. The log event filter.failed shows which filter failed, and why."},
    [OUTAGE_DNS] = {CHECK_MAIL_UNCHECKED, "cannot look up other domains, since its resolver does not answer",
                    "Repair the resolver, or configure another one in dns.servers. See dns.validation in the log."},
    [OUTAGE_SPOOL_SIZE] = {CHECK_OVERLOADED, "defers large messages, since its spool is full",
                           "Raise smtp.spool_size, or add a frontend."},
    [OUTAGE_MEMORY] = {CHECK_OVERLOADED, "defers mail, since its memory for arriving messages is used up", NULL},
    [OUTAGE_THREADS] = {CHECK_OVERLOADED, "has too many passwords to check, or too many messages to sign", NULL},
    [OUTAGE_BUFFERS] = {CHECK_OVERLOADED, "disconnects slow clients or defers uploads, since its buffers are used up",
                        "Raise frontend.buffer_budget, or add a frontend."},
    [OUTAGE_IMAP_MEMORY] = {CHECK_OVERLOADED, "lacks the memory to sort, thread or decompress for an IMAP client",
                            "Raise imap.memory_budget, or add a frontend."},
    [OUTAGE_SIEVE] = {CHECK_OVERLOADED, "has too many Sieve scripts to run, or too many large scripts being uploaded",
                      NULL},
};

static void outage_add(const struct health_process *p, size_t cause, uint64_t seconds, struct findings *f)
{
    struct finding *x = finding_add(f, outages[cause].check, "%s %s. The failures have lasted %s.", p->title,
                                    outages[cause].what, findings_duration(f, seconds));
    if (outages[cause].action != NULL) {
        x->action = outages[cause].action;
    }
    if (p->report->role == PB__PROCESS__ROLE__RELAY && (cause == OUTAGE_SPOOL || cause == OUTAGE_SPOOL_SIZE)) {
        x->affected = "Large messages from MX frontends are sent without this cluster's signature, and other large "
                      "messages may be delayed.";
    }
    if (x->command == NULL) {
        x->command = advice_log_command(f, p->report->pod, p->name);
    }
    if (cause == OUTAGE_DNS && seconds <= DNS_LASTING_S) {
        x->severity = HEALTH_NOTE;
    } else if (seconds <= LASTING_S) {
        x->severity = HEALTH_WARNING;
    }
}

static void outage_evaluate(const struct health_process *p, const Pb__Figure *figure, struct findings *f)
{
    for (size_t cause = 0; cause < OUTAGE_CAUSES; cause++) {
        if (strcmp(figure->label, outage_name((enum outage_cause)cause)) == 0) {
            outage_add(p, cause, health_figure_value(figure), f);
        }
    }
}

/* A node that answers nobody is `node_down`. */
static void unreached_evaluate(const struct health_survey *s, const struct health_process *p, const Pb__Figure *figure,
                               struct findings *f)
{
    const uint64_t id = strtoull(figure->label, NULL, 10);
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        if (n->id == id && (n->answer != NULL || n->older)) {
            struct finding *x = finding_add(f, CHECK_LEADER_UNREACHED, "%s cannot reach %s, which leads %s.", p->title,
                                            n->title, findings_count(f, health_figure_value(figure), "shard"));
            x->command = advice_log_command(f, p->report->pod, p->name);
        }
    }
}

void evaluate_refusals(const struct health_survey *s, struct findings *f)
{
    for (const struct health_process *p = s->processes; p < s->processes + s->n_processes; p++) {
        if (p->up && health_rises(p->report, FIGURE_TOKEN_SUSPENDED, EVALUATE_HOUR_S) > 0) {
            (void)finding_add(f, CHECK_TOKEN_SUSPENDED,
                              "%s has refused a token within the last hour, because the token is suspended or its "
                              "creator may not sign in from the client's network.",
                              p->title);
        }
        for (size_t i = 0; p->up && i < p->report->n_figures; i++) {
            const Pb__Figure *figure = p->report->figures[i];
            if (figure->id == FIGURE_OUTAGE_S) {
                outage_evaluate(p, figure, f);
            } else if (figure->id == FIGURE_UNREACHED_SHARDS) {
                unreached_evaluate(s, p, figure, f);
            }
        }
    }
}
