#include <stdio.h>

#include "deploy/admin/verbs/journal/journal.h"
#include "deploy/admin/verbs/sending/queue.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param journal_show_params[] = {
    VERB_JOURNAL_OWNER_PARAM,
    {NULL},
};

static const struct verb_cell journal_show_fields[] = {
    VERB_JOURNAL_CELLS,
    {"waiting", CELL_NUMBER, "Number of copies that have not reached the target yet."},
    {"oldest", CELL_TIME_MS, "Time at which the oldest waiting copy was accepted."},
    {"why", CELL_TEXT, "The reason for a hold or the last reply of one of the waiting copies. May be empty."},
    {"domain_to", CELL_TEXT,
     "Target of the domain's journal, which copies this user's mail too. Absent for a domain, and if the domain has no "
     "journal.",
     .optional = true},
    {"domain_set_by", CELL_TEXT, "Who has set the domain's journal: `provider` or `customer`. Absent with `domain_to`.",
     .optional = true},
    {NULL},
};

/* The copies of one journal that are in the queue. */
struct journal_backlog {
    Pb__QueueFilter filter;
    uint64_t waiting;
    uint64_t oldest_ms; /* 0: no copy waits. */
    char why[VERB_QUEUE_REPLY_BYTES];
};

static void backlog_add(struct journal_backlog *backlog, uint64_t copies, uint64_t oldest_ms, const char *why)
{
    backlog->waiting += copies;
    if (backlog->oldest_ms == 0 || oldest_ms < backlog->oldest_ms) {
        backlog->oldest_ms = oldest_ms;
    }
    if (backlog->why[0] == '\0') {
        snprintf(backlog->why, sizeof(backlog->why), "%s", why);
    }
}

static enum err backlog_page_add(struct verb *v, struct shard_id shard, const void *page, void *user)
{
    const Pb__ReadQueueListResult *r = page;
    struct journal_backlog *backlog = user;
    (void)v;
    (void)shard;
    for (size_t i = 0; i < r->n_destinations; i++) {
        const Pb__QueueDestination *d = r->destinations[i];
        backlog_add(backlog, d->recipients, d->oldest_ms, d->reason);
    }
    return OK;
}

/* Counts the copies that are on their way to a local target in another shard, or that wait because it is full. */
static enum err backlog_handoffs_add(struct verb *v, struct shard_id shard, const void *page, void *user)
{
    struct journal_backlog *backlog = user;
    const Pb__ReadQueueListResult *r = page;
    (void)v;
    (void)shard;
    for (size_t i = 0; i < r->n_items; i++) {
        const Pb__QueueItem *item = r->items[i];
        backlog_add(backlog, 1, item->accepted_ms, verb_queue_reply_or_empty(item->parcel->reply)->text);
    }
    return OK;
}

static enum err backlog_shard_add(struct verb *v, struct shard_id shard, void *user)
{
    struct journal_backlog *backlog = user;
    Pb__ReadQueueList req = PB__READ_QUEUE_LIST__INIT;
    req.filter = &backlog->filter;
    Pb__ReadQueueList handoffs = req;
    TRY(verb_queue_handoffs(v, shard, &handoffs, backlog_handoffs_add, backlog));
    req.count_only = true;
    req.destinations = true;
    return verb_queue_pages(v, shard, &req, backlog_page_add, backlog);
}

/* A user's own journal does not replace the domain's. Both get copies. */
static enum err domain_journal_give(struct verb *v, const struct verb_setting_owner *owner)
{
    Pb__Setting *setting = NULL;
    if (owner->user != NULL) {
        TRY(verb_journal_get(v, owner->domain, &setting));
    }
    if (setting != NULL) {
        VERB_FIELDS(v, {"domain_to", .text = setting->journal->to},
                    {"domain_set_by", .text = verb_journal_party(setting->journal)});
    }
    return OK;
}

static enum err journal_show_run(struct verb *v)
{
    struct verb_setting_owner owner;
    Pb__Setting *setting;
    struct journal_backlog backlog = {.filter = PB__QUEUE_FILTER__INIT};
    struct verb_queue_read read = {.visit = backlog_shard_add, .user = &backlog};
    TRY(verb_setting_owner(v, &owner));
    TRY(verb_journal_get(v, owner.name, &setting));
    if (setting == NULL) {
        VERB_FIELDS(v, {"name", .text = owner.name}, {"to", .text = ""}, {"junk", .flag = false},
                    {"set_by", .text = ""}, {"since", .number = 0}, {"waiting", .number = 0}, {"oldest", .number = 0},
                    {"why", .text = ""});
        return domain_journal_give(v, &owner);
    }
    backlog.filter.journal = setting->name;
    TRY(verb_queue_read_begin(v, &read));
    TRY(verb_queue_shards(v, verb_queue_read_shard, &read));
    if (verb_journal_is_hidden(v, setting->journal)) { /* A reply can name the target or its server. */
        backlog.why[0] = '\0';
    }
    VERB_FIELDS(v, VERB_JOURNAL_VALUES(setting), {"waiting", .number = backlog.waiting},
                {"oldest", .number = backlog.oldest_ms}, {"why", .text = backlog.why});
    TRY(domain_journal_give(v, &owner));
    return verb_queue_read_end(v, &read);
}

VERB(journal_show) = {
    .name = "journal show",
    .group = GROUP_SENDING,
    .help = "show the journal of a user or a domain, and how many of its copies are waiting",
    .params = journal_show_params,
    .fields = journal_show_fields,
    .forms = FORMS_ALL,
    .run = journal_show_run,
    .route = VERB_JOURNAL_ROUTES("GET"),
    .role = ROLE_TENANT,
};
