#include "deploy/admin/webhooks/health_report.h"

#include "deploy/admin/verbs/health/ask.h"
#include "deploy/admin/verbs/health/evaluate.h"
#include "deploy/admin/verbs/webhooks/webhook.h"

#define FINDINGS_MAX 32

/* Only the checks' ids, since providers may not read the findings' words. */
static void findings_name(const struct findings *f, Pb__WebhookHealthReport *io)
{
    bool named[CHECKS] = {false};
    for (size_t i = 0; i < f->n && f->at[i].severity != HEALTH_NOTE && io->n_findings < FINDINGS_MAX; i++) {
        const struct health_check *check = f->at[i].check;
        if (!named[check - health_checks]) {
            named[check - health_checks] = true;
            io->findings[io->n_findings++] = (char *)(uintptr_t)check->id;
        }
    }
}

/* ERR_UNAVAILABLE: this process reaches no node, which says nothing about the cluster. */
static enum err health_see(struct verb *v, Pb__WebhookHealthReport *io)
{
    static const Pb__WebhookStatus statuses[] = {[HEALTH_CRITICAL] = PB__WEBHOOK_STATUS__STATUS_CRITICAL,
                                                 [HEALTH_WARNING] = PB__WEBHOOK_STATUS__STATUS_WARNING,
                                                 [HEALTH_NOTE] = PB__WEBHOOK_STATUS__STATUS_OK};
    struct health_survey survey;
    struct findings *f = arena_zalloc(&v->arena, sizeof(*f));
    TRY_ALLOC(f);
    f->arena = &v->arena;
    TRY(health_ask(v, &survey));
    if (survey.map == NULL) {
        return ERR_UNAVAILABLE;
    }
    TRY(health_evaluate(&survey, f));
    io->status = statuses[findings_worst(f)];
    findings_name(f, io);
    return OK;
}

enum err webhook_health_report(struct verb *v, uint64_t delay_ms)
{
    Pb__OpWebhookReport op = PB__OP_WEBHOOK_REPORT__INIT;
    Pb__WebhookHealthReport seen = PB__WEBHOOK_HEALTH_REPORT__INIT;
    const Pb__ReadWebhooksResult *stored;
    char *findings[FINDINGS_MAX];
    seen.findings = findings;
    seen.delay_ms = (uint32_t)delay_ms;
    TRY(verb_webhooks_read(v, &stored));
    TRY(health_see(v, &seen));
    if (seen.status == stored->health->status && stored->health->differs_ms == 0) {
        return OK;
    }
    op.health = &seen;
    return verb_directory_call(v, rpc_webhook_report(&op));
}
