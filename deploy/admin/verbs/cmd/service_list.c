#include "deploy/admin/verbs/health/ask.h"
#include "deploy/admin/verbs/health/service_state.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_cell service_list_rows[] = {
    {"service", CELL_TEXT,
     "Name of the service. This is either a protocol, written as in the configuration keys of its listeners, or "
     "`relay` for the delivery of outgoing mail."},
    {"state", CELL_TEXT, "State of the service: up, down, retired or unknown."},
    {"processes", CELL_NUMBER, "Number of ready processes that provide the service."},
    {NULL},
};

static enum err service_list_run(struct verb *v)
{
    static const char *const states[] = {[SERVICE_STATE_UP] = "up",
                                         [SERVICE_STATE_DOWN] = "down",
                                         [SERVICE_STATE_UNKNOWN] = "unknown",
                                         [SERVICE_STATE_RETIRED] = "retired"};
    struct health_survey s;
    TRY(health_ask(v, &s));
    if (s.map == NULL || s.directory_leaderless) {
        return ERR_UNAVAILABLE;
    }
    for (enum service_id id = 0; id < SERVICES; id++) {
        const struct service_status status = health_service_status(&s, id);
        if (status.state != SERVICE_STATE_UNUSED) {
            VERB_ROW(v, {"service", .text = service_name(id)}, {"state", .text = states[status.state]},
                     {"processes", .number = status.processes});
        }
    }
    return OK;
}

VERB(service_list) = {
    .name = "service list",
    .group = GROUP_RUNNING,
    .help = "list the protocols that the cluster has served, and how many processes serve each now",
    .rows = service_list_rows,
    .forms = FORMS_ALL,
    .run = service_list_run,
    .route = "GET /v1/services",
};
