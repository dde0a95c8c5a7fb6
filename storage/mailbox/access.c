#include "storage/mailbox/access.h"

#include "proto/base/scope.h"
#include "proto/mail/actor.h"
#include "proto/message/mail_address.h"
#include "proto/schema/op.pb-c.h"
#include "storage/mailbox/pb.h"
#include "storage/mailbox/remote.h"
#include "storage/mailbox/rights.h"
#include "storage/mailbox/row.h"
#include "storage/mailbox/secret.h"
#include "storage/mailbox/spelling.h"

/* --- a guest's rights --- */

static enum err is_grantee(const struct store *s, struct account_id owner, uint64_t grantee, bool *out)
{
    struct grantee_row row;
    enum err e = grantee_get(s, owner, grantee, &row);
    *out = e == OK;
    return store_optional(e);
}

/* The owner's memory of its old domain serves the requests that have not heard of the rename, or come after its end. It
 * yields to a setting that keeps the two domains apart, since the old name may be another customer's by now. */
static enum err guest_domain_counts(const struct secret *owner, const Pb__Actor *actor, bool *out, bool *out_anyone)
{
    const struct slice domain = mail_address_split(owner->name).domain;
    const Pb__DomainRename *begun = actor->domain_rename;
    ProtobufCMessage *credentials;
    *out = *out_anyone = slice_ieq_str(domain, actor->domain);
    if (*out) {
        return OK;
    }
    if (begun != NULL && (!begun->whole || slice_ieq_str(domain, begun->other))) {
        *out = slice_ieq_str(domain, begun->other);
        *out_anyone = begun->whole;
        return OK;
    }
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(pb_unpack_stored(&pb__credentials__descriptor, owner->credentials, &arena, &credentials));
    const Pb__DomainRename *past = ((const Pb__Credentials *)(const void *)credentials)->domain_rename;
    *out = past != NULL && slice_ieq_str(slice_str(past->other), actor->domain);
    *out_anyone = *out && past->whole;
    return OK;
}

static enum err guest_fill(const struct store *s, struct guest *g)
{
    struct account_row row;
    struct secret secret;
    bool remote;
    bool anyone;
    enum err e = account_get_live(s, g->owner, &row);
    if (e != OK) {
        return store_optional(e);
    }
    TRY(store_required(secret_get(s, g->owner, &secret)));
    TRY(guest_domain_counts(&secret, g->actor, &g->in_domain, &anyone));
    g->anyone_counts = anyone && g->actor->anyone;
    if (g->actor->account == 0 || g->actor->account == GRANTEE_ANYONE || !g->in_domain) {
        return OK;
    }
    TRY(remote_is_remote(s, g->owner, &remote));
    if (remote) { /* the source serves its folders, and those here are a copy */
        return OK;
    }
    if (g->anyone_counts) {
        TRY(is_grantee(s, g->owner, GRANTEE_ANYONE, &g->as_anyone));
    }
    return is_grantee(s, g->owner, g->actor->account, &g->by_name);
}

static enum err guest_make(const struct store *s, struct account_id owner, const Pb__Actor *actor, struct arena *arena,
                           struct guest **out)
{
    if (actor->account == owner.v && owner.v != 0) {
        *out = NULL;
        return OK;
    }
    struct guest *g = arena_zalloc(arena, sizeof(*g));
    TRY_ALLOC(g);
    g->actor = actor;
    g->owner = owner;
    TRY(guest_fill(s, g));
    *out = g;
    return OK;
}

enum err guest_new(const struct store *s, struct account_id owner, const Pb__Actor *actor, struct arena *arena,
                   const struct guest **out)
{
    struct guest *g;
    TRY(guest_make(s, owner, actor, arena, &g));
    *out = g;
    return OK;
}

enum err guest_unpack(const struct store *s, struct account_id owner, struct slice actor, struct arena *arena,
                      const struct guest **out)
{
    ProtobufCMessage *m;
    if (actor.n == 0) {
        *out = NULL;
        return OK;
    }
    TRY(pb_unpack(&pb__actor__descriptor, actor, arena, &m));
    return guest_new(s, owner, (const Pb__Actor *)(void *)m, arena, out);
}

enum err guest_rights(const struct store *s, const struct guest *g, uint32_t node, uint32_t *out)
{
    if (g == NULL) {
        *out = RIGHTS_ALL;
        return OK;
    }
    const struct rights_place at = {.store = s, .account = g->owner, .node = node};
    *out = 0;
    if (g->by_name) {
        TRY(rights_get(at, g->actor->account, out));
    }
    if (*out == 0 && g->as_anyone) {
        return rights_get(at, GRANTEE_ANYONE, out);
    }
    return OK;
}

/* --- the fields of a request --- */

/* A descriptor that names no such field is a programmer's error. */
static const void *field_of(const ProtobufCMessage *request, const char *name, ProtobufCType type)
{
    const ProtobufCFieldDescriptor *f = protobuf_c_message_descriptor_get_field_by_name(request->descriptor, name);
    ASSERT(f != NULL && f->type == type && f->label != PROTOBUF_C_LABEL_REPEATED);
    return (const char *)request + f->offset;
}

static uint64_t number_of(const ProtobufCMessage *request, const char *name)
{
    return *(const uint64_t *)field_of(request, name, PROTOBUF_C_TYPE_UINT64);
}

static enum err node_by_name(const struct store *s, struct account_id owner, const char *name, struct arena *arena,
                             uint32_t *out)
{
    struct slice spelled;
    struct name_path path;
    struct tree_entry entry;
    uint32_t parent;
    TRY(spelling_find(s, owner, slice_str(name), arena, &spelled));
    TRY(name_split(spelled, &path));
    TRY(tree_find(s, owner, &path, &entry, &parent));
    *out = entry.node;
    return OK;
}

static enum err node_of(const struct store *s, struct account_id owner, const struct access_need *need,
                        const ProtobufCMessage *request, struct arena *arena, uint32_t *out)
{
    struct mailbox_row row;
    const uint64_t id = need->id == NULL ? 0 : number_of(request, need->id);
    if (id == 0 && need->name != NULL) {
        return node_by_name(s, owner, *(char *const *)field_of(request, need->name, PROTOBUF_C_TYPE_STRING), arena,
                            out);
    }
    TRY(mailbox_get_live(s, owner, id, &row));
    *out = row.node;
    return OK;
}

/* --- the check --- */

static bool need_is_set(const struct access_need *need)
{
    return need->id != NULL || need->name != NULL;
}

static enum err missing_error(const struct access_need *need)
{
    if (need->missing == OK) {
        return ERR_NOTFOUND;
    }
    return need->missing;
}

static enum err need_check(const struct store *s, const struct guest *g, const struct access_need *need,
                           const ProtobufCMessage *request, struct arena *arena, uint32_t *out_rights)
{
    uint32_t node = 0;
    enum err e = node_of(s, g->owner, need, request, arena, &node);
    if (e == ERR_NOTFOUND) {
        return missing_error(need);
    }
    TRY(e);
    TRY(guest_rights(s, g, node, out_rights));
    if (*out_rights != 0 && (*out_rights & need->all) == need->all &&
        (need->any == 0 || (*out_rights & need->any) != 0)) {
        return OK;
    }
    if ((*out_rights & RIGHTS_VISIBLE) != 0) {
        return ERR_PERM;
    }
    return missing_error(need);
}

static enum err rule_check(const struct store *s, const struct access_rule *rule, const ProtobufCMessage *request,
                           struct arena *arena, struct guest *g)
{
    if (rule->unless != NULL && *(const protobuf_c_boolean *)field_of(request, rule->unless, PROTOBUF_C_TYPE_BOOL)) {
        return OK;
    }
    if (!g->by_name && !g->as_anyone && !rule->strangers) {
        return missing_error(&rule->needs[0]);
    }
    for (size_t i = 0; i < ACCESS_NEEDS_MAX && need_is_set(&rule->needs[i]); i++) {
        TRY(need_check(s, g, &rule->needs[i], request, arena, &g->rights[i]));
    }
    return OK;
}

bool access_is_open(const struct access_rule *rule)
{
    return rule->filters || need_is_set(&rule->needs[0]);
}

enum err access_check(const struct store *s, const struct access_rule *rule, const ProtobufCMessage *request,
                      struct arena *arena, const struct guest **out)
{
    struct slice packed;
    ProtobufCMessage *actor;
    struct guest *g;
    *out = NULL;
    if (!actor_find(request, &packed)) {
        return OK;
    }
    if (!access_is_open(rule)) {
        return ERR_PERM;
    }
    TRY(pb_unpack(&pb__actor__descriptor, packed, arena, &actor));
    TRY(guest_make(s, (struct account_id){number_of(request, "account")}, (const Pb__Actor *)(void *)actor, arena, &g));
    if (g != NULL) {
        TRY(rule_check(s, rule, request, arena, g));
    }
    *out = g;
    return OK;
}
