/* The commands that change queued mail: each page of the selection becomes one OpQueueChange. */
#include <inttypes.h>
#include <stdio.h>

#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/ctl/ctl_queue.h"
#include "deploy/program/ctl/ctl_text.h"

#define STATE(name) (1u << PB__QUEUE_ITEM__STATE__##name)
#define STATES_OF_MAIL (STATE(READY) | STATE(WAITING) | STATE(SENDING) | STATE(HELD))

static const struct verb {
    const char *command;
    const char *done;
    unsigned states; /* of the parcels that it can change */
} verbs[] = {
    [PB__OP_QUEUE_CHANGE__HOW__HOLD] = {"queue hold", "held", STATES_OF_MAIL},
    [PB__OP_QUEUE_CHANGE__HOW__RELEASE] = {"queue release", "released", STATE(HELD) | STATE(SENDING)},
    [PB__OP_QUEUE_CHANGE__HOW__RETRY] = {"queue retry", "due now", STATE(WAITING) | STATE(NOTICE)},
    [PB__OP_QUEUE_CHANGE__HOW__DROP] = {"queue drop", "dropped", STATES_OF_MAIL | STATE(NOTICE)},
    [PB__OP_QUEUE_CHANGE__HOW__BOUNCE] = {"queue bounce", "bounced", STATES_OF_MAIL},
};

struct change {
    Pb__OpQueueChange__How how;
    const struct verb *verb;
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
    return (unsigned)item->state < CTL_QUEUE_STATES && (ch->verb->states & (1u << item->state)) != 0;
}

/* One line for each operation, of up to a page of parcels. `ctl trace` has each message's own record. */
static void change_audit(struct ctl *c, struct change *ch)
{
    const char *after = ch->verb->done;
    if (ch->reason != NULL) {
        after = arena_printf(&c->arena, "%s reason=%s", after, ch->reason);
    }
    ctl_audit(c, ch->selection, arena_printf(&c->arena, "recipients=%" PRIu64, ch->chosen), after);
    ch->chosen = 0;
}

static enum err change_commit(struct ctl *c, struct shard_id shard, struct change *ch, Pb__OpQueueChange *op)
{
    ProtobufCMessage *reply = NULL;
    if (op->n_refs == 0) {
        return OK;
    }
    op->how = ch->how;
    op->reason = (char *)(uintptr_t)ch->reason;
    change_audit(c, ch);
    TRY(ctl_call(c, shard, (struct account_id){0}, METHOD_QUEUE_CHANGE, &op->base, &reply));
    const Pb__OpQueueChangeResult *result = (const Pb__OpQueueChangeResult *)(const void *)reply;
    ch->recipients += result->recipients;
    ch->pending += result->pending;
    ch->busy += result->busy;
    op->n_refs = 0;
    return OK;
}

static enum err change_page(struct ctl *c, struct shard_id shard, const void *page, void *user)
{
    const Pb__ReadQueueListResult *r = page;
    struct change *ch = user;
    Pb__OpQueueChange op = PB__OP_QUEUE_CHANGE__INIT;
    op.refs = arena_calloc(&c->arena, r->n_items + 1, sizeof(Pb__QueueRef *));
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
            TRY(change_commit(c, shard, ch, &op));
            op.recipient = recipient;
        }
        if (change_takes(ch, item)) {
            op.refs[op.n_refs++] = item->ref;
            ch->chosen += item->parcel->n_rcpts;
        }
    }
    return change_commit(c, shard, ch, &op);
}

static enum err change_shard(struct ctl *c, struct shard_id shard, void *user)
{
    struct change *ch = user;
    return ctl_queue_parcels(c, shard, &ch->filter, change_page, ch);
}

/* Releasing an account lets all its mail leave, so only a command that selects all of that does it. */
static bool releases_accounts(const struct change *ch)
{
    Pb__QueueFilter rest = ch->filter;
    rest.from = NULL;
    if (ch->filter.from[0] != '\0' && rest.state == PB__QUEUE_ITEM__STATE__HELD) {
        rest.state = PB__QUEUE_ITEM__STATE__ANY;
    }
    return ch->how == PB__OP_QUEUE_CHANGE__HOW__RELEASE && ctl_queue_filter_is_empty(&rest);
}

static void change_print(struct ctl *c, const struct change *ch)
{
    if (ctl_out_form(c) == CTL_JSON) {
        ctl_out_object(c);
        CTL_FIELDS(c, {CTL_NUMBER("recipients", ch->recipients)}, {CTL_NUMBER("accounts", ch->accounts)},
                   {CTL_NUMBER("pending", ch->pending)}, {CTL_NUMBER("busy", ch->busy)});
        ctl_out_end(c);
        return;
    }
    if (ch->recipients > 0 || ch->accounts == 0) {
        printf("recipients %s: %" PRIu64 "\n", ch->verb->done, ch->recipients);
    }
    if (ch->pending > 0) {
        printf("parcels that are being sent, and are %s if that attempt fails: %" PRIu64 "\n", ch->verb->done,
               ch->pending);
    }
}

/* Says what is left to do, and returns the exit status. */
static int change_advise(const struct change *ch)
{
    const char *what = ch->verb->command;
    bool wants_sending = ch->how == PB__OP_QUEUE_CHANGE__HOW__RELEASE || ch->how == PB__OP_QUEUE_CHANGE__HOW__RETRY;
    bool by_id = ch->filter.id[0] != '\0';
    if (by_id && !ch->found) {
        return ctl_missing(what, ch->filter.id, ERR_NOTFOUND, CTL_QUEUE_NO_MESSAGE);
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

static int change_read(struct ctl *c, int argc, char **argv, struct change *ch)
{
    const char *what = ch->verb->command;
    if (!ctl_queue_reason(what, &argc, argv, &ch->reason)) {
        return CTL_USAGE;
    }
    ch->selection = ctl_text_of(&c->arena, words_describe, &(struct words){argc, argv});
    bool all = ctl_flag(&argc, argv, "--all");
    int status = ctl_queue_filter(c, what, argc, argv, &ch->filter);
    if (status == 0 && all != ctl_queue_filter_is_empty(&ch->filter)) {
        fprintf(stderr, "pillarbox ctl: %s: say which mail: by an id or filters, or else by --all\n", what);
        return CTL_USAGE;
    }
    return status;
}

int ctl_queue_change(struct ctl *c, Pb__OpQueueChange__How how, int argc, char **argv)
{
    struct change ch = {.how = how, .verb = &verbs[how]};
    int status = change_read(c, argc, argv, &ch);
    if (status != 0) {
        return status;
    }
    if (releases_accounts(&ch)) {
        status = ctl_queue_release_accounts(c, ch.filter.from, &ch.accounts);
    }
    status |= ctl_queue_shards(c, ch.verb->command, change_shard, &ch);
    change_print(c, &ch);
    if (status != 0) {
        return status;
    }
    return change_advise(&ch);
}
