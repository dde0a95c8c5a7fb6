#include "storage/apply/audit_prefix.h"

#include "storage/apply/restoring.h"
#include "storage/audit/audit_rows.h"
#include "storage/directory/tenants.h"
#include "storage/outbox/outbox.h"

#define PREFIX_FIELD 2045  /* AuditPrefixed.prefix */
#define RESOLVED_BYTES 128 /* that looking up its scope may add to a line */

bool audit_prefix_split(struct slice *io_request, struct slice *out_prefix)
{
    return pb_front_split(io_request, PREFIX_FIELD, out_prefix);
}

/* A line, and the parts that it does not share with the prefix. */
struct prefixed_line {
    Pb__AuditLine line;
    Pb__Audit audit;
    Pb__AuditChange change;
    Pb__AuditScope scope;
};

static void prefixed_line_make(const struct op_context *ox, const Pb__AuditPrefix *prefix, size_t number,
                               struct prefixed_line *l)
{
    *l = (struct prefixed_line){PB__AUDIT_LINE__INIT, *prefix->audit, *prefix->audit->changes[number],
                                PB__AUDIT_SCOPE__INIT};
    if (l->change.scope != NULL) {
        l->scope = *l->change.scope;
    }
    l->audit.n_changes = 0;
    l->change.scope = &l->scope;
    l->line.ms = ox->head.issue_ms; /* which a retry has too */
    l->line.request = pb_bytes(slice_make(ox->head.request_id.b, sizeof(ox->head.request_id.b)));
    l->line.number = (uint32_t)number;
    l->line.audit = &l->audit;
    l->line.change = &l->change;
    l->line.peer = prefix->peer;
}

enum err audit_prefix_take(struct op_context *ox, struct slice *io_op, Pb__AuditPrefix **out)
{
    ProtobufCMessage *message;
    struct slice packed;
    if (ox->head.level < LEVEL_AUDIT || !audit_prefix_split(io_op, &packed)) {
        *out = NULL;
        return OK;
    }
    TRY(pb_unpack(&pb__audit_prefix__descriptor, packed, ox->arena, &message));
    Pb__AuditPrefix *prefix = (Pb__AuditPrefix *)(void *)message;
    if (prefix->audit == NULL) {
        return ERR_INVAL;
    }
    for (size_t i = 0; i < prefix->audit->n_changes; i++) {
        struct prefixed_line l;
        prefixed_line_make(ox, prefix, i, &l);
        if (!audit_line_is_valid(&l.line) ||
            pb__audit_line__get_packed_size(&l.line) > KV_CHUNK_BYTES - RESOLVED_BYTES) {
            return ERR_INVAL;
        }
    }
    *out = prefix;
    return OK;
}

static enum err scope_name_tenant(struct op_context *ox, const struct dir_tenant *tenant, Pb__AuditScope *io)
{
    io->tenant = tenant->id;
    io->tenant_name = arena_strdup(ox->arena, tenant->name);
    TRY_ALLOC(io->tenant_name);
    return OK;
}

/* ERR_NOTFOUND: the write has not added the domain, or not for the tenant who asked. */
static enum err scope_find_domain(struct op_context *ox, const char *name, Pb__AuditScope *io)
{
    struct dir_domain domain;
    struct dir_tenant tenant;
    TRY(dir_domain_get(&ox->store, slice_str(name), &domain));
    if (domain.since_ms != ox->head.entry_ms || (io->tenant != 0 && io->tenant != domain.tenant)) {
        return ERR_NOTFOUND;
    }
    io->domain = (char *)(uintptr_t)name;
    io->generation = domain.generation;
    if (domain.tenant == 0) {
        return OK;
    }
    TRY(store_required(dir_tenant_get(&ox->store, domain.tenant, &tenant)));
    return scope_name_tenant(ox, &tenant, io);
}

/* The verb cannot know the identity of a domain or a tenant that this very entry makes. ERR_NOTFOUND. */
static enum err scope_resolve(struct op_context *ox, Pb__AuditScope *io)
{
    struct dir_tenant tenant;
    const char *domain = io->domain;
    if (!io->unresolved) {
        return OK;
    }
    io->unresolved = false;
    io->domain = (char *)(uintptr_t)protobuf_c_empty_string;
    if (domain[0] != '\0') {
        return scope_find_domain(ox, domain, io);
    }
    if (!dir_tenant_name_valid(slice_str(io->tenant_name))) {
        return ERR_NOTFOUND;
    }
    TRY(dir_tenant_find(&ox->store, slice_str(io->tenant_name), &tenant));
    return scope_name_tenant(ox, &tenant, io);
}

enum err audit_prefix_store(struct op_context *ox, Pb__AuditPrefix *prefix)
{
    struct restoring_row restoring;
    TRY(restoring_get(&ox->store, &restoring));
    if (restoring_is_closed(
            &restoring)) { /* the backup's rows, with their sums of bytes, are taking the place of all */
        return OK;
    }
    for (size_t i = 0; i < prefix->audit->n_changes; i++) {
        struct prefixed_line l;
        prefixed_line_make(ox, prefix, i, &l);
        TRY(store_optional(scope_resolve(ox, &l.scope)));
        if (ox->head.shard.v == 0) {
            TRY(audit_rows_add(&ox->store, &l.line, prefix->keep_bytes));
        } else {
            TRY(outbox_add(&ox->store, OUTBOX_AUDIT, &l.line.base, ox->head.entry_ms));
        }
    }
    return OK;
}
