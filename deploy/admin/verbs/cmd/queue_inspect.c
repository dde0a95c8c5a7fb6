#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/sending/queue.h"
#include "storage/queue/queue_filter.h"

static const struct verb_param queue_inspect_params[] = {
    {"id", PARAM_WORD, PARAM_SUBJECT | PARAM_UNSCOPED, "Queue id of the outgoing message that is on hold.",
     .check = verb_queue_id_check},
    {NULL},
};

static const struct verb_cell queue_inspect_fields[] = {
    {"id", CELL_TEXT, "Queue id of the message."},
    {"user", CELL_TEXT, "User who sent the message, or the address that forwarded it."},
    {"from", CELL_TEXT, "Envelope sender of the message. Empty for the null reverse-path."},
    {"client", CELL_TEXT, "IP address of the SMTP client that submitted the message. Null if it was not recorded."},
    {"subject", CELL_TEXT, "First 500 bytes of the message's decoded subject."},
    {NULL},
};

/* Returns ERR_EXISTS to end the walk, because one item is enough. */
static enum err inspected_emit(struct verb *v, struct shard_id shard, const void *page, void *unused)
{
    const Pb__ReadQueueListResult *r = page;
    (void)shard;
    (void)unused;
    if (r->n_items == 0) {
        return OK;
    }
    const Pb__QueueItem *item = r->items[0];
    const Pb__QueueMessage *m = item->message;
    TRY(verb_audit_access(v, m->originator, arena_printf(&v->arena, "read=subject,client id=%s", m->id)));
    VERB_FIELDS(v, {"id", .text = m->id}, {"user", .text = m->originator}, {"from", .text = queue_filter_sender(m)},
                {"client", .text = item->client, .none = item->client[0] == '\0'}, {"subject", .text = item->subject});
    verb_end(v);
    return ERR_EXISTS;
}

static enum err inspected_find(struct verb *v, struct shard_id shard, void *filter)
{
    Pb__ReadQueueList req = PB__READ_QUEUE_LIST__INIT;
    req.filter = filter;
    req.inspect = true;
    req.limit = 1;
    TRY(verb_queue_pages(v, shard, &req, inspected_emit, NULL));
    return verb_queue_handoffs(v, shard, &req, inspected_emit, NULL);
}

static enum err queue_inspect_run(struct verb *v)
{
    Pb__QueueFilter filter = PB__QUEUE_FILTER__INIT;
    struct verb_queue_read read = {.visit = inspected_find, .user = &filter};
    filter.id = verb_texts(v, "id").list[0];
    filter.state = PB__QUEUE_ITEM__STATE__HELD;
    TRY(verb_require(v, FEATURE_TENANT_HOLD));
    TRY(verb_queue_read_begin(v, &read));
    for (struct shard_id shard = {1}; shard.v <= read.shards; shard.v++) {
        const enum err e = verb_queue_read_shard(v, shard, &read);
        if (e == ERR_EXISTS) {
            return OK;
        }
        TRY(e);
    }
    if (read.n_missing > 0) {
        return ERR_UNAVAILABLE;
    }
    return ERR_NOTFOUND;
}

VERB(queue_inspect) = {
    .name = "queue inspect",
    .group = GROUP_SENDING,
    .help = "show the subject and the client address of a held message; this access is recorded in the audit log",
    .params = queue_inspect_params,
    .fields = queue_inspect_fields,
    .forms = FORMS_ALL,
    .missing = PHRASE("no_held_message", "no held message has this id"),
    .run = queue_inspect_run,
    .route = "GET /v1/queue/held/{id}",
    .role = ROLE_PROVIDER,
};
