#include "frontend/backend/lease.h"

#include "proto/base/clock.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"

#define RENEWALS_PER_LEASE 6
#define CALL_MS 5000
#define ARENA_BYTES (64 * 1024)

/* Each kind of setting has the number of its field. */
static Pb__Lease **value_of(Pb__Setting *setting, Pb__SettingKind kind)
{
    const ProtobufCFieldDescriptor *field = protobuf_c_message_descriptor_get_field(&pb__setting__descriptor, kind);
    return (Pb__Lease **)(void *)((char *)setting + field->offset);
}

/* A lease that does not exist yet has version 0 and no duration. */
struct stored_lease {
    uint64_t version, holder;
    uint32_t duration_ms;
};

static enum err lease_read(const struct lease *l, struct stored_lease *out)
{
    Pb__ReadSettings read = PB__READ_SETTINGS__INIT;
    const Pb__ReadSettingsResult *found = NULL;
    const struct backend_request call = {.call = rpc_settings(&read, &found), .timeout_ms = CALL_MS};
    SCOPED_ARENA(arena, ARENA_BYTES);
    SCOPED_REPLY(reply);
    read.kind = l->kind;
    read.name = "*";
    TRY(backend_call(l->backend, &call, &arena, &reply));
    if (found->n_settings == 0) {
        *out = (struct stored_lease){.version = 0};
        return OK;
    }
    const Pb__Lease *value = *value_of(found->settings[0], l->kind);
    if (value == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = (struct stored_lease){found->settings[0]->version, value->holder, value->duration_ms};
    return OK;
}

static enum err lease_write(const struct lease *l, uint64_t over_version, uint64_t duration_ms)
{
    Pb__Lease value = PB__LEASE__INIT;
    Pb__Setting setting = PB__SETTING__INIT;
    Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
    const struct backend_request call = {.call = rpc_setting_set(&op), .timeout_ms = CALL_MS};
    SCOPED_ARENA(arena, ARENA_BYTES);
    SCOPED_REPLY(reply);
    value.holder = l->id;
    value.duration_ms = (uint32_t)duration_ms;
    setting.kind = l->kind;
    setting.name = "*";
    setting.version = over_version;
    *value_of(&setting, l->kind) = &value;
    op.setting = &setting;
    op.compare = true;
    return backend_call(l->backend, &call, &arena, &reply);
}

struct lease lease_make(struct backend *b, Pb__SettingKind kind, uint64_t duration_ms)
{
    return (struct lease){.backend = b, .kind = kind, .duration_ms = duration_ms, .id = rng_u64(rng_system()) | 1};
}

bool lease_held(const struct lease *l)
{
    return clock_mono_ms(clock_system()) < l->held_until_ms;
}

uint64_t lease_renew_ms(const struct lease *l)
{
    return l->duration_ms / RENEWALS_PER_LEASE;
}

static bool lease_is_free(struct lease *l, const struct stored_lease *stored)
{
    if (stored->version != l->seen_version) {
        l->seen_version = stored->version;
        l->seen_since_ms = clock_mono_ms(clock_system());
    }
    return clock_mono_ms(clock_system()) - l->seen_since_ms >= stored->duration_ms;
}

enum err lease_renew(struct lease *l)
{
    struct stored_lease stored;
    uint64_t began_ms = clock_mono_ms(clock_system());
    TRY(lease_read(l, &stored));
    if (stored.holder != l->id && !lease_is_free(l, &stored)) {
        l->held_until_ms = 0;
        return OK;
    }
    TRY(lease_write(l, stored.version, l->duration_ms));
    l->held_until_ms = began_ms + l->duration_ms;
    return OK;
}

/* A lease without a duration is free at once. */
void lease_give_up(struct lease *l)
{
    struct stored_lease stored;
    if (lease_held(l) && lease_read(l, &stored) == OK && stored.holder == l->id) {
        enum err e = lease_write(l, stored.version, 0);
        (void)e; /* then the lease runs out */
    }
    l->held_until_ms = 0;
}
