#include "frontend/sieve_host/script_log.h"

#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"

#define ACTIONS_BYTES_MAX 1024

enum action_kind {
    ACTION_KIND_KEEP,
    ACTION_KIND_FILEINTO,
    ACTION_KIND_REDIRECT,
    ACTION_KIND_VACATION,
    ACTION_KIND_NOTIFY,
    ACTION_KIND_REJECT,
    ACTION_KIND_DISCARD,
    ACTION_KIND_COUNT
};

#define ACTION_KIND(NAME)                                                                                              \
    {                                                                                                                  \
        NAME,                                                                                                          \
        {                                                                                                              \
            .type = METRIC_TYPE_COUNTER, .name = "pillarbox_sieve_actions_total",                                      \
            .help = "Number of actions requested by Sieve scripts, by action.", .labels = "action=\"" NAME "\""        \
        }                                                                                                              \
    }

static struct {
    const char *name;
    struct metric metric;
} counted_actions[ACTION_KIND_COUNT] = {ACTION_KIND("keep"),     ACTION_KIND("fileinto"), ACTION_KIND("redirect"),
                                        ACTION_KIND("vacation"), ACTION_KIND("notify"),   ACTION_KIND("reject"),
                                        ACTION_KIND("discard")};
METRIC_LIST_COLUMN(counted_actions, metric);

METRIC_COUNTER(metric_runs, "pillarbox_sieve_runs_total",
               "Number of messages on which a user's Sieve scripts were run.");
METRIC_COUNTER(
    metric_problems, "pillarbox_sieve_problems_total",
    "Number of Sieve runs in which a script failed, so that the message was delivered as by an implicit keep.");
METRIC_COUNTER(metric_unsent, "pillarbox_sieve_unsent_total",
               "Number of replies and notifications requested by Sieve scripts that were not sent.");
METRIC_COUNTER(metric_waits, "pillarbox_sieve_waits_total", "Number of Sieve runs delayed by the concurrency limit.");

void script_metrics_register(void)
{
    metric_register(&metric_waits);
    metric_register(&metric_runs);
    metric_register(&metric_problems);
    metric_register(&metric_unsent);
    for (size_t i = 0; i < ACTION_KIND_COUNT; i++) {
        metric_register(&counted_actions[i].metric);
    }
}

/* A line that is too long is cut. */
static void count_action(struct buf *line, enum action_kind counted, const char *object)
{
    metric_inc(&counted_actions[counted].metric);
    if (line->len > 0) {
        (void)!buf_append_str(line, ", ");
    }
    (void)!buf_append_str(line, counted_actions[counted].name);
    if (object != NULL) {
        (void)!buf_printf(line, " %.200s", object);
    }
}

static void note_action(const struct script_plan *p, const struct sieve_action *a, struct buf *line)
{
    if (a->kind == SIEVE_ACTION_STORE) {
        count_action(line, a->copy.mailbox == NULL ? ACTION_KIND_KEEP : ACTION_KIND_FILEINTO, a->copy.mailbox);
    } else if (a->kind == SIEVE_ACTION_REDIRECT) {
        count_action(line, ACTION_KIND_REDIRECT, a->to.address);
    } else if (a->kind == SIEVE_ACTION_REJECT) {
        count_action(line, ACTION_KIND_REJECT, NULL);
    } else if (a->generated.n_to > 0 && !p->files_junk && a->generated.kind != SIEVE_GENERATED_VACATION) {
        count_action(line, ACTION_KIND_NOTIFY, a->generated.to[0]);
    } else if (a->generated.n_to > 0 && !p->files_junk) {
        count_action(line, ACTION_KIND_VACATION, a->generated.to[0]);
    }
}

static void log_script_problem(const struct script_plan *p)
{
    static const char *const locations[] = {
        [SIEVE_PERSONAL] = "personal", [SIEVE_GLOBAL] = "global", [SIEVE_VACATION] = "vacation"};
    metric_inc(&metric_problems);
    log_warn("sieve.problem", "a Sieve script failed, so the message is kept (delivered as by an implicit keep)",
             LOG_STR("id", p->mail->id), LOG_STR("account", p->host->account->name),
             LOG_STR("location", locations[p->failed->location]), LOG_STR("script", p->failed->name),
             LOG_U64("line", p->problem.line), LOG_STR("problem", p->problem.text));
}

static void log_actions(const struct script_plan *p, const struct buf *line)
{
    metric_inc(&metric_runs);
    log_info("sieve.run", "Sieve scripts were run on a message", LOG_STR("id", p->mail->id),
             LOG_STR("account", p->host->account->name), LOG_SLICE("actions", buf_slice(line)));
}

void script_log_answer(const struct script_plan *p, const struct sieve_generated *reply)
{
    SCOPED_BUF(line, ACTIONS_BYTES_MAX);
    count_action(&line, ACTION_KIND_VACATION, reply->to[0]);
    log_actions(p, &line);
}

void script_log_run(const struct script_plan *p, const struct sieve_result *result)
{
    SCOPED_BUF(line, ACTIONS_BYTES_MAX);
    bool discards = true;
    for (uint32_t i = 0; i < result->n_actions; i++) {
        note_action(p, &result->actions[i], &line);
        discards = discards && result->actions[i].kind == SIEVE_ACTION_GENERATED;
    }
    if (discards) {
        count_action(&line, ACTION_KIND_DISCARD, NULL);
    }
    log_actions(p, &line);
    if (p->failed != NULL) {
        log_script_problem(p);
    }
}

void script_log_unsent(const struct script_plan *p, const char *to, enum err why)
{
    const char *reason = err_text(why);
    if (why == ERR_NOTFOUND) {
        reason = "no mail can be sent to this address";
    } else if (why == ERR_THROTTLED) {
        reason = "sieve.replies_hour is reached";
    } else if (why == ERR_PERM) {
        reason = "relay.accept is off";
    } else if (why == ERR_LIMIT) {
        reason = "the message has too many recipients";
    }
    script_log_refused(p, to, reason);
}

void script_log_refused(const struct script_plan *p, const char *to, const char *reason)
{
    metric_inc(&metric_unsent);
    log_info("sieve.unsent", "a reply or notification requested by a Sieve script was not sent",
             LOG_STR("id", p->mail->id), LOG_STR("account", p->host->account->name), LOG_STR("to", to),
             LOG_STR("why", reason));
}

void script_log_waiting(void)
{
    metric_inc(&metric_waits);
}
