#include "frontend/mail/submit_srs.h"

#include "frontend/backend/backend_caches.h"
#include "frontend/backend/resolve_pending.h"
#include "frontend/sign/srs.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define HOPS_MAX 4
#define NAME_BYTES_MAX 2048 /* above the longest sender that an SRS address stands for */

/* The directory knows names without their quotes. */
static enum err submit_srs_resolve_sender(struct backend *b, const char *sender, struct arena *arena,
                                          const Pb__ReadResolveResult **out)
{
    const struct mail_address parts = mail_address_split_str(sender);
    SCOPED_BUF(name, NAME_BYTES_MAX);
    TRY(mail_local_unquote(parts.local, &name));
    TRY(buf_append_u8(&name, '@'));
    TRY(buf_append_slice(&name, parts.domain));
    return backend_resolve_with(b, buf_slice(&name), RESOLVE_FRESH, arena, out);
}

/* ERR_NOTFOUND: it is no SRS address of ours. The server of a relayed domain may make such addresses, too. */
static enum err reverse_once(struct backend *b, struct arena *arena, const char **io_address,
                             const Pb__ReadResolveResult **io_r)
{
    bool relayed = (*io_r)->n_targets == 1 && (*io_r)->targets[0]->relayed;
    const char *forwarder = *io_address;
    enum err e = srs_reverse(b, *io_address, arena, io_address);
    if (e == ERR_AUTH && relayed) {
        return ERR_NOTFOUND;
    }
    if (e == ERR_EXPIRED || (e == OK && !mail_address_has_at(slice_str(*io_address)))) {
        return ERR_AUTH;
    }
    TRY(e);
    TRY(submit_srs_resolve_sender(b, *io_address, arena, io_r));
    return backend_resolved_for(b, forwarder, arena, io_r);
}

/* An SRS address goes before a catch-all. It stands for another one of ours if the mail was forwarded here twice. */
enum err submit_srs_follow(struct backend *b, struct arena *arena, const char **io_address,
                           const Pb__ReadResolveResult **io_r)
{
    for (int i = 0; i < HOPS_MAX && (*io_r)->kind != PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL; i++) {
        enum err e = reverse_once(b, arena, io_address, io_r);
        if (e == ERR_NOTFOUND) {
            return OK;
        }
        TRY(e);
    }
    return OK;
}
