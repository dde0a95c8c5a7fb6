#include "frontend/mail/submit_srs.h"

#include "frontend/backend/backend_caches.h"
#include "frontend/backend/resolve_pending.h"
#include "frontend/mail/forward_owner.h"
#include "frontend/mail/screen/forgery.h"
#include "frontend/sign/srs.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"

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

/* The answer has neither the owner's forward nor scripts, which would send the bounce to the broken target again. */
static enum err resolve_forward_owner(struct backend *b, struct srs_owner named, struct arena *arena,
                                      const char **out_address, const Pb__ReadResolveResult **out)
{
    const struct submit_owner owner = {.account = named.account, .shard = named.shard};
    const Pb__ReadResolveResult *found;
    const char *address;
    enum err e = forward_owner_find_address(b, owner, arena, &address);
    if (e == ERR_NOTFOUND) {
        return ERR_AUTH;
    }
    TRY(e);
    TRY(backend_resolve_with(b, slice_str(address), RESOLVE_FRESH, arena, &found));
    if (found->n_targets != 1 || found->targets[0]->account != owner.account) { /* It is being renamed or removed. */
        return ERR_UNAVAILABLE;
    }
    struct {
        Pb__ReadResolveResult result;
        Pb__ResolvedTarget target;
        Pb__ResolvedTarget *targets[1];
    } *answer = arena_alloc(arena, sizeof(*answer));
    TRY_ALLOC(answer);
    answer->target = *found->targets[0];
    answer->target.has_sieve = answer->target.has_vacation = false;
    answer->targets[0] = &answer->target;
    answer->result = *found;
    answer->result.targets = answer->targets;
    answer->result.forwarded = NULL;
    *out_address = address;
    *out = &answer->result;
    return OK;
}

/* ERR_NOTFOUND: it is no SRS address of ours. Other servers make such addresses too, also in relayed domains. Ours are
 * in hosted domains, or at the host name of a relay. */
static enum err reverse_once(struct backend *b, enum submit_srs_mail mail, struct arena *arena, const char **io_address,
                             const Pb__ReadResolveResult **io_r)
{
    const bool relayed = (*io_r)->n_targets == 1 && (*io_r)->targets[0]->relayed;
    const bool foreign = relayed || (*io_r)->kind == PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL;
    const char *forwarder = *io_address;
    enum err e = srs_reverse(b, *io_address, arena, io_address);
    if (e == ERR_AUTH && foreign) {
        return ERR_NOTFOUND;
    }
    if (e == ERR_EXPIRED || (e == OK && !mail_address_has_at(slice_str(*io_address)))) {
        return ERR_AUTH;
    }
    TRY(e);
    const struct srs_owner owner = srs_address_owner(forwarder);
    if (owner.account != 0 && mail == SUBMIT_SRS_BOUNCE) {
        return resolve_forward_owner(b, owner, arena, io_address, io_r);
    }
    TRY(submit_srs_resolve_sender(b, *io_address, arena, io_r));
    return backend_resolved_for(b, forwarder, arena, io_r);
}

/* An SRS address goes before a catch-all. It stands for another one of ours if the mail was forwarded here twice. */
enum err submit_srs_follow(struct backend *b, enum submit_srs_mail mail, struct arena *arena, const char **io_address,
                           const Pb__ReadResolveResult **io_r)
{
    for (int i = 0; i < HOPS_MAX; i++) {
        enum err e = reverse_once(b, mail, arena, io_address, io_r);
        if (e == ERR_NOTFOUND) {
            return OK;
        }
        TRY(e);
    }
    return OK;
}

/* --- the sender with which a parcel leaves --- */

/* The server of a relayed domain is promised the sender as it came. */
static bool keeps_foreign_sender(const Pb__QueueMessage *m)
{
    return (m->flags & (QUEUE_FLAG_FORWARDED | QUEUE_FLAG_REDIRECTED)) == QUEUE_FLAG_FORWARDED && m->sender[0] == '\0';
}

/* For a message that has no SRS domain left. The original sender gets the bounces itself, so it must not learn of a
 * private target that way. If it is in a hosted domain, SPF would vouch for it. */
static enum err sender_without_srs(struct backend *b, const Pb__QueueMessage *m, struct submit_owner owner,
                                   const char *original, const char **out)
{
    const char *domain = mail_address_domain(original);
    bool unusable = owner.account != 0 || domain[0] == '\0' || forgery_is_aligned(m->unproven_authors, domain) ||
                    !utf8_is_ascii(slice_str(original));
    if (!unusable) {
        TRY(forgery_domain_is_hosted(b, domain, &unusable));
    }
    *out = unusable ? "" : original;
    return OK;
}

/* A sender that cannot be rewritten becomes the null path. */
static enum err sender_replace(struct backend *b, const Pb__QueueMessage *m, struct submit_owner owner,
                               const char *hostname, struct arena *arena, const char **out)
{
    struct srs_forwarder by = {mail_address_domain(m->originator), {owner.account, owner.shard}};
    const char *original = m->reverse_path;
    enum err e = srs_reverse(b, original, arena, &original);
    if (e != ERR_NOTFOUND && e != ERR_AUTH && e != ERR_EXPIRED) {
        TRY(e);
    }
    if (forgery_is_aligned(m->unproven_authors, by.domain)) {
        e = forgery_find_host_domain(b, m->unproven_authors, hostname, &by.domain);
        if (e == ERR_NOTFOUND) {
            return sender_without_srs(b, m, owner, original, out);
        }
        TRY(e);
    }
    e = srs_forward_private(b, original, &by, arena, out);
    if (e != ERR_LIMIT && e != ERR_INVAL) {
        return e;
    }
    *out = "";
    return OK;
}

enum err submit_srs_choose_sender(struct backend *b, const Pb__QueueParcel *parcel, const char *hostname,
                                  struct arena *arena, Pb__QueueMessage *io)
{
    const struct submit_owner owner = forward_owner_of_parcel(parcel);
    const bool names_owner = owner.account != 0 && !keeps_foreign_sender(io);
    const char *replacement;
    if (io->reverse_path[0] == '\0' ||
        (!names_owner && !forgery_is_aligned(io->unproven_authors, mail_address_domain(io->reverse_path)))) {
        return OK;
    }
    TRY(sender_replace(b, io, owner, hostname, arena, &replacement));
    if (io->sender[0] == '\0') {
        io->sender = io->reverse_path;
    }
    io->reverse_path = (char *)(uintptr_t)replacement;
    return OK;
}
