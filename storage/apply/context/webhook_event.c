#include "storage/apply/context/webhook_event.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/directory/pending.h"
#include "storage/directory/renamed.h"
#include "storage/mailbox/dup_records.h"
#include "storage/mailbox/secret.h"
#include "storage/outbox/outbox.h"

#define CLOCKS_DIFFER_MS (60 * 1000) /* those of two shards' leaders */

enum err webhook_event_init(struct op_context *ox, Pb__WebhookEvent__Type type, Pb__WebhookEvent *out)
{
    const struct u128 random = op_new_id(ox);
    uint8_t *id = arena_dup(ox->arena, random.b, WEBHOOK_EVENT_ID_BYTES);
    TRY_ALLOC(id);
    put_be64(id, ox->head.entry_ms << 16);
    put_be32(id + 6, (uint32_t)ox->pos.index);
    put_be16(id + 10, (uint16_t)ox->ids);
    pb__webhook_event__init(out);
    out->id = pb_bytes(slice_make(id, WEBHOOK_EVENT_ID_BYTES));
    out->type = type;
    return OK;
}

/* --- the directory --- */

enum err webhook_event_queue(struct op_context *ox, Pb__WebhookEvent *event, Pb__Webhook *io)
{
    Pb__WebhookDelivery d = PB__WEBHOOK_DELIVERY__INIT;
    d.event = event;
    d.state = WEBHOOK_WAITING;
    d.version = ox->pos.index;
    d.due_ms = ox->head.entry_ms;
    TRY(webhook_delivery_add(&ox->store, io, &d));
    return webhook_put(&ox->store, io);
}

/* An outbox repeats its rows, and a webhook that was made meanwhile has not asked for those. */
static bool event_predates(const struct op_context *ox, const Pb__WebhookEvent *event, const Pb__Webhook *w)
{
    return webhook_event_ms(event) + CLOCKS_DIFFER_MS < u64_min(w->created_ms, ox->head.entry_ms);
}

enum err webhook_event_publish(struct op_context *ox, Pb__WebhookEvent *event)
{
    struct webhooks all;
    SCOPED_ARENA(arena, WEBHOOKS_ARENA_BYTES);
    TRY(webhooks_get(&ox->store, &arena, &all));
    for (size_t i = 0; i < all.n; i++) {
        if (webhook_wants(all.at[i], event->type) && !event_predates(ox, event, all.at[i])) {
            TRY(webhook_event_queue(ox, event, all.at[i]));
        }
    }
    return OK;
}

/* ERR_NOTFOUND: nobody would get an event. */
static enum err webhooks_require(const struct op_context *ox)
{
    bool exist = false;
    if (ox->head.level >= LEVEL_WEBHOOKS) {
        TRY(webhooks_exist(&ox->store, &exist));
    }
    return exist ? OK : ERR_NOTFOUND;
}

/* Tenant 0 leaves *out alone. */
static enum err tenant_describe(struct op_context *ox, uint64_t id, Pb__WebhookTenant **out)
{
    if (id == 0) {
        return OK;
    }
    struct dir_tenant *row = arena_alloc(ox->arena, sizeof(*row));
    Pb__WebhookTenant *tenant = arena_alloc(ox->arena, sizeof(*tenant));
    if (row == NULL || tenant == NULL) {
        return ERR_NOMEM;
    }
    TRY(store_required(dir_tenant_get(&ox->store, id, row)));
    pb__webhook_tenant__init(tenant);
    tenant->id = id;
    tenant->name = row->name;
    tenant->external_id = row->external_id;
    *out = tenant;
    return OK;
}

static enum err user_describe(struct op_context *ox, const struct dir_name *name, char **out_address,
                              Pb__WebhookTenant **out_tenant)
{
    struct dir_domain domain;
    TRY(store_required(dir_domain_get(&ox->store, name->domain, &domain)));
    *out_address = dir_name_text(ox->arena, name);
    TRY_ALLOC(*out_address);
    return tenant_describe(ox, domain.tenant, out_tenant);
}

enum err webhook_event_user(struct op_context *ox, Pb__WebhookEvent__Type type, struct account_id account,
                            const struct dir_name *name, const struct dir_name *previous)
{
    Pb__WebhookEvent event;
    enum err e = webhooks_require(ox);
    if (e != OK) {
        return store_optional(e);
    }
    TRY(webhook_event_init(ox, type, &event));
    event.account = account.v;
    TRY(user_describe(ox, name, &event.name, &event.tenant));
    if (previous != NULL) {
        TRY(user_describe(ox, previous, &event.previous_name, &event.previous_tenant));
    }
    return webhook_event_publish(ox, &event);
}

static enum err domain_publish(struct op_context *ox, Pb__WebhookEvent__Type type, struct slice domain,
                               const struct dir_domain *row, uint64_t previous_tenant)
{
    Pb__WebhookEvent event;
    TRY(webhook_event_init(ox, type, &event));
    event.name = arena_slice_str(ox->arena, domain);
    TRY_ALLOC(event.name);
    event.pending = dir_state_is_unproven(row->proof.state);
    TRY(tenant_describe(ox, row->tenant, &event.tenant));
    TRY(tenant_describe(ox, previous_tenant, &event.previous_tenant));
    return webhook_event_publish(ox, &event);
}

enum err webhook_event_domain(struct op_context *ox, struct slice domain, const struct dir_domain *row)
{
    struct dir_domain stored;
    enum err e = webhooks_require(ox);
    if (e != OK) {
        return store_optional(e);
    }
    e = dir_domain_get(&ox->store, domain, &stored);
    if (e == ERR_NOTFOUND && row != NULL) {
        return domain_publish(ox, PB__WEBHOOK_EVENT__TYPE__DOMAIN_CREATED, domain, row, 0);
    }
    TRY(store_required(e));
    if (row == NULL) {
        return domain_publish(ox, PB__WEBHOOK_EVENT__TYPE__DOMAIN_REMOVED, domain, &stored, 0);
    }
    if (row->tenant != stored.tenant) {
        return domain_publish(ox, PB__WEBHOOK_EVENT__TYPE__DOMAIN_MOVED, domain, row, stored.tenant);
    }
    if (row->proof.state == PB__DOMAIN_STATE__DOMAIN_PROVEN && stored.proof.state != row->proof.state) {
        return domain_publish(ox, PB__WEBHOOK_EVENT__TYPE__DOMAIN_PROVEN, domain, row, 0);
    }
    return OK;
}

/* ERR_NOTFOUND: the user is gone, and the domain is gone too or has had another owner since. ERR_INVAL: a bad name. */
static enum err arrival_describe(struct op_context *ox, Pb__WebhookEvent *io)
{
    struct dir_name name;
    struct dir_domain domain;
    struct dir_account holder = {.account = {0}};
    TRY(dir_name_parse(ox->arena, slice_str(io->name), &name));
    TRY(store_optional(dir_renamed_get(&ox->store, (struct account_id){io->account}, ox->arena, &name)));
    TRY(store_optional(dir_account_get(&ox->store, &name, &holder)));
    TRY(dir_domain_get(&ox->store, name.domain, &domain));
    if (holder.account.v != io->account && domain.since_ms > webhook_event_ms(io)) {
        return ERR_NOTFOUND;
    }
    return user_describe(ox, &name, &io->name, &io->tenant);
}

enum err webhook_event_arrive(struct op_context *ox, const Pb__WebhookEvent *event)
{
    Pb__WebhookEvent described = *event;
    enum err e = arrival_describe(ox, &described);
    if (op_error_is_fatal(e)) {
        return e;
    }
    return webhook_event_publish(ox, &described);
}

/* --- account shards --- */

static enum err account_event_add(struct op_context *ox, struct account_id account, Pb__WebhookEvent *io)
{
    struct secret secret;
    TRY(store_required(secret_get(&ox->store, account, &secret)));
    io->account = account.v;
    io->name = arena_slice_str(ox->arena, secret.name);
    TRY_ALLOC(io->name);
    if (!webhook_event_is_of_account(io)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return outbox_add(&ox->store, OUTBOX_EVENTS, &io->base, ox->head.entry_ms);
}

enum err webhook_event_quota(struct op_context *ox, const struct op_account *a)
{
    static const uint8_t told_key[OUTCOME_KEY_BYTES] = "quota event";
    struct dup_record_row told;
    Pb__WebhookEvent event;
    if (ox->head.level < LEVEL_WEBHOOKS || ox->head.method == METHOD_ARRIVE_END) { /* it was full before its move */
        return OK;
    }
    TRY(dup_record_get(&ox->store, a->id, told_key, ox->head.entry_ms, &told));
    if (told.count > 0) {
        return OK;
    }
    told = (struct dup_record_row){.expires_ms = ox->head.entry_ms + WEBHOOK_DAY_MS, .count = 1, .counts = 1};
    TRY(dup_record_put(&ox->store, a->id, told_key, &told));
    TRY(webhook_event_init(ox, PB__WEBHOOK_EVENT__TYPE__QUOTA_EXCEEDED, &event));
    event.used_bytes = a->row.used_bytes;
    event.quota_bytes = a->row.quota_bytes;
    event.used_messages = a->row.used_messages;
    event.quota_messages = a->row.quota_messages;
    return account_event_add(ox, a->id, &event);
}

enum err webhook_event_hold(struct op_context *ox, struct account_id account, char *reason)
{
    Pb__WebhookEvent event;
    if (ox->head.level < LEVEL_WEBHOOKS || account.v == 0) {
        return OK;
    }
    TRY(webhook_event_init(ox, PB__WEBHOOK_EVENT__TYPE__ACCOUNT_HELD, &event));
    event.reason = reason;
    return account_event_add(ox, account, &event);
}
