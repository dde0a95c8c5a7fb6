#include "deploy/admin/verbs/recovery/rate.h"

#include <inttypes.h>

#include "frontend/auth/credentials_token.h"
#include "frontend/mail/policy/outgoing.h"
#include "proto/base/clock.h"
#include "proto/base/hex.h"
#include "proto/base/piece.h"
#include "proto/message/mail_address.h"

#define NAME_BYTES 16

struct rate {
    int64_t burst;
    int64_t pause_s;
};

static const struct rate of_resets = {3, VERB_LINK_PAUSE_S};
static const struct rate of_user = {5, VERB_LINK_PAUSE_S};
static const struct rate of_recipient = {25, VERB_LINK_PAUSE_S};
static const struct rate of_customer = {500, 180};

struct rate_change {
    const struct rate *rate;
    Pb__LinkRate value;
};

static enum err rate_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct rate_change *c = user;
    const Pb__LinkRate *stored = op->setting->link_rate;
    const int64_t now_s = clock_wall_s(clock_system());
    const int64_t from_s = stored != NULL && stored->until_s > now_s ? stored->until_s : now_s;
    if (from_s - now_s > (c->rate->burst - 1) * c->rate->pause_s) {
        verb_code(v, "too_many_links");
        return verb_fail(
            v, ERR_THROTTLED, NULL,
            CODED("link_rate", "too many links for invitations or recovery were mailed; try again in an hour"));
    }
    c->value.until_s = from_s + c->rate->pause_s;
    op->setting->link_rate = &c->value;
    return OK;
}

/* key: what is counted, in any case; NULL without memory. */
static enum err rate_take(struct verb *v, const struct rate *rate, char *key)
{
    struct rate_change c = {rate, PB__LINK_RATE__INIT};
    uint8_t digest[TOKEN_DIGEST_BYTES];
    char name[2 * NAME_BYTES + 1] = "";
    TRY_ALLOC(key);
    for (char *at = key; *at != '\0'; at++) {
        *at = (char)ascii_lower((uint8_t)*at);
    }
    token_digest_make(slice_str(key), digest);
    hex_encode(slice_make(digest, NAME_BYTES), name);
    return verb_setting_change(v, PB__SETTING_KIND__SETTING_LINK_RATE, name, rate_edit, &c);
}

static enum err sending_limits_take(struct verb *v, const struct verb_user_row *user)
{
    struct submit_config cfg = {.backend = NULL};
    const struct outgoing_mail link = {.cfg = &cfg,
                                       .kind = OUTGOING_INVITATION,
                                       .originator = user->name,
                                       .account = user->account,
                                       .shard = user->shard};
    const char *refusal;
    TRY(verb_backend(v, &cfg.backend));
    TRY(outgoing_refusal(&link, &refusal));
    if (refusal == NULL) {
        return OK;
    }
    verb_code(v, "sending_limit");
    return verb_fail(v, ERR_THROTTLED, NULL,
                     CODED("link_sending_limit", "the user's outgoing mail is held, or a sending limit is reached"));
}

/* Each customer has its own count of a recipient, so none can use up another's. */
enum err verb_link_rate_take(struct verb *v, const struct verb_recovery_user *u, const char *to)
{
    struct slice local = mail_address_split_str(to).local;
    const struct slice name = piece_cut(&local, '+');
    char *customer = arena_printf(&v->arena, "customer %" PRIu64 " %s", u->domain->tenant,
                                  u->domain->tenant == 0 ? u->domain->name : "");
    TRY_ALLOC(customer);
    TRY(rate_take(v, &of_user, arena_printf(&v->arena, "user %" PRIu64, u->user.account.v)));
    TRY(rate_take(
        v, &of_recipient,
        arena_printf(&v->arena, "%s %.*s@%s", customer, (int)name.n, (const char *)name.p, mail_address_domain(to))));
    if (verb_is_scoped(v)) {
        TRY(rate_take(v, &of_customer, customer));
    }
    return sending_limits_take(v, &u->user);
}

/* A new address ends the reset links, so it begins a new count. */
enum err verb_reset_rate_take(struct verb *v, const struct verb_recovery_user *u)
{
    return rate_take(v, &of_resets,
                     arena_printf(&v->arena, "reset %" PRIu64 " %s", u->user.account.v, u->has.confirmed->address));
}
