/* The verbs that change queued mail: each page of the selection becomes one OpQueueChange. */
#include "deploy/admin/verbs/sending/queue_change.h"

#include <inttypes.h>

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "frontend/backend/settings.h"
#include "proto/mail/queue.h"
#include "proto/mail/queue_forward.h"

#define STATE(name) (1u << PB__QUEUE_ITEM__STATE__##name)
#define STATES_OF_MAIL (STATE(READY) | STATE(WAITING) | STATE(SENDING) | STATE(HELD))

/* After this time, frontends have seen a tenant's hold or release, and have committed the mail that they checked before
 * it. */
#define TENANT_SETTLE_MS (SETTINGS_KEEP_MS + 1000)

const struct verb_param verb_queue_change_params[] = {
    VERB_QUEUE_CHANGE_PARAMS,
    {NULL},
};

static const struct verb_cell released_cells[] = {
    {"user", CELL_TEXT, "Address of the user whose outgoing mail was on hold, and has been released."},
    {"recipients", CELL_NUMBER, "Number of recipients of the account's queued mail."},
    {NULL},
};

const struct verb_cell verb_queue_change_fields[] = {
    {"released", CELL_LIST, "Accounts whose outgoing mail was on hold, and has been released.", released_cells,
     .only = FORM_DATA},
    {"recipients", CELL_NUMBER, "Number of recipients of queued mail that the change was applied to."},
    {"accounts", CELL_NUMBER, "Number of accounts whose outgoing mail was released or put on hold."},
    {"pending", CELL_NUMBER,
     "Number of queue entries that are being sent right now. The change applies to such an entry only if its current "
     "delivery attempt fails."},
    {"busy", CELL_NUMBER,
     "Number of queue entries that were not changed, because they are being sent or are being moved to another shard."},
    {"journal_spared", CELL_BOOL,
     "Present and true if the selection has journal copies that were not changed. A request with `journal` changes "
     "them.",
     .only = FORM_DATA},
    {NULL},
};

static const struct action {
    const char *done;
    unsigned states;         /* of the parcels that it can change */
    unsigned handoff_states; /* likewise */
} actions[] = {
    [PB__OP_QUEUE_CHANGE__HOW__HOLD] = {"held", STATES_OF_MAIL, STATE(SCHEDULED)},
    [PB__OP_QUEUE_CHANGE__HOW__RELEASE] = {"released", STATE(HELD) | STATE(SENDING), STATE(HELD)},
    [PB__OP_QUEUE_CHANGE__HOW__RETRY] = {"due now", STATE(WAITING) | STATE(NOTICE), 0},
    [PB__OP_QUEUE_CHANGE__HOW__DROP] = {"dropped", STATES_OF_MAIL | STATE(NOTICE), STATE(SCHEDULED) | STATE(HELD)},
    [PB__OP_QUEUE_CHANGE__HOW__BOUNCE] = {"bounced", STATES_OF_MAIL, 0},
};

/* Only a provider decides about held mail. A customer can cause the hold of `user secure` itself, so it may also drop
 * such mail. */
static bool is_protected(const Pb__QueueItem *item)
{
    return item->state == PB__QUEUE_ITEM__STATE__HELD &&
           (item->account_held || strcmp(item->held, VERB_QUEUE_STOLEN_REASON) != 0);
}

/* A journal copy cannot be created again, so a command holds, drops or bounces it only with --journal. */
static bool spares_journal_copy(const struct queue_change *ch, const Pb__QueueItem *item)
{
    return item->message->journal != NULL && ch->filter.journal[0] == '\0' &&
           ch->how != PB__OP_QUEUE_CHANGE__HOW__RELEASE && ch->how != PB__OP_QUEUE_CHANGE__HOW__RETRY;
}

/* Quarantined mail may contain a virus, so it does not leave as a side effect of releasing its sender's account. */
static bool spares_quarantined(const struct queue_change *ch, const Pb__QueueItem *item)
{
    return ch->how == PB__OP_QUEUE_CHANGE__HOW__RELEASE && ch->filter.id[0] == '\0' &&
           ch->filter.state != PB__QUEUE_ITEM__STATE__HELD && strcmp(item->held, QUEUE_MILTER_HOLD_REASON) == 0;
}

static bool change_takes(const struct queue_change *ch, const Pb__QueueItem *item)
{
    if (item->account_held && !ch->whole_tenant && ch->how == PB__OP_QUEUE_CHANGE__HOW__RELEASE) {
        return false;
    }
    if ((ch->by_customer && is_protected(item)) || spares_journal_copy(ch, item) || spares_quarantined(ch, item)) {
        return false;
    }
    return (unsigned)item->state < VERB_QUEUE_STATES && (actions[ch->how].states & (1u << item->state)) != 0;
}

/* One line for each operation, of up to a page of parcels. `ctl trace` has each message's own record. */
static void change_audit(struct verb *v, struct queue_change *ch)
{
    const char *after = actions[ch->how].done;
    if (ch->reason != NULL) {
        after = arena_printf(&v->arena, "%s reason=%s", after, ch->reason);
    }
    verb_audit(v, ch->selection, arena_printf(&v->arena, "recipients=%" PRIu64, ch->chosen), after);
    ch->chosen = 0;
}

enum err verb_queue_change_commit(struct verb *v, struct shard_id shard, struct queue_change *ch, Pb__OpQueueChange *op)
{
    const Pb__OpQueueChangeResult *result = NULL;
    if (op->n_refs + op->n_handoffs == 0) {
        return OK;
    }
    op->how = ch->how;
    op->reason = (char *)(uintptr_t)ch->reason;
    change_audit(v, ch);
    TRY(verb_call(v, shard, (struct account_id){0}, rpc_queue_change(op, &result)));
    ch->recipients += result->recipients;
    ch->pending += result->pending;
    ch->busy += result->busy;
    op->n_refs = op->n_handoffs = 0;
    return OK;
}

enum err verb_queue_change_parcels(struct verb *v, struct shard_id shard, const void *page, void *change)
{
    const Pb__ReadQueueListResult *r = page;
    struct queue_change *ch = change;
    Pb__OpQueueChange op = PB__OP_QUEUE_CHANGE__INIT;
    op.refs = arena_calloc(&v->arena, r->n_items + 1, sizeof(Pb__QueueRef *));
    TRY_ALLOC(op.refs);
    for (size_t i = 0; i < r->n_items; i++) {
        const Pb__QueueItem *item = r->items[i];
        char *recipient = item->parcel->rcpts[0]->address;
        bool blocked;
        ch->found = true;
        ch->met_journal = ch->met_journal || spares_journal_copy(ch, item);
        ch->met_quarantined = ch->met_quarantined || spares_quarantined(ch, item);
        ch->met_held_account = ch->met_held_account || (item->account_held && !ch->whole_tenant);
        /* The filter knows both spellings of a domain, and an operation only the one that it names. */
        if (ch->filter.to[0] != '\0' && !slice_ieq_str(slice_str(op.recipient), recipient)) {
            TRY(verb_queue_change_commit(v, shard, ch, &op));
            op.recipient = recipient;
        }
        TRY(verb_queue_tenant_blocks(v, shard, ch, item, &blocked));
        if (!blocked && change_takes(ch, item)) {
            op.refs[op.n_refs++] = item->ref;
            ch->chosen += item->parcel->n_rcpts;
        }
    }
    return verb_queue_change_commit(v, shard, ch, &op);
}

/* A customer's page also has others' messages that its aliases forward. Those do not name their user. */
static bool change_takes_handoff(const struct queue_change *ch, const Pb__QueueItem *item)
{
    if (ch->script_owner != NULL) {
        return item->state != PB__QUEUE_ITEM__STATE__HELD;
    }
    if (ch->by_customer && (item->message->originator[0] == '\0' || is_protected(item))) {
        return false;
    }
    return (unsigned)item->state < VERB_QUEUE_STATES && (actions[ch->how].handoff_states & (1u << item->state)) != 0;
}

enum err verb_queue_change_handoffs(struct verb *v, struct shard_id shard, const void *page, void *change)
{
    const Pb__ReadQueueListResult *r = page;
    struct queue_change *ch = change;
    uint64_t entries[QUEUE_CHANGE_HANDOFFS_MAX];
    Pb__OpQueueChange op = PB__OP_QUEUE_CHANGE__INIT;
    op.handoffs = entries;
    op.script_owner = (char *)(uintptr_t)ch->script_owner;
    for (size_t i = 0; i < r->n_items; i++) {
        const Pb__QueueItem *item = r->items[i];
        bool blocked;
        TRY(verb_queue_tenant_blocks(v, shard, ch, item, &blocked));
        if (blocked || !change_takes_handoff(ch, item)) {
            continue;
        }
        if (op.n_handoffs == 0 || entries[op.n_handoffs - 1] != item->entry) {
            if (op.n_handoffs == QUEUE_CHANGE_HANDOFFS_MAX) {
                TRY(verb_queue_change_commit(v, shard, ch, &op));
            }
            entries[op.n_handoffs++] = item->entry;
        }
        ch->found = true;
        ch->chosen += item->parcel->n_rcpts;
    }
    return verb_queue_change_commit(v, shard, ch, &op);
}

/* The handoffs of a message are changed together. */
static bool selects_whole_messages(const Pb__QueueFilter *f)
{
    return f->to[0] == '\0' && f->domain[0] == '\0' && f->site == 0;
}

static bool changes_handoffs(const struct queue_change *ch, Pb__QueueItem__State state)
{
    return (actions[ch->how].handoff_states & (1u << state)) != 0 && selects_whole_messages(&ch->filter);
}

static enum err recipients_count(struct verb *v, struct shard_id shard, const void *page, void *user)
{
    const Pb__ReadQueueListResult *r = page;
    (void)v;
    (void)shard;
    for (size_t i = 0; i < r->n_items; i++) {
        *(uint64_t *)user += r->items[i]->parcel->n_rcpts;
    }
    return OK;
}

static enum err handoffs_visit(struct verb *v, struct shard_id shard, const struct queue_change *ch,
                               Pb__QueueItem__State state, verb_page_visit visit, void *user)
{
    Pb__QueueFilter filter = ch->filter;
    Pb__ReadQueueList req = PB__READ_QUEUE_LIST__INIT;
    filter.state = state;
    req.filter = &filter;
    const enum err e = changes_handoffs(ch, state) ? verb_queue_handoffs(v, shard, &req, visit, user) : OK;
    const bool asked_for = ch->filter.state == PB__QUEUE_ITEM__STATE__SCHEDULED;
    return e == ERR_UNSUPPORTED && !asked_for ? OK : e; /* an older cluster lists none */
}

/* Scheduled copies have to be asked for by their state or their id. Once they are held, they count as other held mail
 * does. */
static enum err change_shard(struct verb *v, struct shard_id shard, void *user)
{
    struct queue_change *ch = user;
    if (ch->filter.state == PB__QUEUE_ITEM__STATE__SCHEDULED) {
        Pb__QueueFilter others = ch->filter;
        others.state = PB__QUEUE_ITEM__STATE__WAITING;
        TRY(handoffs_visit(v, shard, ch, ch->filter.state, verb_queue_change_handoffs, ch));
        return verb_queue_parcels(v, shard, &others, recipients_count, &ch->left);
    }
    TRY(verb_queue_parcels(v, shard, &ch->filter, verb_queue_change_parcels, ch));
    if (ch->filter.state != PB__QUEUE_ITEM__STATE__ANY) {
        return handoffs_visit(v, shard, ch, ch->filter.state, verb_queue_change_handoffs, ch);
    }
    TRY(handoffs_visit(v, shard, ch, PB__QUEUE_ITEM__STATE__HELD, verb_queue_change_handoffs, ch));
    if (ch->filter.id[0] != '\0' || ch->whole_tenant) {
        return handoffs_visit(v, shard, ch, PB__QUEUE_ITEM__STATE__SCHEDULED, verb_queue_change_handoffs, ch);
    }
    return handoffs_visit(v, shard, ch, PB__QUEUE_ITEM__STATE__SCHEDULED, recipients_count, &ch->left);
}

/* A hold sweeps the queue twice: at once to stop the backlog, and again when frontends hold all new mail. */
static enum err tenant_change_begin(struct verb *v, struct queue_change *ch)
{
    const char *tenant = verb_text(v, "tenant");
    ch->whole_tenant = true;
    TRY(verb_missing(v, verb_queue_tenant_store(v, tenant, ch), tenant, VERB_NO_TENANT));
    verb_say(v, CODED("queue.tenant_changed action tenant", "tenant %s: %s"), actions[ch->how].done, tenant);
    if (ch->how == PB__OP_QUEUE_CHANGE__HOW__HOLD) {
        ch->reason = QUEUE_TENANT_HOLD_REASON;
        TRY(verb_queue_shards(v, change_shard, ch));
        ch->busy = 0;
    }
    backend_pause(TENANT_SETTLE_MS);
    return OK;
}

/* Releasing an account lets all its mail leave, so only a command that selects all of that does it. */
static bool releases_accounts(const struct queue_change *ch)
{
    Pb__QueueFilter rest = ch->filter;
    rest.from = NULL;
    if (ch->filter.from[0] != '\0' && rest.state == PB__QUEUE_ITEM__STATE__HELD) {
        rest.state = PB__QUEUE_ITEM__STATE__ANY;
    }
    return ch->how == PB__OP_QUEUE_CHANGE__HOW__RELEASE && verb_queue_filter_is_empty(&rest);
}

static void change_give(struct verb *v, const struct queue_change *ch)
{
    VERB_FIELDS(v, {"recipients", .number = ch->recipients}, {"accounts", .number = ch->accounts},
                {"pending", .number = ch->pending}, {"busy", .number = ch->busy});
    if (ch->met_journal) {
        VERB_FIELDS(v, {"journal_spared", .flag = true});
    }
    verb_end(v);
    if (ch->recipients > 0 || ch->accounts == 0) {
        verb_say(v, CODED("queue.recipients_changed action recipients", "recipients %s: %" PRIu64),
                 actions[ch->how].done, ch->recipients);
    }
    if (ch->pending > 0) {
        verb_say(v,
                 CODED("queue.pending action entries",
                       "queue entries that are being sent, and are %s if that attempt fails: %" PRIu64),
                 actions[ch->how].done, ch->pending);
    }
}

/* `queue list` may show the message all the same. */
static enum err change_fail_unfound(struct verb *v, const struct queue_change *ch)
{
    Pb__QueueFilter filter = ch->filter;
    Pb__ReadQueueList req = PB__READ_QUEUE_LIST__INIT;
    uint64_t handoffs = 0;
    uint32_t shards;
    req.filter = &filter;
    TRY(verb_shards(v, &shards));
    for (struct shard_id shard = {1}; shard.v <= shards && handoffs == 0; shard.v++) {
        if (verb_queue_handoffs(v, shard, &req, recipients_count, &handoffs) != OK) {
            break; /* an older cluster lists none */
        }
    }
    if (handoffs > 0) {
        return verb_fail_on(
            v, ERR_LOCKED, "id", filter.id,
            CODED("queue.local_message",
                  "the message is queued for delivery to a local mailbox, and cannot be changed by this command"));
    }
    return verb_missing(v, ERR_NOTFOUND, filter.id,
                        verb_form(v) == FORM_DATA ? PHRASE("queue.nothing_selected", "no such mail is in the queue")
                                                  : VERB_QUEUE_NO_MESSAGE);
}

/* Says what is left to do. */
static enum err change_advise(struct verb *v, const struct queue_change *ch)
{
    const bool wants_sending =
        ch->how == PB__OP_QUEUE_CHANGE__HOW__RELEASE || ch->how == PB__OP_QUEUE_CHANGE__HOW__RETRY;
    if (verb_given(v, "id") && !ch->found) {
        return change_fail_unfound(v, ch);
    }
    if (ch->left > 0 && ch->filter.state == PB__QUEUE_ITEM__STATE__SCHEDULED) {
        verb_warn(
            v,
            CODED("queue.remote_left recipients",
                  "%" PRIu64
                  " recipients were not changed, because they are on other servers. Scheduled mail for other servers "
                  "has the state `waiting`, not `scheduled`; select the state `waiting` to change it"),
            ch->left);
    } else if (ch->left > 0) {
        verb_warn(
            v,
            CODED("queue.local_left recipients",
                  "%" PRIu64
                  " local recipients were not changed; to change them, select the state `scheduled` or a message id"),
            ch->left);
    }
    if (ch->met_held_account && verb_form(v) == FORM_DATA) {
        verb_warn(
            v,
            CODED("queue.account_held_by_provider",
                  "a held account stays held: its outgoing mail is not sent until the provider releases the account"));
    } else if (ch->met_held_account) {
        verb_warn(
            v, CODED("queue.account_held",
                     "some of the selected mail belongs to an account that is on hold, and this command does not lift "
                     "the hold. The account's outgoing mail will not be sent until you run `pillarbox ctl queue "
                     "release --from USER` (`pillarbox ctl queue status` lists the held accounts)"));
    }
    if (ch->met_journal && verb_form(v) == FORM_DATA) {
        verb_warn(v,
                  CODED("queue.journal_spared",
                        "journal copies were not changed, because only the provider's explicit request changes them"));
    } else if (ch->met_journal) {
        verb_warn(v, CODED("queue.journal_left",
                           "journal copies were not changed; to change them, repeat the command with --journal"));
    }
    if (ch->met_quarantined) {
        verb_warn(
            v,
            CODED("queue.quarantine_left",
                  "mail that a milter has quarantined stays held; to release it, select the state `held` or its id"));
    }
    if (ch->met_held_tenant) {
        verb_warn(v,
                  CODED("held_tenant",
                        "the mail of a held tenant stays held; release the tenant, or release individual messages by "
                        "their ids; if its domain was removed, select that domain as the sender"));
    }
    if (ch->busy > 0) {
        return verb_fail(v, ERR_LOCKED, NULL,
                         CODED("queue.busy entries",
                               "%" PRIu64
                               " queue entries are being sent or moved to another shard, and were not changed; "
                               "repeat the command in a moment"),
                         ch->busy);
    }
    if ((ch->met_held_account || ch->met_held_tenant) && wants_sending) {
        return verb_end_unhealthy(v, ERR_LOCKED);
    }
    return OK;
}

/* The audit log has the selection as ctl takes it: "--to a@example.org --older 1h". */
static enum err selection_describe(const void *of, struct buf *out)
{
    const struct verb *v = of;
    char option[64];
    for (const struct verb_arg *arg = v->args; arg < v->args + v->n_args; arg++) {
        if (strcmp(arg->name, "reason") == 0) {
            continue;
        }
        if (strcmp(arg->name, "id") != 0) {
            TRY(buf_printf(out, " %s", verb_option_name(arg->name, option)));
        }
        if (arg->text != NULL) {
            TRY(buf_printf(out, " %s", arg->text));
        }
    }
    return OK;
}

static enum err state_check(struct verb *v, const struct queue_change *ch)
{
    if (ch->filter.state < PB__QUEUE_ITEM__STATE__HANDOFF) {
        return OK;
    }
    if ((actions[ch->how].handoff_states & (1u << ch->filter.state)) == 0) {
        return verb_refuse(v, "state",
                           CODED("queue.local_state",
                                 "the `state` filter selects queued mail for local mailboxes, which is delivered "
                                 "automatically and cannot be changed by this command"));
    }
    if (!selects_whole_messages(&ch->filter)) {
        return verb_refuse(v, "state",
                           CODED("queue.scheduled_recipients", "a scheduled message can be changed only for all its "
                                                               "local recipients at once; omit the recipient filter"));
    }
    return OK;
}

enum err verb_queue_change(struct verb *v, Pb__OpQueueChange__How how)
{
    struct queue_change ch = {.how = how, .reason = verb_text(v, "reason")};
    enum err released = OK;
    ch.by_customer = verb_is_scoped(v);
    if (ch.by_customer && ch.reason == NULL) {
        ch.reason = "an administrator of the domain has asked for it";
    }
    ch.selection = verb_text_of(&v->arena, selection_describe, v);
    TRY(verb_queue_filter(v, &ch.filter));
    if (verb_given(v, "all") != verb_queue_filter_is_empty(&ch.filter)) {
        return verb_refuse(
            v, "all",
            CODED("queue.needs_selection",
                  "say which mail to change: specify a message id, filters or --all; --all cannot be combined "
                  "with an id or a filter"));
    }
    TRY(state_check(v, &ch));
    if (ch.filter.senders != NULL && ch.filter.kinds == 0 &&
        (how == PB__OP_QUEUE_CHANGE__HOW__DROP || how == PB__OP_QUEUE_CHANGE__HOW__BOUNCE)) {
        ch.filter.senders->with_forwards = false; /* Other people wrote that mail, so it is spared. */
    }
    if (releases_accounts(&ch)) {
        released = verb_queue_release_accounts(v, ch.filter.from, &ch.accounts);
    }
    if (verb_queue_changes_tenant(&ch)) {
        TRY(tenant_change_begin(v, &ch));
    }
    const enum err changed = verb_queue_shards(v, change_shard, &ch);
    change_give(v, &ch);
    TRY(changed);
    TRY(verb_fail_quietly(v, released));
    return change_advise(v, &ch);
}
