/* OpTenantSet: makes, replaces or removes a tenant. ERR_STALE, ERR_NOTFOUND, ERR_NONEMPTY, ERR_INVAL. */
#include <stdio.h>

#include "proto/base/minmax.h"
#include "storage/apply/context/op.h"
#include "storage/directory/settings.h"
#include "storage/directory/tenants.h"
#include "storage/directory/tokens.h"
#include "storage/directory/usage_records.h"

struct tenant_set_plan {
    struct dir_tenant old; /* id 0: there is none */
    struct dir_serials serials;
};

static enum err tenant_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpTenantSet *req = request;
    struct tenant_set_plan *p = plan;
    if (req->tenant == NULL || !dir_tenant_name_valid(slice_str(req->tenant->name)) ||
        !dir_external_id_valid(slice_str(req->tenant->external_id))) {
        return ERR_INVAL;
    }
    TRY(store_optional(dir_tenant_find(&ox->store, slice_str(req->tenant->name), &p->old)));
    if (req->remove && p->old.id == 0) {
        return ERR_NOTFOUND;
    }
    if (req->tenant->version != p->old.version) {
        return ERR_STALE;
    }
    if (req->remove && p->old.usage.of[DIR_DOMAINS] > 0) {
        return ERR_NONEMPTY;
    }
    return dir_serials_get(&ox->store, &p->serials);
}

static enum err usage_note(struct op_context *ox, const struct dir_tenant *t)
{
    if (ox->head.level < LEVEL_USAGE_RECORDS) {
        return OK;
    }
    return dir_usage_note_users(&ox->store, t, t->usage.of[DIR_USERS], ox->head.entry_ms);
}

static void tenant_fill(const Pb__Tenant *from, struct dir_tenant *io)
{
    const Pb__TenantLimits none = PB__TENANT_LIMITS__INIT;
    const Pb__TenantLimits *limits = from->limits;
    if (limits == NULL) {
        limits = &none;
    }
    io->suspended = from->suspended;
    io->limits[DIR_DOMAINS] = limits->domains;
    io->limits[DIR_USERS] = limits->users;
    io->limits[DIR_ALIASES] = limits->aliases;
    io->limits[DIR_QUOTA_BYTES] = limits->quota_bytes;
    snprintf(io->name, sizeof(io->name), "%s", from->name);
    snprintf(io->external_id, sizeof(io->external_id), "%s", from->external_id);
}

static enum err tenant_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpTenantSet *req = request;
    struct tenant_set_plan *p = plan;
    struct dir_tenant t = p->old;
    (void)result;
    ox->changed = true;
    if (t.id != 0) {
        TRY(dir_tenant_del(&ox->store, &t));
    } else {
        const bool from_time = req->id_from_time && ox->head.level >= LEVEL_USAGE_RECORDS;
        t.id = p->serials.last = u64_max(p->serials.last + 1, from_time ? ox->head.entry_ms : 0);
        t.created_s = op_wall_s(ox);
    }
    if (req->remove) {
        TRY(usage_note(ox, &t));
        TRY(dir_tokens_del_at(&ox->store, (struct dir_token_place){PB__TOKEN_ROLE__TOKEN_TENANT, slice_str(t.name)}));
        return dir_settings_del_tenant(&ox->store, t.id);
    }
    tenant_fill(req->tenant, &t);
    t.version = ox->pos.index;
    p->serials.suspensions += t.suspended && !p->old.suspended;
    if (p->old.suspended && !t.suspended && ox->head.level >= LEVEL_SECURE_ACCOUNT) {
        t.resumed_ms = u64_max(ox->head.entry_ms, t.resumed_ms + 1); /* sessions end by its change */
    }
    TRY(dir_serials_put(&ox->store, &p->serials));
    TRY(usage_note(ox, &t));
    return dir_tenant_put(&ox->store, &t);
}

STORAGE_OP(tenant_set) = {
    .method = METHOD_TENANT_SET, /* not `grows`: a tenant that fills the disks must be suspended */
    .level = LEVEL_TENANTS,
    .plan_bytes = sizeof(struct tenant_set_plan),
    .prepare = tenant_set_prepare,
    .commit = tenant_set_commit,
};
