/* Services that the cluster has served before, and that no process serves now. */
#include "deploy/admin/verbs/calls/map_facts.h"
#include "deploy/admin/verbs/health/evaluate.h"
#include "deploy/admin/verbs/health/service_state.h"

struct service_list {
    const char *prose;     /* "smtp, imap" */
    const char *arguments; /* "smtp imap" */
    bool incoming;
    bool outgoing;
    bool clients;
};

static const char *joined(struct findings *f, const char *list, const char *separator, const char *item)
{
    if (list == NULL) {
        return item;
    }
    return findings_text(f, "%s%s%s", list, separator, item);
}

/* The texts are NULL if no service is in this state. */
static struct service_list services_in(const struct health_survey *s, enum service_state state, struct findings *f)
{
    struct service_list list = {.prose = NULL};
    for (enum service_id id = 0; id < SERVICES; id++) {
        const struct service_status status = health_service_status(s, id);
        if (status.state != state) {
            continue;
        }
        list.arguments = joined(f, list.arguments, " ", service_name(id));
        list.prose = joined(f, list.prose, ", ", service_name(id));
        if (status.loopback_only) {
            list.prose = joined(f, list.prose, " ", "(except on loopback)");
        }
        if (id == SERVICE_SMTP || id == SERVICE_LMTP) {
            list.incoming = true;
        } else if (id == SERVICE_RELAY) {
            list.outgoing = true;
        } else {
            list.clients = true;
        }
    }
    return list;
}

static const char *outage_effects(const struct service_list *down, struct findings *f)
{
    const char *text = NULL;
    if (down->incoming) {
        text = "Other mail servers cannot deliver mail to these ports. They retry for some days.";
    }
    if (down->clients) {
        text = joined(f, text, " ", "Mail programs cannot connect to these ports.");
    }
    if (down->outgoing) {
        text = joined(f, text, " ", "No outgoing mail leaves the queue.");
    }
    return text;
}

void evaluate_services(const struct health_survey *s, struct findings *f)
{
    /* A closed cluster serves nobody, and a drill need not run everything that the first site does. */
    if (verb_is_restoring(s->map) || verb_failover(s->map) == PB__FAILOVER_STATE__FAILOVER_DRILL) {
        return;
    }
    const struct service_list down = services_in(s, SERVICE_STATE_DOWN, f);
    const struct service_list unknown = services_in(s, SERVICE_STATE_UNKNOWN, f);
    if (down.prose != NULL) {
        struct finding *x =
            finding_add(f, CHECK_SERVICE_DOWN, "No process serves %s, which this cluster served before.", down.prose);
        x->affected = outage_effects(&down, f);
        x->action = findings_text(f,
                                  "Start the missing frontend, MX frontend or relay. If it runs, check its listeners "
                                  "and its connection to storage. "
                                  "If the change is intended, run `pillarbox ctl service retire %s`.",
                                  down.arguments);
    }
    if (unknown.prose != NULL) {
        struct finding *x =
            finding_add(f, CHECK_UNKNOWN, "It is not known whether any process serves %s.", unknown.prose);
        x->area = "frontends";
        x->action = "If the storage nodes have just started, ask again in 15 seconds. Otherwise complete the upgrade, "
                    "because older frontends do not report what they serve.";
        x->command = health_checks[CHECK_SERVICE_DOWN].command;
    }
}
