/* The commands that change queued mail: each page of the selection becomes one OpQueueChange. */
#include <inttypes.h>
#include <stdio.h>

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/sending/queue.h"
#include "deploy/program/ctl/ctl_text.h"

#define STATE(name) (1u << PB__QUEUE_ITEM__STATE__##name)
#define STATES_OF_MAIL (STATE(READY) | STATE(WAITING) | STATE(SENDING) | STATE(HELD))

static const struct action {
    const char *command;
    const char *done;
    unsigned states; /* of the parcels that it can change */
} actions[] = {
    [PB__OP_QUEUE_CHANGE__HOW__HOLD] = {"queue hold", "held", STATES_OF_MAIL},
    [PB__OP_QUEUE_CHANGE__HOW__RELEASE] = {"queue release", "released", STATE(HELD) | STATE(SENDING)},
    [PB__OP_QUEUE_CHANGE__HOW__RETRY] = {"queue retry", "due now", STATE(WAITING) | STATE(NOTICE)},
    [PB__OP_QUEUE_CHANGE__HOW__DROP] = {"queue drop", "dropped", STATES_OF_MAIL | STATE(NOTICE)},
    [PB__OP_QUEUE_CHANGE__HOW__BOUNCE] = {"queue bounce", "bounced", STATES_OF_MAIL},
};

struct change {
    Pb__OpQueueChange__How how;
    const struct action *action;
    const char *reason;
    const char *selection; /* the id or the filters, as they were typed */
    Pb__QueueFilter filter;
    uint64_t chosen; /* recipients in the operation that is being made */
    /* What happened. */
    bool found;
    bool met_held_account;
    uint64_t accounts;
    uint64_t recipients;
    uint64_t pending; /* parcels */
    uint64_t busy;    /* parcels */
};

static bool change_takes(const struct change *ch, const Pb__QueueItem *item)
{
    if (item->account_held && ch->how == PB__OP_QUEUE_CHANGE__HOW__RELEASE) {
        return false;
    }
    return (unsigned)item->state < VERB_QUEUE_STATES && (ch->action->states & (1u << item->state)) != 0;
}

/* One line for each operation, of up to a page of parcels. `ctl trace` has each message's own record. */
static void change_audit(struct verb *v, struct change *ch)
{
    const char *after = ch->action->done;
    if (ch->reason != NULL) {
        after = arena_printf(&v->arena, "%s reason=%s", after, ch->reason);
    }
    verb_audit(v, ch->selection, arena_printf(&v->arena, "recipients=%" PRIu64, ch->chosen), after);
    ch->chosen = 0;
}

static enum err change_commit(struct verb *v, struct shard_id shard, struct change *ch, Pb__OpQueueChange *op)
{
    ProtobufCMessage *reply = NULL;
    if (op->n_refs == 0) {
        return OK;
    }
    op->how = ch->how;
    op->reason = (char *)(uintptr_t)ch->reason;
    change_audit(v, ch);
    TRY(verb_call(v, shard, (struct account_id){0}, METHOD_QUEUE_CHANGE, &op->base, &reply));
    const Pb__OpQueueChangeResult *result = (const Pb__OpQueueChangeResult *)(const void *)reply;
    ch->recipients += result->recipients;
    ch->pending += result->pending;
    ch->busy += result->busy;
    op->n_refs = 0;
    return OK;
}

static enum err change_page(struct verb *v, struct shard_id shard, const void *page, void *user)
{
    const Pb__ReadQueueListResult *r = page;
    struct change *ch = user;
    Pb__OpQueueChange op = PB__OP_QUEUE_CHANGE__INIT;
    op.refs = arena_calloc(&v->arena, r->n_items + 1, sizeof(Pb__QueueRef *));
    if (op.refs == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < r->n_items; i++) {
        const Pb__QueueItem *item = r->items[i];
        char *recipient = item->parcel->rcpts[0]->address;
        ch->found = true;
        ch->met_held_account = ch->met_held_account || item->account_held;
        /* The filter knows both spellings of a domain, and an operation only the one that it names. */
        if (ch->filter.to[0] != '\0' && !slice_ieq_str(slice_str(op.recipient), recipient)) {
            TRY(change_commit(v, shard, ch, &op));
            op.recipient = recipient;
        }
        if (change_takes(ch, item)) {
            op.refs[op.n_refs++] = item->ref;
            ch->chosen += item->parcel->n_rcpts;
        }
    }
    return change_commit(v, shard, ch, &op);
}

static enum err change_shard(struct verb *v, struct shard_id shard, void *user)
{
    struct change *ch = user;
    return verb_queue_parcels(v, shard, &ch->filter, change_page, ch);
}

/* Releasing an account lets all its mail leave, so only a command that selects all of that does it. */
static bool releases_accounts(const struct change *ch)
{
    Pb__QueueFilter rest = ch->filter;
    rest.from = NULL;
    if (ch->filter.from[0] != '\0' && rest.state == PB__QUEUE_ITEM__STATE__HELD) {
        rest.state = PB__QUEUE_ITEM__STATE__ANY;
    }
    return ch->how == PB__OP_QUEUE_CHANGE__HOW__RELEASE && verb_queue_filter_is_empty(&rest);
}

static void change_print(struct verb *v, const struct change *ch)
{
    if (ctl_out_form(v) == CTL_JSON) {
        ctl_out_object(v);
        CTL_FIELDS(v, {CTL_NUMBER("recipients", ch->recipients)}, {CTL_NUMBER("accounts", ch->accounts)},
                   {CTL_NUMBER("pending", ch->pending)}, {CTL_NUMBER("busy", ch->busy)});
        ctl_out_end(v);
        return;
    }
    if (ch->recipients > 0 || ch->accounts == 0) {
        printf("recipients %s: %" PRIu64 "\n", ch->action->done, ch->recipients);
    }
    if (ch->pending > 0) {
        printf("parcels that are being sent, and are %s if that attempt fails: %" PRIu64 "\n", ch->action->done,
               ch->pending);
    }
}

/* Says what is left to do, and returns the exit status. */
static int change_advise(const struct change *ch)
{
    const char *what = ch->action->command;
    bool wants_sending = ch->how == PB__OP_QUEUE_CHANGE__HOW__RELEASE || ch->how == PB__OP_QUEUE_CHANGE__HOW__RETRY;
    bool by_id = ch->filter.id[0] != '\0';
    if (by_id && !ch->found) {
        return old_missing(what, ch->filter.id, ERR_NOTFOUND, VERB_QUEUE_NO_MESSAGE);
    }
    if (ch->met_held_account) {
        fprintf(stderr,
                "pillarbox ctl: %s: a held account stays held, and sends nothing until `pillarbox ctl queue release "
                "--from USER` (`pillarbox ctl queue status` names it)\n",
                what);
    }
    if (ch->busy > 0) {
        fprintf(stderr,
                "pillarbox ctl: %s: %" PRIu64
                " parcels are being sent or moved, and were not changed: repeat the command\n",
                what, ch->busy);
    }
    return ch->busy > 0 || (ch->met_held_account && wants_sending);
}

struct words {
    int argc;
    char **argv;
};

static enum err words_describe(const void *of, struct buf *out)
{
    const struct words *w = of;
    for (int i = 0; i < w->argc; i++) {
        TRY(buf_printf(out, " %s", w->argv[i]));
    }
    return OK;
}

static int change_read(struct verb *v, int argc, char **argv, struct change *ch)
{
    const char *what = ch->action->command;
    if (!verb_queue_reason(what, &argc, argv, &ch->reason)) {
        return CTL_USAGE;
    }
    ch->selection = verb_text_of(&v->arena, words_describe, &(struct words){argc, argv});
    bool all = ctl_flag(&argc, argv, "--all");
    int status = verb_queue_filter(v, what, argc, argv, &ch->filter);
    if (status == 0 && all != verb_queue_filter_is_empty(&ch->filter)) {
        fprintf(stderr, "pillarbox ctl: %s: say which mail: by an id or filters, or else by --all\n", what);
        return CTL_USAGE;
    }
    return status;
}

int verb_queue_change(struct verb *v, Pb__OpQueueChange__How how, int argc, char **argv)
{
    struct change ch = {.how = how, .action = &actions[how]};
    int status = change_read(v, argc, argv, &ch);
    if (status != 0) {
        return status;
    }
    if (releases_accounts(&ch)) {
        status = verb_queue_release_accounts(v, ch.filter.from, &ch.accounts);
    }
    status |= verb_queue_shards(v, ch.action->command, change_shard, &ch);
    change_print(v, &ch);
    if (status != 0) {
        return status;
    }
    return change_advise(&ch);
}
