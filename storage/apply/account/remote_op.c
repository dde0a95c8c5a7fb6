#include "storage/apply/account/remote_op.h"

#include "proto/mail/migration.h"

enum err remote_op_get(struct op_context *ox, const struct op_account *a, Pb__Remote **out)
{
    static const Pb__Remote none = PB__REMOTE__INIT;
    Pb__Remote *r;
    TRY(remote_get(&ox->store, a->id, ox->head.entry_ms, ox->arena, &r));
    if (r == NULL) {
        r = arena_dup(ox->arena, &none, sizeof(none));
    }
    TRY_ALLOC(r);
    *out = r;
    return OK;
}

bool remote_op_freeze_is_valid(const struct op_context *ox, const Pb__Remote *r, uint64_t freeze_id)
{
    return r->frozen && r->freeze_id == freeze_id && r->freeze_end_ms - ox->head.entry_ms > REMOTE_FREEZE_MARGIN_MS;
}

enum err remote_op_check_source(const char *source)
{
    if (source[0] == '\0') {
        return ERR_INVAL;
    }
    if (strlen(source) > REMOTE_SOURCE_BYTES_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

enum err remote_op_guard_mail(struct op_context *ox, const struct op_account *a)
{
    Pb__Remote *r;
    TRY(remote_get(&ox->store, a->id, ox->head.entry_ms, ox->arena, &r));
    if (!remote_served_here(r)) {
        return ERR_LOCKED;
    }
    return OK;
}

enum err remote_op_guard_folders(struct op_context *ox, const struct op_account *a)
{
    Pb__Remote *r;
    TRY(remote_get(&ox->store, a->id, ox->head.entry_ms, ox->arena, &r));
    if (r != NULL && r->frozen && !r->remote) {
        return ERR_LOCKED;
    }
    return OK;
}
