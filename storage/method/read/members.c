/* ReadMembers: what each of many addresses is. The commands that change lists use it to check targets, and to count the
 * members of nested lists. */
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/directory/resolve.h"
#include "storage/method/read.h"

#define MEMBERS_MAX 1000
#define WORK_MAX 5000 /* A reply ends when the resolver has visited about so many addresses. */
#define MEMBER_BYTES_MAX ((DIR_TARGETS_MAX + 2) * (DIR_ADDRESS_BYTES_MAX + 4))

struct member_lookup {
    struct store store;
    struct arena *arena;
    size_t work;
};

static enum err member_targets_set(struct arena *a, const struct dir_targets *targets, Pb__Member *io)
{
    io->kind = PB__MEMBER__KIND__ALIAS;
    io->targets = arena_calloc(a, targets->n + 1, sizeof(*io->targets));
    TRY_ALLOC(io->targets);
    for (; io->n_targets < targets->n; io->n_targets++) {
        io->targets[io->n_targets] = arena_slice_str(a, targets->list[io->n_targets]);
        TRY_ALLOC(io->targets[io->n_targets]);
    }
    return OK;
}

/* ERR_NOTFOUND: no user or alias has this name. */
static enum err member_find_exact(struct member_lookup *l, const struct dir_name *name, Pb__Member *io)
{
    struct dir_account user;
    struct dir_targets targets = {.n = 0};
    enum err e = dir_account_get(&l->store, name, &user);
    if (e != ERR_NOTFOUND) {
        io->kind = PB__MEMBER__KIND__MAILBOX;
        return e;
    }
    e = dir_alias_get_within(&l->store, name, l->arena, DIR_TARGETS_MAX, &targets);
    if (e != ERR_LIMIT) {
        TRY(e);
    }
    io->name = dir_name_text(l->arena, name);
    TRY_ALLOC(io->name);
    return member_targets_set(l->arena, &targets, io);
}

static enum err member_is_alias_domain(struct member_lookup *l, struct slice alias, bool *out)
{
    struct dir_targets targets;
    const struct mail_address parts = mail_address_split(alias);
    *out = false;
    if (parts.local.n > 0) {
        return OK;
    }
    const enum err e =
        dir_alias_get_within(&l->store, &(struct dir_name){.domain = parts.domain}, l->arena, 1, &targets);
    *out = e == OK && slice_istarts_with(targets.list[0], "@");
    return e == ERR_LIMIT ? OK : store_optional(e);
}

/* The resolver decides about details, catch-alls, alias domains and relayed domains. */
static enum err member_resolve(struct member_lookup *l, struct slice address, Pb__Member *io)
{
    SCOPED_ARENA(scratch, l->arena->limit_bytes);
    struct dir_resolved *r = arena_alloc(&scratch, sizeof(*r));
    TRY_ALLOC(r);
    TRY(dir_resolve(&l->store, &scratch, address, r));
    l->work += r->kind == DIR_LOCAL && r->n == 0 ? DIR_TARGETS_MAX : r->n + r->n_aliases + r->n_nobody;
    for (size_t i = 0; i < r->n_aliases; i++) {
        bool alias_domain;
        TRY(member_is_alias_domain(l, r->aliases[i], &alias_domain));
        if (!alias_domain) {
            return member_targets_set(l->arena, &(struct dir_targets){&r->aliases[i], 1}, io);
        }
    }
    io->kind = r->kind == DIR_LOCAL ? PB__MEMBER__KIND__MAILBOX : PB__MEMBER__KIND__NOBODY;
    return OK;
}

static enum err member_find(struct member_lookup *l, struct slice address, Pb__Member *io)
{
    struct dir_spellings ours = {.n = 0};
    struct dir_domain domain;
    struct dir_name name;
    enum err e = dir_name_parse_alias(l->arena, address, &name);
    if (e == OK) {
        e = dir_domain_find(&l->store, l->arena, mail_address_split(address).domain, &ours);
    }
    if (e != OK || ours.n == 0) {
        return e == ERR_INVAL ? OK : e;
    }
    TRY(store_required(dir_domain_get(&l->store, ours.list[0], &domain)));
    io->tenant = domain.tenant;
    for (size_t i = 0; i < ours.n; i++) {
        name.domain = ours.list[i];
        e = member_find_exact(l, &name, io);
        if (e != ERR_NOTFOUND) {
            io->exact = true;
            return e;
        }
    }
    return member_resolve(l, address, io);
}

static enum err members_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                            struct buf *attach)
{
    const Pb__ReadMembers *req = (const Pb__ReadMembers *)request;
    struct member_lookup l = {.store = method_store(rc), .arena = rc->arena};
    Pb__ReadMembersResult answer = PB__READ_MEMBERS_RESULT__INIT;
    size_t bytes = MEMBER_BYTES_MAX;
    (void)attach;
    answer.members = arena_calloc(rc->arena, MEMBERS_MAX, sizeof(Pb__Member *));
    TRY_ALLOC(answer.members);
    for (size_t i = 0; i < req->n_addresses && i < MEMBERS_MAX && bytes < REPLY_BYTES_MAX && l.work < WORK_MAX; i++) {
        Pb__Member *member = arena_alloc(rc->arena, sizeof(*member));
        TRY_ALLOC(member);
        pb__member__init(member);
        TRY(member_find(&l, slice_str(req->addresses[i]), member));
        bytes += protobuf_c_message_get_packed_size(&member->base) + 4;
        answer.members[answer.n_members++] = member;
    }
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(members) = {
    .method = METHOD_MEMBERS,
    .run = members_run,
};
