#include "deploy/admin/verbs/context/page.h"
#include "deploy/admin/verbs/sending/queue.h"
#include "deploy/admin/verbs/verb.h"
#include "storage/queue/queue_filter.h"

/* Lines are given as they come, so the widths are fixed. */
#define LINE "%-16s  %-19s  %-7s  %-28s  %-28s  %s"

static const struct verb_param queue_list_params[] = {
    VERB_QUEUE_FILTER_PARAMS,
    VERB_PAGE_PARAMS,
    {NULL},
};

static void parcel_say(struct verb *v, const Pb__QueueItem *item, size_t n_before)
{
    char time[32];
    char reply[VERB_QUEUE_REPLY_BYTES];
    const char *id = verb_safe(&v->arena, item->message->id);
    const char *from = verb_safe(&v->arena, verb_queue_sender(queue_filter_sender(item->message)));
    const char *why = verb_safe(&v->arena, verb_queue_why(item, reply));
    if (n_before == 0) {
        verb_say(v, LINE, "ID", "ACCEPTED", "STATE", "FROM", "TO", "WHY");
    }
    for (size_t i = 0; i < item->parcel->n_rcpts; i++) {
        verb_say(v, LINE, id, verb_queue_time(item->accepted_ms, time), verb_queue_state_name(item->state), from,
                 verb_safe(&v->arena, item->parcel->rcpts[i]->address), why);
    }
}

static enum err queue_list_run(struct verb *v)
{
    const verb_item_say say = verb_form(v) == FORM_LINES ? parcel_say : NULL;
    size_t n;
    if (verb_page_limit(v) != SIZE_MAX || verb_given(v, "after")) {
        return verb_queue_items_page(v, say);
    }
    return verb_queue_items(v, say, &n);
}

VERB(queue_list) = {
    .name = "queue list",
    .group = GROUP_SENDING,
    .help =
        "list queued mail, and why it has not been delivered yet; outgoing mail is in the state `ready`, `waiting`, "
        "`sending`, `held` or `notice`, and mail for local mailboxes is in the state `handoff`, `scheduled` or `quota`",
    .params = queue_list_params,
    .rows = verb_queue_item_cells,
    .forms = FORM_TABLE | FORM_JSON,
    .run = queue_list_run,
    .route = "GET /v1/queue",
    .role = ROLE_DOMAIN,
    .traits = VERB_PARTIAL,
};
