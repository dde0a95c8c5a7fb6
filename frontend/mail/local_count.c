#include "frontend/mail/local_count.h"

#include "frontend/backend/resolve_pending.h"
#include "proto/message/mail_address.h"

/* A held user can always write to a postmaster. But a customer's own postmaster alias must not serve as a list. */
#define POSTMASTER_MAILBOXES_MAX 1

bool local_count_enabled(const struct submit_config *cfg)
{
    return cfg->limits.count_local != SEND_COUNT_LOCAL_NONE && backend_has(cfg->backend, FEATURE_OUTGOING_SPAM);
}

/* Returns whether the sender's customer controls the address or domain. */
static enum err is_senders_own(const struct local_count *c, const char *name, bool *out)
{
    if (c->cfg->limits.count_local == SEND_COUNT_LOCAL_ALL) {
        *out = strcmp(name, c->sender) == 0;
        return OK;
    }
    return backend_same_customer(c->cfg->backend, c->sender, name, out);
}

enum err local_count_take(struct local_count *c, const Pb__ResolvedTarget *t, bool *out)
{
    bool own_alias;
    bool own_domain;
    *out = false;
    if (t->account != 0) {
        TRY(screen_is_other_customer(submit_screen_config(c->cfg), c->sender, t->name, out));
    }
    const char *alias = t->alias;
    if (c->list != NULL) {
        alias = c->list;
    }
    if (!*out || alias[0] == '\0') {
        return OK;
    }
    TRY(is_senders_own(c, alias, &own_alias));
    TRY(is_senders_own(c, c->domain, &own_domain));
    if (own_domain) { /* The sender's customer has chosen each of its own members, and each foreign alias as a whole. */
        *out = own_alias || c->last_alias == NULL || strcmp(c->last_alias, alias) != 0;
        c->last_alias = alias;
    } else if (!own_alias || c->cfg->limits.count_local != SEND_COUNT_LOCAL_ALL) {
        *out = !c->paid;
        c->paid = true;
    }
    return OK;
}

enum err local_count_address(const struct submit_config *cfg, const char *sender, const char *address,
                             const Pb__ReadResolveResult *r, uint32_t *out)
{
    struct local_count count = {.cfg = cfg, .sender = sender, .domain = r->domain};
    uint32_t n = 0;
    if (r->n_targets == 0) { /* The relay counts the members of a large list, if that is the sender's customer's. */
        bool own;
        TRY(is_senders_own(&count, r->domain, &own));
        *out = !own;
        return OK;
    }
    for (size_t i = 0; i < r->n_targets; i++) {
        count.paid = count.paid || (r->targets[i]->account == 0 && r->targets[i]->other_owner);
    }
    for (size_t i = 0; i < r->n_targets; i++) {
        bool counted;
        TRY(local_count_take(&count, r->targets[i], &counted));
        n += counted;
    }
    const bool postmaster = slice_ieq_str(mail_address_split_str(address).local, "postmaster");
    *out = postmaster && n <= POSTMASTER_MAILBOXES_MAX ? 0 : n;
    return OK;
}
