#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/sending/queue.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/base/minmax.h"
#include "proto/mail/queue.h"
#include "storage/directory/directory.h"

#define DESTINATIONS_KEPT 500 /* beyond these the smallest makes room, so its count begins anew */
#define DESTINATIONS_GIVEN 100

static const struct verb_cell held_cells[] = {
    {"user", CELL_TEXT, "Address of the user whose outgoing mail is on hold.", .title = "held account"},
    {"since", CELL_TIME_MS, "Time at which the account's outgoing mail was put on hold."},
    {"reason", CELL_TEXT, "Reason why the account's outgoing mail was put on hold."},
    {"recipients", CELL_NUMBER, "Number of recipients of the account's queued mail."},
    {NULL},
};

static const struct verb_cell stopped_cells[] = {
    {"shard", CELL_NUMBER, "Number of the shard whose outgoing queue is stopped.", .title = "stopped shard"},
    {"reason", CELL_TEXT, "Reason why the shard's outgoing queue was stopped."},
    {NULL},
};

static const struct verb_cell missing_cells[] = {
    {"shard", CELL_NUMBER, "Number of the shard that did not answer."},
    {NULL},
};

static const struct verb_cell destination_cells[] = {
    {"domain", CELL_TEXT, "Domain of the queued recipients. Empty for delivery notifications about local users."},
    {"state", CELL_TEXT,
     "Queue state of this group of recipients: `ready`, `waiting`, `sending`, `held`, or `notice` (a delivery status "
     "notification has yet to be sent)."},
    {"reason", CELL_TEXT,
     "Sample explanation of why mail for this domain is still queued, taken from one of the messages: the reason why "
     "it is on hold, or the last SMTP reply. May be empty."},
    {"recipients", CELL_NUMBER, "Number of queued recipients that have this domain and this queue state."},
    {"oldest", CELL_TIME_MS,
     "Time at which the oldest queued message with this recipient domain and queue state was accepted."},
    {NULL},
};

static const struct verb_cell queue_status_fields[] = {
    {"held_accounts", CELL_LIST, "Accounts whose outgoing mail is on hold.", held_cells},
    {"held_tenants", CELL_LIST, "Tenants whose outgoing mail is on hold.", verb_queue_held_tenant_cells},
    {"stopped_shards", CELL_LIST, "Shards whose outgoing queue is stopped. Always empty if the caller is a customer.",
     stopped_cells},
    {"destinations", CELL_LIST,
     "Queued recipients grouped by domain and state. Only the 100 largest groups are listed.", destination_cells,
     .only = FORM_JSON},
    {"ready", CELL_NUMBER, "Number of queued recipients that are due for a delivery attempt."},
    {"waiting", CELL_NUMBER, "Number of queued recipients that are waiting for their next delivery attempt."},
    {"sending", CELL_NUMBER, "Number of queued recipients to which a relay is currently attempting delivery."},
    {"held", CELL_NUMBER, "Number of queued recipients whose mail is on hold."},
    {"notice", CELL_NUMBER,
     "Number of recipients for which a delivery status notification (DSN) has yet to be sent to the sender."},
    {"oldest", CELL_TIME_MS,
     "Time at which the oldest message in the outgoing queue (in the state `ready`, `waiting`, `sending`, `held` or "
     "`notice`) was accepted."},
    {"handoff", CELL_NUMBER,
     "Number of local recipients whose copy of a message is due for delivery, but has not yet been accepted by the "
     "recipient's shard."},
    {"scheduled", CELL_NUMBER,
     "Number of local recipients whose copy of a message is waiting for the delivery time that the sender scheduled."},
    {"quota", CELL_NUMBER,
     "Number of local recipients whose copy of a message is waiting because their mailbox is over quota."},
    {"oldest_handoff", CELL_TIME_MS,
     "Time at which the oldest message in the state `handoff` became due for delivery. Such a message is waiting to be "
     "passed to the shard of a local recipient.",
     .only = FORM_JSON},
    {"missing_shards", CELL_LIST,
     "Shards that did not answer. Their queued mail is not included in the counts. Always empty if the caller is a "
     "customer.",
     missing_cells, .only = FORM_JSON},
    {NULL},
};

struct destination {
    char domain[DIR_DOMAIN_BYTES_MAX + 1];
    char reason[QUEUE_REPLY_BYTES_MAX + 1];
    Pb__QueueItem__State state;
    uint64_t recipients;
    uint64_t oldest_ms;
};

struct survey {
    Pb__QueueFilter filter;
    struct destination *destinations; /* DESTINATIONS_KEPT; those without recipients are free */
    struct verb_queue_counts counts;
    struct verb_queue_read read;
    char (*stopped)[QUEUE_REPLY_BYTES_MAX + 1]; /* the reason, by shard */
};

static void held_give(struct verb *v, const Pb__QueueHeldAccount *held, uint64_t recipients)
{
    char since[32];
    VERB_ROW(v, {"user", .text = held->name}, {"since", .number = held->since_ms}, {"reason", .text = held->reason},
             {"recipients", .number = recipients});
    if (verb_form(v) == FORM_LINES) {
        verb_say(v, "held account: %s since %s: %s (queued recipients: %" PRIu64 ")", verb_safe(&v->arena, held->name),
                 verb_queue_time(held->since_ms, since), verb_safe(&v->arena, held->reason), recipients);
    }
}

static enum err survey_page(struct verb *v, struct shard_id shard, const void *page, void *user)
{
    const Pb__ReadQueueStatusResult *r = page;
    struct survey *s = user;
    snprintf(s->stopped[shard.v], sizeof(s->stopped[0]), "%s", verb_is_scoped(v) ? "" : r->stopped);
    for (size_t i = 0; i < r->n_held; i++) {
        struct verb_queue_counts counts = {.oldest_ms = 0};
        bool in_scope;
        TRY(verb_in_scope(v, r->held[i]->name, &in_scope));
        if (!in_scope) {
            continue;
        }
        TRY(verb_queue_count(v, shard, (struct account_id){r->held[i]->account}, &counts));
        held_give(v, r->held[i], counts.recipients[PB__QUEUE_ITEM__STATE__ANY]);
    }
    return OK;
}

static void destination_add(struct survey *s, const Pb__QueueDestination *from)
{
    struct destination *d = s->destinations;
    struct destination *smallest = d;
    for (; d < s->destinations + DESTINATIONS_KEPT && (d->state != from->state || strcmp(d->domain, from->domain) != 0);
         d++) {
        smallest = d->recipients < smallest->recipients ? d : smallest;
    }
    if (d == s->destinations + DESTINATIONS_KEPT) {
        d = smallest;
        *d = (struct destination){.state = from->state, .oldest_ms = from->oldest_ms};
        snprintf(d->domain, sizeof(d->domain), "%s", from->domain);
    }
    if (d->reason[0] == '\0') {
        snprintf(d->reason, sizeof(d->reason), "%s", from->reason);
    }
    d->recipients += from->recipients;
    d->oldest_ms = u64_min(d->oldest_ms, from->oldest_ms);
}

static enum err survey_counts(struct verb *v, struct shard_id shard, const void *page, void *user)
{
    const Pb__ReadQueueListResult *r = page;
    struct survey *s = user;
    (void)v;
    (void)shard;
    verb_queue_counts_add(&s->counts, r);
    for (size_t i = 0; i < r->n_destinations; i++) {
        destination_add(s, r->destinations[i]);
    }
    return OK;
}

static enum err survey_shard(struct verb *v, struct shard_id shard, void *user)
{
    struct survey *s = user;
    Pb__ReadQueueList req = PB__READ_QUEUE_LIST__INIT;
    req.filter = &s->filter;
    req.count_only = true;
    req.destinations = (verb_form(v) & FORMS_TEXT) == 0;
    TRY(verb_queue_holds(v, shard, survey_page, s));
    TRY(verb_queue_pages(v, shard, &req, survey_counts, s));
    if (!s->read.handoffs) {
        return OK;
    }
    return verb_queue_handoffs(v, shard, &req, survey_counts, s);
}

static int destinations_compare(const void *a, const void *b)
{
    const struct destination *x = a;
    const struct destination *y = b;
    if (x->recipients != y->recipients) {
        return x->recipients > y->recipients ? -1 : 1;
    }
    const int order = strcmp(x->domain, y->domain);
    return order != 0 ? order : (int)x->state - (int)y->state;
}

static void destinations_give(struct verb *v, const struct survey *s)
{
    qsort(s->destinations, DESTINATIONS_KEPT, sizeof(*s->destinations), destinations_compare);
    verb_list(v, "destinations");
    for (const struct destination *d = s->destinations; d < s->destinations + DESTINATIONS_GIVEN && d->recipients > 0;
         d++) {
        VERB_ROW(v, {"domain", .text = d->domain}, {"state", .text = verb_queue_state_name(d->state)},
                 {"reason", .text = d->reason}, {"recipients", .number = d->recipients},
                 {"oldest", .number = d->oldest_ms});
    }
}

/* While a node runs an older version, handoffs are not counted. */
static void handoffs_give(struct verb *v, const struct survey *s)
{
    for (Pb__QueueItem__State state = PB__QUEUE_ITEM__STATE__HANDOFF; state < VERB_QUEUE_STATES; state++) {
        VERB_FIELDS(v,
                    {verb_queue_state_name(state), .number = s->counts.recipients[state], .none = !s->read.handoffs});
    }
    VERB_FIELDS(v, {"oldest_handoff", .number = s->counts.oldest_due_ms});
}

static void missing_give(struct verb *v, const struct survey *s)
{
    verb_list(v, "missing_shards");
    for (uint32_t shard = 1; shard <= s->read.shards && !verb_is_scoped(v); shard++) {
        if (s->read.missing[shard]) {
            VERB_ROW(v, {"shard", .number = shard});
        }
    }
}

static void summary_give(struct verb *v, const struct survey *s)
{
    verb_list(v, "stopped_shards");
    for (uint32_t shard = 1; shard <= s->read.shards; shard++) {
        if (s->stopped[shard][0] != '\0') {
            VERB_ROW(v, {"shard", .number = shard}, {"reason", .text = s->stopped[shard]});
        }
    }
    destinations_give(v, s);
    for (Pb__QueueItem__State state = PB__QUEUE_ITEM__STATE__READY; state <= PB__QUEUE_ITEM__STATE__NOTICE; state++) {
        VERB_FIELDS(v, {verb_queue_state_name(state), .number = s->counts.recipients[state]});
    }
    VERB_FIELDS(v, {"oldest", .number = s->counts.oldest_ms});
    handoffs_give(v, s);
    missing_give(v, s);
    verb_end(v);
}

/* One line for each run of shards with the same reason. */
static void stopped_say(struct verb *v, const struct survey *s)
{
    uint32_t first = 1;
    for (uint32_t last = 1; last <= s->read.shards; last++) {
        if (last < s->read.shards && strcmp(s->stopped[last], s->stopped[last + 1]) == 0) {
            continue;
        }
        if (s->stopped[last][0] != '\0') {
            verb_say(v, "stopped: shards %u to %u: %s (see `pillarbox ctl queue start`)", first, last,
                     verb_safe(&v->arena, s->stopped[last]));
        }
        first = last + 1;
    }
}

static void counts_say(struct verb *v, const struct verb_queue_counts *counts)
{
    const uint64_t *n = counts->recipients;
    char time[32];
    verb_say(v,
             "recipients: %" PRIu64 " ready, %" PRIu64 " waiting, %" PRIu64 " sending, %" PRIu64 " held, %" PRIu64
             " notice",
             n[PB__QUEUE_ITEM__STATE__READY], n[PB__QUEUE_ITEM__STATE__WAITING], n[PB__QUEUE_ITEM__STATE__SENDING],
             n[PB__QUEUE_ITEM__STATE__HELD], n[PB__QUEUE_ITEM__STATE__NOTICE]);
    if (counts->oldest_ms != 0) {
        verb_say(v, "oldest: accepted %s", verb_queue_time(counts->oldest_ms, time));
    }
}

static void handoffs_say(struct verb *v, const struct verb_queue_counts *counts)
{
    const uint64_t due = counts->recipients[PB__QUEUE_ITEM__STATE__HANDOFF];
    const uint64_t scheduled = counts->recipients[PB__QUEUE_ITEM__STATE__SCHEDULED];
    const uint64_t quota = counts->recipients[PB__QUEUE_ITEM__STATE__QUOTA];
    char time[32];
    if (due + scheduled + quota > 0) {
        verb_say(v, "for our own mailboxes: %" PRIu64 " handoff, %" PRIu64 " scheduled, %" PRIu64 " quota", due,
                 scheduled, quota);
    }
    if (counts->oldest_due_ms != 0) {
        verb_say(v, "handoffs are due since %s", verb_queue_time(counts->oldest_due_ms, time));
    }
}

static enum err queue_status_run(struct verb *v)
{
    struct survey s = {.filter = PB__QUEUE_FILTER__INIT, .read = {.visit = survey_shard, .user = &s}};
    TRY(verb_queue_scope(v, &s.filter.scope));
    TRY(verb_queue_read_begin(v, &s.read));
    s.stopped = arena_calloc(&v->arena, (size_t)s.read.shards + 1, sizeof(s.stopped[0]));
    s.destinations = arena_calloc(&v->arena, DESTINATIONS_KEPT, sizeof(*s.destinations));
    if (s.stopped == NULL || s.destinations == NULL) {
        return ERR_NOMEM;
    }
    verb_list(v, "held_accounts");
    enum err e = verb_queue_shards(v, verb_queue_read_shard, &s.read);
    verb_list(v, "held_tenants");
    if (e == OK && (s.read.missing[0] || verb_queue_held_tenants_emit(v) != OK)) {
        verb_warn(
            v, CODED("queue.no_directory",
                     "the directory does not answer (shard 0, which stores the tenants), so tenants whose mail is on "
                     "hold are not listed"));
    }
    summary_give(v, &s);
    if (verb_form(v) == FORM_LINES) {
        stopped_say(v, &s);
        counts_say(v, &s.counts);
        handoffs_say(v, &s.counts);
    }
    TRY(e);
    return verb_queue_read_end(v, &s.read);
}

VERB(queue_status) = {
    .name = "queue status",
    .group = GROUP_SENDING,
    .help = "count the queued recipients by state, and list the held accounts, held tenants and stopped shards",
    .fields = queue_status_fields,
    .forms = FORM_TABLE | FORM_JSON,
    .run = queue_status_run,
    .route = "GET /v1/queue/status",
    .role = ROLE_DOMAIN,
    .traits = VERB_PARTIAL,
};
