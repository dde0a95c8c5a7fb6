/* Holds and releases a tenant. A setting in the directory makes frontends queue the tenant's new mail as held
 * (frontend/mail/policy/outgoing.h), and queue_change.c sweeps all shards for the mail that is queued already.
 * Repeating an interrupted command completes it. */
#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/verbs/access/access.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/sending/queue_change.h"
#include "frontend/mail/policy/outgoing.h"
#include "proto/base/clock.h"
#include "proto/mail/queue.h"
#include "proto/mail/queue_forward.h"

static bool is_release(const struct queue_change *ch)
{
    return ch->how == PB__OP_QUEUE_CHANGE__HOW__RELEASE;
}

bool verb_queue_changes_tenant(const struct queue_change *ch)
{
    Pb__QueueFilter rest = ch->filter;
    rest.senders = NULL;
    return ch->filter.senders != NULL && verb_queue_filter_is_empty(&rest) &&
           (is_release(ch) || ch->how == PB__OP_QUEUE_CHANGE__HOW__HOLD);
}

/* Returns whether the item is incoming mail for a relayed domain. A tenant's hold does not stop such mail. */
static bool is_relayed(const Pb__QueueItem *item)
{
    return outgoing_is_relayed(item->message->originator, item->parcel->rcpts[0]->address);
}

/* A release ends only the tenant's hold, and leaves mail alone that is held for another reason. A hold also covers the
 * parcels of held accounts, which would otherwise leave when their account is released. */
static bool tenant_sweep_selects(const struct queue_change *ch, const Pb__QueueItem *item)
{
    const bool leased = item->state == PB__QUEUE_ITEM__STATE__SENDING;
    const char *last_reply = verb_queue_reply_or_empty(item->parcel->reply)->text;
    const bool marked = queue_hold_is_tenants(item->held) || (leased && queue_hold_is_tenants(last_reply));
    if (is_release(ch)) {
        return marked;
    }
    return !marked && !is_relayed(item) && item->state != PB__QUEUE_ITEM__STATE__NOTICE &&
           (item->state != PB__QUEUE_ITEM__STATE__HELD || item->account_held);
}

/* Checks mail that a tenant's hold has stopped. If its domain is not hosted any more, the tenant may have renamed it,
 * and may still be on hold. But no tenant selects the mail of a removed user, so naming that sender releases it. */
static enum err lost_domain_blocks(struct verb *v, struct shard_id shard, const struct queue_change *ch,
                                   const Pb__QueueItem *item, bool *out)
{
    const Pb__HostedDomain *domain = NULL;
    const Pb__ReadAccountResult *sender = NULL;
    Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
    req.account = item->ref != NULL ? item->ref->account : item->sender_account;
    TRY(store_optional(verb_domain_owner(v, item->message->originator, &domain)));
    *out = domain == NULL;
    if (!*out || ch->filter.from[0] == '\0') {
        return OK;
    }
    if (req.account == 0 && item->message->author != NULL) {
        req.account = item->message->author->account;
    }
    if (req.account != 0) {
        TRY(store_optional(verb_call(v, shard, (struct account_id){req.account}, rpc_account(&req, &sender))));
    }
    *out = sender != NULL;
    return OK;
}

enum err verb_queue_tenant_blocks(struct verb *v, struct shard_id shard, struct queue_change *ch,
                                  const Pb__QueueItem *item, bool *out)
{
    struct backend *backend;
    const bool is_named = ch->filter.id[0] != '\0' || (ch->filter.senders != NULL && !ch->whole_tenant);
    *out = ch->whole_tenant && !tenant_sweep_selects(ch, item);
    if (*out || !is_release(ch) || is_named || item->state == PB__QUEUE_ITEM__STATE__NOTICE) {
        return OK;
    }
    TRY(verb_backend(v, &backend));
    TRY(outgoing_queued_is_held(backend, item->message, item->parcel->rcpts[0]->address, out));
    if (!*out && !ch->whole_tenant && (item->message->flags & QUEUE_FLAG_FORWARDED) == 0 &&
        strcmp(item->held, QUEUE_TENANT_HOLD_REASON) == 0) {
        TRY(lost_domain_blocks(v, shard, ch, item, out));
    }
    ch->met_held_tenant = ch->met_held_tenant || *out;
    return OK;
}

/* --- the setting --- */

enum err verb_queue_tenant_guard(struct verb *v, const char *param)
{
    Pb__Setting *hold = NULL;
    char name[24];
    if (!verb_is_scoped(v) || verb_principal(v)->tenant_id == 0) {
        return OK;
    }
    const enum err e = verb_require(v, FEATURE_TENANT_HOLD);
    if (e == ERR_UNSUPPORTED) { /* Such a cluster has no held tenants. */
        return OK;
    }
    TRY(e);
    snprintf(name, sizeof(name), "%" PRIu64, verb_principal(v)->tenant_id);
    TRY(verb_setting_get(v, PB__SETTING_KIND__SETTING_TENANT_HOLD, name, &hold));
    if (hold == NULL) {
        return OK;
    }
    verb_code(v, "sending_restricted");
    return verb_fail(v, ERR_PERM, param,
                     CODED("tenant_held", "your outgoing mail is on hold, so only your provider can do this"));
}

struct tenant_hold_change {
    const char *tenant;
    const struct queue_change *command;
    Pb__TenantHold value;
};

static const char *tenant_hold_words(struct verb *v, const Pb__TenantHold *hold)
{
    if (hold == NULL) {
        return "held=no";
    }
    return arena_printf(&v->arena, "held=yes reason=%s", hold->reason);
}

/* ERR_EXISTS: the tenant is released already. */
static enum err tenant_hold_edit(struct verb *v, Pb__OpSettingSet *op, void *change)
{
    struct tenant_hold_change *c = change;
    const Pb__TenantHold *old = op->setting->tenant_hold;
    op->remove = is_release(c->command);
    op->setting->tenant_hold = NULL;
    if (op->remove && old == NULL) {
        return ERR_EXISTS;
    }
    if (!op->remove) {
        if (old != NULL) {
            c->value = *old;
        }
        c->value.reason = (char *)(uintptr_t)verb_text_or(v, "reason", c->value.reason);
        op->setting->tenant_hold = &c->value;
    }
    verb_audit(v, c->tenant, tenant_hold_words(v, old), tenant_hold_words(v, op->setting->tenant_hold));
    verb_audit_scope(v, c->tenant, NULL);
    return OK;
}

enum err verb_queue_tenant_store(struct verb *v, const char *tenant, const struct queue_change *ch)
{
    struct tenant_hold_change c = {tenant, ch, PB__TENANT_HOLD__INIT};
    const Pb__Tenant *t;
    c.value.reason = (char *)(uintptr_t) "held by the operator";
    c.value.since_ms = clock_wall_ms(clock_system());
    TRY(verb_tenant_get(v, tenant, &t));
    const char *name = arena_printf(&v->arena, "%" PRIu64, t->id);
    TRY_ALLOC(name);
    const enum err e = verb_setting_change(v, PB__SETTING_KIND__SETTING_TENANT_HOLD, name, tenant_hold_edit, &c);
    if (e == ERR_EXISTS) {
        return OK;
    }
    return e;
}

/* --- the list --- */

const struct verb_cell verb_queue_held_tenant_cells[] = {
    {"tenant", CELL_TEXT, "Name of the tenant whose outgoing mail is on hold.", .title = "held tenant"},
    {"since", CELL_TIME_MS, "Time at which the tenant's outgoing mail was put on hold."},
    {"reason", CELL_TEXT, "Reason that the provider gave for holding the tenant's outgoing mail."},
    {NULL},
};

static enum err held_tenant_emit(struct verb *v, const Pb__Setting *setting, void *unused)
{
    const Pb__TenantHold *hold = setting->tenant_hold;
    const Pb__Tenant *t = NULL;
    uint64_t id;
    char since[32];
    (void)unused;
    TRY(slice_u64(slice_str(setting->name), &id));
    if (!verb_is_scoped(v) || verb_principal(v)->tenant_id == id) {
        TRY(store_optional(verb_tenant_by_id(v, id, &t)));
    }
    if (t == NULL) {
        return OK;
    }
    const char *reason = hold->reason;
    if (!verb_has_role(v, ROLE_TENANT)) { /* A reseller's domains belong to different customers. */
        reason = QUEUE_TENANT_HOLD_REASON;
    }
    VERB_ROW(v, {"tenant", .text = t->name}, {"since", .number = hold->since_ms}, {"reason", .text = reason});
    if (verb_form(v) == FORM_LINES) {
        verb_say(v, CODED("queue.held_tenant tenant since comment", "held tenant: %s since %s: %s"), t->name,
                 verb_queue_time(hold->since_ms, since), verb_safe(&v->arena, reason));
    }
    return OK;
}

enum err verb_queue_held_tenants_emit(struct verb *v)
{
    const enum err e = verb_require(v, FEATURE_TENANT_HOLD);
    if (e == ERR_UNSUPPORTED) { /* Such a cluster has no held tenants. */
        return OK;
    }
    TRY(e);
    return verb_setting_list(v, PB__SETTING_KIND__SETTING_TENANT_HOLD, held_tenant_emit, NULL);
}
