/* The actions and duplicate records of a run: their limits, which ones are the same, and which exclude each other. */
#include "frontend/sieve/engine/sieve_flags.h"
#include "frontend/sieve/engine/sieve_machine.h"
#include "proto/base/minmax.h"

#define ACTIONS_ROOM_MIN 2
#define DUP_RECORDS_ROOM_MIN 4
#define STEPS_OF_A_COMPARISON 50

/* A new array with room for `room` items, and the first n of the old one in it. */
static void *array_moved(struct arena *arena, const void *old, size_t n, size_t room, size_t item_bytes)
{
    void *items = arena_alloc(arena, room * item_bytes);
    if (items != NULL && n > 0) {
        memcpy(items, old, n * item_bytes);
    }
    return items;
}

static enum err actions_move(struct sieve_decision *decision, struct arena *arena, uint32_t room)
{
    struct sieve_action *actions = array_moved(arena, decision->actions, decision->n_actions, room, sizeof(*actions));
    TRY_ALLOC(actions);
    decision->actions = actions;
    decision->actions_room = room;
    return OK;
}

static enum err dup_records_move(struct sieve_decision *decision, struct arena *arena, uint32_t room)
{
    struct sieve_dup_record *dup_records =
        array_moved(arena, decision->dup_records, decision->n_dup_records, room, sizeof(*dup_records));
    TRY_ALLOC(dup_records);
    decision->dup_records = dup_records;
    decision->dup_records_room = room;
    return OK;
}

enum err sieve_decision_init(struct sieve_decision *decision, struct arena *arena)
{
    *decision = (struct sieve_decision){.keeps = true};
    return actions_move(decision, arena, 1);
}

enum err sieve_decision_fork(struct sieve_decision *decision, struct arena *arena)
{
    if (decision->dup_records != NULL) {
        TRY(dup_records_move(decision, arena, decision->dup_records_room));
    }
    return actions_move(decision, arena, u32_max(decision->actions_room, ACTIONS_ROOM_MIN));
}

/* RFC 5429, 2.4, and RFC 5230, 4.7. */
static bool effects_conflict(enum sieve_effect a, enum sieve_effect b)
{
    return a == SIEVE_REFUSES || b == SIEVE_REFUSES || (a == SIEVE_ANSWERS && b == SIEVE_ANSWERS);
}

enum err sieve_effect_record(struct sieve_call *call)
{
    const struct sieve_command *command = call->command;
    const struct sieve_command **earlier = sieve_machine_of(call)->effects;
    if (command->effect == SIEVE_NO_EFFECT) {
        return OK;
    }
    for (int effect = SIEVE_DELIVERS; effect <= SIEVE_REFUSES; effect++) {
        if (earlier[effect] != NULL && effects_conflict(command->effect, (enum sieve_effect)effect)) {
            return sieve_fail(call, "\"%s\" cannot follow \"%s\" for the same message", command->name,
                              earlier[effect]->name);
        }
    }
    earlier[command->effect] = command;
    return OK;
}

void sieve_implicit_keep_cancel(struct sieve_call *call)
{
    sieve_machine_of(call)->decision.keeps = false;
}

/* RFC 5228, 2.10.3. Edits of the header make no difference (RFC 5293, 7). */
static bool actions_are_same(const struct sieve_action *a, const struct sieve_action *b)
{
    if (a->kind == SIEVE_ACTION_STORE && b->kind == SIEVE_ACTION_STORE) {
        return slice_eq(slice_str(a->copy.mailbox), slice_str(b->copy.mailbox));
    }
    if (a->kind == SIEVE_ACTION_REDIRECT && b->kind == SIEVE_ACTION_REDIRECT) {
        return slice_ieq_str(slice_str(a->to.address), b->to.address);
    }
    return false;
}

/* The last flags win (RFC 5232, 3). */
static void copy_merge(struct sieve_copy *copy, const struct sieve_copy *again)
{
    copy->flags = again->flags;
    copy->wants_junk = copy->wants_junk || again->wants_junk;
    if (again->create && !copy->create) {
        copy->create = true;
        copy->special_use = again->special_use;
    }
}

static bool is_notification(const struct sieve_action *action)
{
    return action->kind == SIEVE_ACTION_GENERATED && action->generated.kind == SIEVE_GENERATED_NOTIFY;
}

static enum err action_limits_check(const struct sieve_call *call, const struct sieve_action *action)
{
    const struct sieve_decision *decision = &sieve_machine_of(call)->decision;
    const struct sieve_limits *limits = call->eval->limits;
    uint32_t redirects = 0;
    uint32_t notifications = 0;
    for (uint32_t i = 0; i < decision->n_actions; i++) {
        redirects += decision->actions[i].kind == SIEVE_ACTION_REDIRECT;
        notifications += is_notification(&decision->actions[i]);
    }
    if (action->kind == SIEVE_ACTION_REDIRECT && redirects >= limits->redirects) {
        return sieve_fail(call, "too many redirects for one message: the limit is %u", limits->redirects);
    }
    if (is_notification(action) && notifications >= limits->notifications) {
        return sieve_fail(call, "too many notifications for one message: the limit is %u", limits->notifications);
    }
    if (decision->n_actions >= limits->actions) {
        return sieve_fail(call, "too many actions for one message: the limit is %u", limits->actions);
    }
    return OK;
}

enum err sieve_action_add(struct sieve_call *call, const struct sieve_action *action)
{
    struct sieve_decision *decision = &sieve_machine_of(call)->decision;
    TRY(sieve_charge(call,
                     (uint64_t)decision->n_actions * (STEPS_OF_A_COMPARISON + slice_str(action->copy.mailbox).n)));
    for (uint32_t i = 0; i < decision->n_actions; i++) {
        if (actions_are_same(&decision->actions[i], action)) {
            copy_merge(&decision->actions[i].copy, &action->copy);
            return OK;
        }
    }
    TRY(action_limits_check(call, action));
    if (decision->n_actions + 1 == decision->actions_room) {
        TRY(actions_move(decision, call->eval->arena, 2 * decision->actions_room));
    }
    struct sieve_action *added = &decision->actions[decision->n_actions++];
    *added = *action;
    added->script = call->eval->script;
    added->line = call->line;
    added->header = call->eval->header;
    added->by_owner = call->eval->in_owners_script;
    if (call->eval->owner_added_fields) {
        added->header_before_owner = call->eval->header_before_owner;
    }
    bool is_keep = action->kind == SIEVE_ACTION_STORE && action->copy.mailbox == NULL;
    if (is_keep && call->eval->facts->occasion == SIEVE_AT_IMAP_EVENT) {
        added->header = call->eval->message->header; /* RFC 6785, 3.1 */
    }
    return OK;
}

const struct sieve_action *sieve_actions(const struct sieve_call *call, uint32_t *out_n)
{
    *out_n = sieve_machine_of(call)->decision.n_actions;
    return sieve_machine_of(call)->decision.actions;
}

enum err sieve_copy_store(struct sieve_call *call, struct sieve_copy copy)
{
    if (copy.flags == NULL) {
        TRY(sieve_flags_now(sieve_machine_of(call), &copy.flags));
    }
    return sieve_action_add(call, &(struct sieve_action){.kind = SIEVE_ACTION_STORE, .copy = copy});
}

static void vacation_withdraw(struct sieve_decision *decision)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < decision->n_actions; i++) {
        if (!sieve_action_is_of_vacation(&decision->actions[i])) {
            decision->actions[n++] = decision->actions[i];
        }
    }
    decision->n_actions = n;
}

enum err sieve_refusal_add(struct sieve_call *call, struct sieve_action action)
{
    const char *reason;
    vacation_withdraw(&sieve_machine_of(call)->decision);
    TRY(sieve_text_keep(call, call->positions[0].text, &reason));
    action.reason = slice_make(reason, call->positions[0].text.n);
    sieve_implicit_keep_cancel(call);
    return sieve_action_add(call, &action);
}

enum err sieve_dup_record_add(struct sieve_call *call, struct sieve_dup_record dup_record)
{
    struct sieve_decision *decision = &sieve_machine_of(call)->decision;
    TRY(sieve_charge(call, decision->n_dup_records * (STEPS_OF_A_COMPARISON + dup_record.key.n / 8)));
    for (uint32_t i = 0; i < decision->n_dup_records; i++) {
        if (slice_eq(decision->dup_records[i].key, dup_record.key)) {
            decision->dup_records[i].seconds = dup_record.seconds;
            decision->dup_records[i].renew |= dup_record.renew;
            return OK;
        }
    }
    if (decision->n_dup_records >= call->eval->limits->actions) {
        return sieve_fail(call, "too many duplicate-tracking records for one message: the limit is %u",
                          call->eval->limits->actions);
    }
    if (decision->n_dup_records == decision->dup_records_room) {
        TRY(dup_records_move(decision, call->eval->arena,
                             u32_max(2 * decision->dup_records_room, DUP_RECORDS_ROOM_MIN)));
    }
    const char *key;
    TRY(sieve_text_keep(call, dup_record.key, &key));
    dup_record.key.p = (const uint8_t *)key;
    decision->dup_records[decision->n_dup_records++] = dup_record;
    return OK;
}
