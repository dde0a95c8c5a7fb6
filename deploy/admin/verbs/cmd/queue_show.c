#include <inttypes.h>

#include "deploy/admin/verbs/sending/queue.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/mail/queue.h"
#include "storage/queue/queue_filter.h"

#define NAME "%-12s  "

static void text_say(struct verb *v, const char *name, const char *text)
{
    if (text[0] != '\0') {
        verb_say(v, NAME "%s", name, verb_safe(&v->arena, text));
    }
}

static void time_say(struct verb *v, const char *name, uint64_t ms)
{
    char time[32];
    text_say(v, name, verb_queue_time(ms, time));
}

static void message_say(struct verb *v, const Pb__QueueItem *item)
{
    const Pb__QueueMessage *m = item->message;
    text_say(v, "id", m->id);
    time_say(v, "accepted", item->accepted_ms);
    text_say(v, "user", m->originator);
    text_say(v, "from", verb_queue_sender(queue_filter_sender(m)));
    if (m->sender[0] != '\0') {
        text_say(v, "sent as", m->reverse_path);
    }
    if ((m->flags & QUEUE_FLAG_MX) != 0) {
        text_say(v, "origin", "an MX frontend");
    }
    text_say(v, "envelope id", m->envid);
    verb_say(v, NAME "%u bytes", "size", item->size);
}

static void handoff_say(struct verb *v, const Pb__QueueItem *item)
{
    char reply[VERB_QUEUE_REPLY_BYTES];
    text_say(v, "state", verb_queue_state_name(item->state));
    text_say(v, "reason", verb_queue_why(item, reply));
    if (item->due_ms != 0) {
        time_say(v, "due", item->due_ms);
    }
    if (item->expires_ms != 0) {
        time_say(v, "expires", item->expires_ms);
    }
}

static void queue_show_parcel_say(struct verb *v, const Pb__QueueItem *item, size_t n_before)
{
    char reply[VERB_QUEUE_REPLY_BYTES];
    if (n_before > 0) {
        verb_say(v, "%s", "");
    }
    message_say(v, item);
    for (size_t i = 0; i < item->parcel->n_rcpts; i++) {
        text_say(v, "to", item->parcel->rcpts[i]->address);
    }
    if (item->ref == NULL) {
        handoff_say(v, item);
        return;
    }
    if (item->parcel->site == queue_site_of(slice_str(QUEUE_SITE_LOCAL_NAME))) {
        text_say(v, "site", QUEUE_SITE_LOCAL_NAME);
    } else if (queue_site_is_remote_accounts(item->parcel->site)) {
        text_say(v, "site", QUEUE_SITE_REMOTE_NAME);
    } else {
        verb_say(v, NAME "%016" PRIx64, "site", item->parcel->site);
    }
    text_say(v, "state", verb_queue_state_name(item->state));
    text_say(v, item->account_held ? "account held" : "reason", item->held);
    verb_say(v, NAME "%u", "attempts", item->ref->attempt);
    text_say(v, "last attempt", verb_queue_reply(item->parcel->reply, reply));
    if (item->state == PB__QUEUE_ITEM__STATE__WAITING && item->due_ms != 0) {
        time_say(v, "next attempt", item->due_ms);
    }
    time_say(v, "expires", item->expires_ms);
}

static enum err queue_show_run(struct verb *v)
{
    size_t n;
    if (v->n_args == 0) {
        return verb_misuse(v, "id", "a message id or a filter must be given");
    }
    TRY(verb_queue_items(v, (verb_form(v) & FORMS_TEXT) != 0 ? queue_show_parcel_say : NULL, &n));
    if (n == 0) {
        return verb_fail(v, ERR_NOTFOUND, NULL, "%p", NESTED(VERB_QUEUE_NO_MESSAGE));
    }
    return OK;
}

VERB(queue_show) = {
    .name = "queue show",
    .group = GROUP_SENDING,
    .help = "show the details of queued mail: envelope, last reply, next attempt and expiry (see `queue list` for the "
            "filters)",
    .params = verb_queue_filter_params,
    .usage = "(ID | FILTER...) [--json]",
    .rows = verb_queue_item_cells,
    .forms = FORM_JSON,
    .run = queue_show_run,
};
