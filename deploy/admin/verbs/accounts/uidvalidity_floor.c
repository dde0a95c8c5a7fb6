#include "deploy/admin/verbs/accounts/uidvalidity_floor.h"

#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/directory/alias_mark.h"
#include "proto/base/assert.h"
#include "proto/base/clock.h"
#include "proto/base/minmax.h"
#include "storage/mailbox/name.h"

/* The account's sessions can create folders until the removal or the rename takes effect. */
#define FLOOR_MARGIN 256

/* No alias has this name, because an address has no space. */
static enum err floor_name(struct verb *v, const char *address, const char **out)
{
    struct slice folded;
    TRY(name_casefold(&v->arena, slice_str(address), &folded));
    *out = arena_printf(&v->arena, "uidvalidity %.*s", (int)folded.n, (const char *)folded.p);
    TRY_ALLOC(*out);
    return OK;
}

struct floor_raising {
    struct account_id account;
    uint32_t floor;
};

static enum err floor_raise(struct verb *, Pb__AliasMark *io, void *user)
{
    const struct floor_raising *r = user;
    io->id = r->account.v;
    io->uidvalidity_floor = u32_max(io->uidvalidity_floor, r->floor);
    if (io->expires_s < io->uidvalidity_floor) { /* An import can put the floor years ahead of the clock. */
        io->expires_s = io->uidvalidity_floor;
    }
    return OK;
}

enum err verb_uidvalidity_floor_put(struct verb *v, struct account_id account, const Pb__ReadAccountResult *row)
{
    VERB_OWN_ARENA(v);
    const char *name;
    const uint64_t floor = u64_max(row->uidvalidity, clock_wall_ms(clock_system()) / 1000) + FLOOR_MARGIN;
    struct floor_raising raising = {account, (uint32_t)u64_min(floor, UINT32_MAX)};
    TRY(floor_name(v, row->name, &name));
    return verb_alias_mark_edit(v, name, floor_raise, &raising);
}

enum err verb_uidvalidity_floor_get(struct verb *v, const char *address, struct account_id account, uint32_t *out)
{
    VERB_OWN_ARENA(v);
    const Pb__AliasMark *mark = NULL;
    const char *name;
    const enum err e = verb_require(v, FEATURE_UIDVALIDITY_FLOOR);
    if (e != ERR_UNSUPPORTED) {
        TRY(e);
        TRY(floor_name(v, address, &name));
        TRY(verb_alias_mark_get(v, name, 0, &mark));
    }
    *out = mark != NULL && mark->id != account.v ? mark->uidvalidity_floor : 0;
    return OK;
}

enum err verb_uidvalidity_floors_fill(struct verb *v, Pb__OpAccountCreate *io_requests, size_t n)
{
    VERB_OWN_ARENA(v);
    const char *names[VERB_FLOORS_MAX];
    bool found[VERB_FLOORS_MAX] = {false};
    ASSERT(n <= VERB_FLOORS_MAX);
    const enum err e = verb_require(v, FEATURE_UIDVALIDITY_FLOOR);
    if (e == ERR_UNSUPPORTED) {
        return OK;
    }
    TRY(e);
    for (size_t i = 0; i < n; i++) {
        TRY(floor_name(v, io_requests[i].name, &names[i]));
    }
    TRY(verb_alias_marks_find(v, names, n, found));
    for (size_t i = 0; i < n; i++) {
        Pb__OpAccountCreate *r = &io_requests[i];
        if (found[i]) {
            TRY(verb_uidvalidity_floor_get(v, r->name, (struct account_id){r->account}, &r->uidvalidity_floor));
        }
    }
    return OK;
}
