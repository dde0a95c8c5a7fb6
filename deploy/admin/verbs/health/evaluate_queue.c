/* Mail that waits: in the queue, between shards, and of held accounts. */
#include <inttypes.h>

#include "deploy/admin/verbs/calls/map_facts.h"
#include "deploy/admin/verbs/health/advice.h"
#include "deploy/admin/verbs/health/evaluate.h"
#include "deploy/admin/verbs/health/older_frontends.h"
#include "proto/cluster/level.h"

#define QUEUE_MESSAGES_MAX 1000
#define HANDOFF_S_MAX 300
#define HELD_NAMES_MAX 3

static void held_evaluate(const struct health_survey *s, struct findings *f)
{
    const char *names = "";
    uint64_t held = 0;
    uint64_t named = 0;
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        for (size_t i = 0; i < n->said->n_held && named < HELD_NAMES_MAX; i++) {
            names = findings_text(f, "%s%s%s", names, named++ > 0 ? ", " : "", n->said->held[i]);
        }
        held += n->said->held_accounts;
    }
    if (held > named) {
        names = findings_text(f, "%s and %" PRIu64 " more", names, held - named);
    }
    if (held > 0) {
        finding_add(f, CHECK_ACCOUNT_HELD, "The outgoing mail of %s is held, by a sending limit or by an operator.",
                    findings_count(f, held, "account"))
            ->affected = findings_text(f, "No mail from %s is sent to other servers.", names);
    }
}

/* Mail stays held after relay.hold is cleared, so the finding depends on the queue and not on the key. */
static void held_mail_evaluate(const struct health_survey *s, struct findings *f)
{
    const uint64_t parcels = health_sum(s, FIGURE_QUEUE_HELD);
    if (parcels == 0) {
        return;
    }
    const char *cause =
        "It was held by an earlier relay.hold setting, by an operator, by a failover or as likely spam.";
    for (const struct health_process *p = s->processes; p < s->processes + s->n_processes; p++) {
        if (p->up && p->report->relay_hold) {
            cause = findings_text(f, "The key relay.hold is set on %s.", p->title);
            break;
        }
    }
    finding_add(f, CHECK_MAIL_HELD, "Outgoing mail is held in the queue: %s. %s",
                findings_count(f, parcels, "queue item"), cause);
}

static void journals_evaluate(const struct health_survey *s, struct findings *f)
{
    const char *older = health_older_process(s, HEALTH_JOURNAL_ROLES, LEVEL_JOURNAL);
    const Pb__ReadHealthResult *latest = NULL;
    bool used = false;
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        used = used || n->said->has_journals;
        if (n->said->late_journal_ms > 0 && (latest == NULL || n->said->late_journal_ms > latest->late_journal_ms)) {
            latest = n->said;
        }
    }
    if (latest != NULL) {
        finding_add(f, CHECK_JOURNAL_LATE, "A journal copy of %s has been waiting for %s.", latest->late_journal,
                    findings_duration(f, latest->late_journal_ms / 1000));
    }
    if (used && older != NULL) {
        finding_add(f, CHECK_JOURNAL_INCOMPLETE, "Journals are set, but %s runs an older release that ignores them.",
                    older);
    }
}

static void queue_node_evaluate(const struct health_node *n, struct findings *f)
{
    const Pb__Process *self = n->answer->self;
    const uint64_t messages = health_value(self, FIGURE_QUEUE_MESSAGES);
    const uint64_t handoff_s = health_value(self, FIGURE_HANDOFF_AGE_S);
    if (health_value(self, FIGURE_QUEUE_RELAYS) == 0 && messages > 0 && health_value(self, FIGURE_QUEUE_UNSERVED) > 0) {
        finding_add(f, CHECK_QUEUE_WITHOUT_RELAY, "No relay is sending the queued mail of %s.", n->title)->affected =
            findings_text(f, "The recipients of %s. Nothing is lost while the mail waits.",
                          findings_count(f, messages, "message"));
    }
    if (handoff_s > HANDOFF_S_MAX) {
        finding_add(f, CHECK_HANDOFFS_STUCK, "Mail that %s has accepted has not reached its recipient's shard for %s.",
                    n->title, findings_duration(f, handoff_s));
    }
    if (health_rises(self, FIGURE_HANDOFFS_REFUSED, EVALUATE_HOUR_S) > 0) {
        finding_add(f, CHECK_MAIL_GIVEN_UP,
                    "%s has given up delivering mail that it had accepted, within the last hour.", n->title);
    }
}

void evaluate_queue(const struct health_survey *s, struct findings *f)
{
    const uint64_t messages = health_sum(s, FIGURE_QUEUE_MESSAGES);
    const uint64_t stopped = health_sum(s, FIGURE_QUEUE_STOPPED);
    const uint64_t undeliverable = health_sum(s, FIGURE_QUEUE_UNDELIVERABLE);
    const uint64_t webhooks = health_max(s, FIGURE_WEBHOOKS_FAILING);
    if (verb_failover(s->map) == PB__FAILOVER_STATE__FAILOVER_DRILL) {
        return;
    }
    if (messages > QUEUE_MESSAGES_MAX) {
        finding_add(f, CHECK_QUEUE_LONG, "%" PRIu64 " messages wait in the queue.", messages);
    }
    if (stopped > 0) {
        finding_add(f, CHECK_QUEUE_STOPPED, "The queue of %s is stopped.", findings_count(f, stopped, "shard"))
            ->affected = findings_text(f, "The outgoing mail of %s is waiting: %s so far.", advice_share(s, f, stopped),
                                       findings_count(f, messages, "message"));
    }
    if (undeliverable > 0) {
        finding_add(f, CHECK_MAIL_UNDELIVERABLE, "Mail has failed and is held, because there is nobody to notify: %s.",
                    findings_count(f, undeliverable, "queue item"));
    }
    if (webhooks > 0) {
        finding_add(f, CHECK_WEBHOOK_FAILING,
                    "Events of %s have been waiting for an hour, or have failed permanently within the last day.",
                    findings_count(f, webhooks, "webhook"));
    }
    for (const struct health_node *n = s->nodes; n < s->nodes + s->n_nodes; n++) {
        if (n->answer != NULL) {
            queue_node_evaluate(n, f);
        }
    }
    held_evaluate(s, f);
    held_mail_evaluate(s, f);
    journals_evaluate(s, f);
}
