#include "deploy/admin/verbs/tenants/write.h"

#include <inttypes.h>

#include "deploy/admin/verbs/access/audit.h"

#define CHANGE_TRIES 50

/* The external id comes last, since it may have spaces. */
static const char *tenant_words(struct verb *v, const Pb__Tenant *t)
{
    static const char *const yes_no[] = {"no", "yes"};
    return arena_printf(&v->arena,
                        "suspended=%s domains=%" PRIu64 " users=%" PRIu64 " aliases=%" PRIu64 " quota_bytes=%" PRIu64
                        " external_id=%s",
                        yes_no[t->suspended != 0], t->limits->domains, t->limits->users, t->limits->aliases,
                        t->limits->quota_bytes, t->external_id);
}

static enum err tenant_write(struct verb *v, const Pb__OpTenantSet *op, const char *before, const char *after)
{
    verb_audit(v, op->tenant->name, before, after);
    verb_audit_scope(v, op->tenant->name, NULL);
    return verb_directory_call(v, rpc_tenant_set(op));
}

static enum err tenant_change_once(struct verb *v, const char *name, verb_tenant_edit edit, bool *out_made)
{
    Pb__TenantLimits limits = PB__TENANT_LIMITS__INIT;
    Pb__Tenant t = PB__TENANT__INIT;
    Pb__OpTenantSet op = PB__OP_TENANT_SET__INIT;
    const Pb__Tenant *old;
    const char *before = "";
    enum err e = verb_tenant_get(v, name, &old);
    if (e == OK) {
        t = *old;
        limits = *old->limits;
        before = tenant_words(v, old);
    } else if (e != ERR_NOTFOUND) {
        return e;
    }
    t.name = (char *)(uintptr_t)name;
    t.limits = &limits;
    t.counts = NULL;
    TRY(edit(v, &t));
    const char *after = tenant_words(v, &t);
    *out_made = t.id == 0;
    if (before != NULL && after != NULL && strcmp(before, after) == 0) {
        return OK;
    }
    op.tenant = &t;
    op.id_from_time = true;
    return tenant_write(v, &op, before, after);
}

/* An ERR_STALE that was reported is a precondition's. */
enum err verb_tenant_change(struct verb *v, const char *name, verb_tenant_edit edit, bool *out_made)
{
    enum err e = ERR_STALE;
    TRY(verb_require(v, FEATURE_TENANTS));
    for (int i = 0; i < CHANGE_TRIES && e == ERR_STALE && v->reported != ERR_STALE; i++) {
        e = tenant_change_once(v, name, edit, out_made);
    }
    return e;
}

enum err verb_tenant_remove(struct verb *v, uint64_t id)
{
    enum err e = ERR_STALE;
    for (int i = 0; i < CHANGE_TRIES && e == ERR_STALE; i++) {
        Pb__OpTenantSet op = PB__OP_TENANT_SET__INIT;
        const Pb__Tenant *t;
        TRY(verb_tenant_by_id(v, id, &t));
        op.tenant = (Pb__Tenant *)(uintptr_t)t;
        op.remove = true;
        e = tenant_write(v, &op, tenant_words(v, t), "");
    }
    return e;
}
