#include "deploy/admin/verbs/recovery/mail.h"

#include "deploy/admin/verbs/directory/brand.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/recovery/published_key.h"
#include "deploy/admin/verbs/recovery/texts.h"
#include "deploy/config/config.h"
#include "frontend/mail/submit_text.h"
#include "frontend/mail/system_message.h"
#include "frontend/sign/dkim.h"
#include "proto/base/clock.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/mail/proven_domain.h"
#include "proto/message/mail_address.h"
#include "storage/directory/invitations.h"

#define MESSAGE_BYTES_MAX (32 * 1024)
#define ID_DIGITS 16

struct letter {
    const struct verb_recovery_user *about;
    const char *name;
    const char *address; /* the one that gets the link, or that the notice names */
    const char *url;     /* NULL: a notice */
    bool remote_only;    /* somebody may have added the domain of the address since it was checked */

    const Pb__Brand *brand;
    char *to;
    struct verb_mail_id id;
};

/* --- the message --- */

static enum err message_write(struct verb *v, const struct letter *l, const char *from, struct buf *out)
{
    const struct verb_placeholder values[] = {
        {"{user}", l->about->user.name}, {"{address}", l->address}, {"{url}", l->url}, {NULL}};
    const char *key = arena_printf(&v->arena, "mail.link.%s", l->name);
    SCOPED_BUF(text, MESSAGE_BYTES_MAX);
    TRY_ALLOC(key);
    TRY(verb_texts_put(&text, verb_text(v, "language"), key, values));
    TRY(buf_append_str(&text, "\r\n"));
    if (l->url != NULL) {
        TRY(buf_append_str(out, PROVEN_DOMAIN_FIELD ": yes\r\n"));
    }
    const struct system_message m = {.brand = l->brand,
                                     .from_local = INVITATION_FROM_LOCAL,
                                     .from_domain = mail_address_domain(from),
                                     .to = l->to,
                                     .id = l->id.text,
                                     .date_s = clock_wall_s(clock_system())};
    return system_message_write(&m, &text, out);
}

/* --- the queue --- */

/* ERR_AUTH: there is a signer, and the domain has no key that signs. */
static enum err letter_queue(struct verb *v, const struct letter *l, const struct submit_config *cfg,
                             const char *domain)
{
    const char *to = l->to;
    const char *typed = arena_printf(&v->arena, INVITATION_FROM_LOCAL "@%s", domain);
    char *from;
    SCOPED_BUF(message, MESSAGE_BYTES_MAX);
    TRY_ALLOC(typed);
    TRY(mail_address_to_ascii(&v->arena, slice_str(typed), &from));
    TRY(message_write(v, l, from, &message));
    const struct submit_text t = {.kind = OUTGOING_NOTICE,
                                  .id = l->id.text,
                                  .reverse_path = "",
                                  .originator = l->about->user.name,
                                  .author = cfg->signer != NULL ? from : NULL,
                                  .header_from = from,
                                  .to = &to,
                                  .n_to = 1,
                                  .stays = l->url == NULL,
                                  .remote_only = l->remote_only,
                                  .text = buf_slice(&message),
                                  .commit_shard = {.shard = l->about->user.shard, .stays = true}};
    return submit_text(cfg, &t, &v->arena);
}

struct verb_mail_id verb_mail_id_make(void)
{
    struct verb_mail_id id;
    const struct u128 random = rng_u128(rng_system());
    u128_hex(&random, id.text);
    id.text[ID_DIGITS] = '\0';
    return id;
}

/* A link comes from the user's domain only if receivers can verify its signature, because the domain may have a strict
 * DMARC policy from its former provider. Otherwise it comes from the host's name, for which SPF can vouch. */
static enum err letter_send(struct verb *v, struct letter *l, const char *to)
{
    SCOPED(config_fini) struct config config = {0};
    TRY(mail_address_to_ascii(&v->arena, slice_str(to), &l->to));
    TRY(verb_brand_of_tenant(v, l->about->domain->tenant, &l->brand));
    TRY(verb_config(v, &config));
    struct submit_config cfg = {.hold = config.relay_hold, .lifetime_ms = config.relay_lifetime_ms};
    TRY(verb_backend(v, &cfg.backend));
    if (l->url != NULL && !verb_signing_key_is_published(v, &config, l->about->domain->name)) {
        return letter_queue(v, l, &cfg, config.hostname);
    }
    TRY(dkim_signer_open_blocking(cfg.backend, &cfg.signer));
    const enum err e = letter_queue(v, l, &cfg, l->about->domain->name);
    dkim_signer_close(cfg.signer);
    cfg.signer = NULL;
    if (e == ERR_AUTH) {
        return letter_queue(v, l, &cfg, config.hostname);
    }
    return e;
}

/* An alias may name another customer's user. */
enum err verb_recovery_failure_is_visible(struct verb *v, const char *to, bool *out)
{
    const Pb__ReadResolveResult *resolved;
    bool in_scope;
    TRY(verb_in_scope(v, to, &in_scope));
    TRY(verb_resolve(v, to, &resolved));
    *out = in_scope && resolved->n_aliases == 0;
    return OK;
}

enum err verb_recovery_mail_link(struct verb *v, const struct verb_recovery_user *u, const char *name,
                                 const Pb__RecoveryAddress *recipient, const char *url, struct verb_mail_id id)
{
    bool may_know;
    const char *to = recipient->address;
    struct letter l = {
        .about = u, .name = name, .address = to, .url = url, .remote_only = recipient->holder == 0, .id = id};
    const enum err e = letter_send(v, &l, to);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    TRY(verb_recovery_failure_is_visible(v, to, &may_know));
    if (!may_know) {
        return OK;
    }
    verb_code(v, "bad_recipient");
    return verb_fail(v, ERR_INVAL, NULL, CODED("link_nobody address", "no user or alias has the address %s"), to);
}

void verb_recovery_mail_notice(struct verb *v, const struct verb_recovery_user *u, const char *name,
                               const char *recovery_address)
{
    struct letter l = {.about = u, .name = name, .address = recovery_address, .id = verb_mail_id_make()};
    const enum err e = letter_send(v, &l, u->user.name);
    if (e != OK) {
        verb_warn(v, CODED("link_notice_failed error", "cannot deliver the notification to the user's mailbox: %p"),
                  NESTED_ERR(e));
    }
}
