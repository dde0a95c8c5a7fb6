#include "frontend/backend/tenant_hold.h"

#include "frontend/backend/settings.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/message/mail_address.h"

#define ARENA_BYTES (64 * 1024)

enum err tenant_hold_find(struct backend *b, const char *address, bool *out)
{
    const Pb__Setting *hold = NULL;
    SCOPED_ARENA(arena, ARENA_BYTES);
    if (mail_address_has_at(slice_str(address)) && backend_has(b, FEATURE_TENANT_HOLD)) {
        const char *name = arena_printf(&arena, "@%s", mail_address_domain(address));
        TRY_ALLOC(name);
        TRY(settings_get(b, PB__SETTING_KIND__SETTING_TENANT_HOLD, name, &arena, &hold));
    }
    *out = hold != NULL;
    return OK;
}

bool tenant_hold_spares_relayed(const char *alias, const char *recipient)
{
    return mail_address_is_whole_domain(alias) &&
           slice_ieq_str(slice_str(mail_address_domain(recipient)), mail_address_domain(alias));
}

enum err tenant_hold_find_forward(struct backend *b, const char *alias, const char *recipient, bool *out)
{
    if (!backend_has(b, FEATURE_HELD_FORWARDS) || tenant_hold_spares_relayed(alias, recipient)) {
        *out = false;
        return OK;
    }
    return tenant_hold_find(b, alias, out);
}

enum err tenant_hold_apply(struct backend *b, const struct account_ref *charged, Pb__QueueMail *io)
{
    bool held;
    const bool counts =
        (io->message->flags & (QUEUE_FLAG_FORWARDED | QUEUE_FLAG_LOCAL)) == 0 || io->local_recipients > 0;
    if (io->n_parcels == 0 || io->hold[0] != '\0' || !counts) {
        return OK;
    }
    /* After a redirect to a large list, the originator is that list, which may be another customer's. */
    TRY(tenant_hold_find(b, charged->id.v != 0 ? charged->name : io->message->originator, &held));
    if (held) {
        io->hold = (char *)(uintptr_t)QUEUE_TENANT_HOLD_REASON;
    }
    return OK;
}
