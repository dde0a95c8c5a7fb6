#include "frontend/mail/local_count.h"

#include "frontend/backend/resolve_pending.h"
#include "proto/message/mail_address.h"

/* A held user can always write to a postmaster. But a customer's own postmaster alias must not serve as a list. */
#define POSTMASTER_MAILBOXES_MAX 10

bool local_count_enabled(const struct submit_config *cfg)
{
    return cfg->limits.count_local != SEND_COUNT_LOCAL_NONE && backend_has(cfg->backend, FEATURE_OUTGOING_SPAM);
}

enum err local_count_classify(const struct submit_config *cfg, const char *sender, const char *domain,
                              const Pb__ResolvedTarget *t, enum local_count_charge *out)
{
    bool other = false;
    bool own_domain = true;
    bool own_alias = true;
    if (t->account != 0) {
        TRY(screen_is_other_customer(submit_screen_config(cfg), sender, t->name, &other));
    }
    if (!other) {
        *out = LOCAL_COUNT_FREE;
        return OK;
    }
    if (t->alias[0] != '\0') {
        TRY(backend_same_customer(cfg->backend, sender, domain, &own_domain));
        TRY(backend_same_customer(cfg->backend, sender, t->alias, &own_alias));
    }
    *out = own_domain && own_alias ? LOCAL_COUNT_EACH : LOCAL_COUNT_ONCE;
    return OK;
}

/* The members of a large list are not known yet. The relay counts them if the list is the sender's customer's. */
static enum err count_large_list(const struct submit_config *cfg, const char *sender, const char *domain, uint32_t *out)
{
    bool own;
    TRY(backend_same_customer(cfg->backend, sender, domain, &own));
    *out = !own;
    return OK;
}

enum err local_count_address(const struct submit_config *cfg, const char *sender, const char *address,
                             const Pb__ReadResolveResult *r, uint32_t *out)
{
    uint32_t n = 0;
    bool once = false;
    bool paid_by_remote = false;
    if (r->n_targets == 0) {
        return count_large_list(cfg, sender, r->domain, out);
    }
    for (size_t i = 0; i < r->n_targets; i++) {
        enum local_count_charge charge;
        TRY(local_count_classify(cfg, sender, r->domain, r->targets[i], &charge));
        n += charge == LOCAL_COUNT_EACH;
        once = once || charge == LOCAL_COUNT_ONCE;
        paid_by_remote = paid_by_remote || (r->targets[i]->account == 0 && r->targets[i]->other_owner);
    }
    n += once && !paid_by_remote;
    const bool postmaster = slice_ieq_str(mail_address_split_str(address).local, "postmaster");
    *out = postmaster && n <= POSTMASTER_MAILBOXES_MAX ? 0 : n;
    return OK;
}
