#include "deploy/admin/verbs/tokens/totp.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "proto/base/clock.h"
#include "storage/mailbox/key.h"
#include "storage/mailbox/pb.h"

#define KIND PB__SETTING_KIND__SETTING_TOTP
/* Three codes count at a time, so guessing one takes years. */
#define FAILURES_FREE 5
#define FAILURE_PAUSE_S 600

struct totp_change {
    Pb__Totp fresh;
    uint8_t secret[TOTP_SECRET_BYTES];
    const char *code;
    bool taken;
};

enum err verb_totp_read(struct verb *v, const char *address, struct verb_totp *out)
{
    Pb__Setting *setting = NULL;
    if (verb_require(v, FEATURE_TOKENS) != ERR_UNSUPPORTED) {
        TRY(verb_setting_get(v, KIND, address, &setting));
    }
    *out = (struct verb_totp){.on = false};
    if (setting != NULL) {
        *out = (struct verb_totp){setting->totp->secret.len > 0, setting->totp->n_recovery_codes};
    }
    return OK;
}

enum err verb_totp_is_on(struct verb *v, const char *address, bool *out)
{
    struct verb_totp totp;
    TRY(verb_totp_read(v, address, &totp));
    *out = totp.on;
    return OK;
}

static enum err totp_begin_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct totp_change *c = user;
    (void)v;
    if (op->setting->totp == NULL) {
        op->setting->totp = &c->fresh;
    }
    op->setting->totp->pending = pb_bytes(slice_make(c->secret, sizeof(c->secret)));
    return OK;
}

enum err verb_totp_begin(struct verb *v, const char *address, char out[TOTP_SECRET_SYMBOLS + 1])
{
    struct totp_change c = {.fresh = PB__TOTP__INIT};
    rng_fill(rng_system(), c.secret, sizeof(c.secret));
    TRY(verb_setting_change(v, KIND, address, totp_begin_edit, &c));
    totp_secret_text(c.secret, out);
    return OK;
}

static enum err totp_confirm_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct totp_change *c = user;
    const Pb__Totp *old = op->setting->totp;
    if (old == NULL || old->pending.len == 0) {
        return ERR_NOTFOUND;
    }
    c->fresh.secret = old->pending;
    c->fresh.step = totp_step_find(pb_slice(old->pending), slice_str(c->code), clock_wall_s(clock_system()), 0);
    if (c->fresh.step == 0) {
        verb_code(v, "totp_wrong");
        return verb_fail(v, ERR_INVAL, "code", CODED("sign_in.code_wrong", "the authenticator code is wrong"));
    }
    op->setting->totp = &c->fresh;
    verb_audit(v, op->setting->name, "", "totp=on");
    return OK;
}

static enum err other_token_end(struct verb *v, const Pb__TokenState *state, void *user)
{
    const Pb__Token *own = verb_bearer_token(v);
    (void)user;
    if (own != NULL && own->id == state->token->id) {
        return OK;
    }
    return store_optional(verb_token_remove(v, state->token->id));
}

/* A session can make a sign-in link, and that a session. So sessions come both before and after the links. */
static enum err other_sessions_end(struct verb *v, const char *address)
{
    static const Pb__TokenKind kinds[] = {PB__TOKEN_KIND__TOKEN_SESSION, PB__TOKEN_KIND__TOKEN_LINK,
                                          PB__TOKEN_KIND__TOKEN_SESSION};
    VERB_OWN_ARENA(v);
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        TRY(verb_tokens_visit(v, (struct verb_tokens_query){kinds[i], ROLE_USER, address}, other_token_end, NULL));
    }
    return OK;
}

enum err verb_totp_confirm(struct verb *v, const char *address, const char *code)
{
    struct totp_change c = {.fresh = PB__TOTP__INIT, .code = code};
    TRY(verb_setting_change(v, KIND, address, totp_confirm_edit, &c));
    return other_sessions_end(v, address);
}

/* --- codes --- */

static enum err recovery_codes_edit(struct verb *v, Pb__OpSettingSet *op, void *digests)
{
    Pb__Totp *totp = op->setting->totp;
    if (totp == NULL || totp->secret.len == 0) {
        return ERR_NOTFOUND;
    }
    verb_audit(v, op->setting->name, "", "recovery_codes=new");
    totp->recovery_codes = digests;
    totp->n_recovery_codes = VERB_RECOVERY_CODES;
    return OK;
}

enum err verb_totp_recovery_codes_make(struct verb *v, const char *address, char *out[VERB_RECOVERY_CODES])
{
    uint8_t bytes[VERB_RECOVERY_CODES][TOKEN_DIGEST_BYTES];
    ProtobufCBinaryData digests[VERB_RECOVERY_CODES];
    for (size_t i = 0; i < VERB_RECOVERY_CODES; i++) {
        out[i] = arena_alloc(&v->arena, RECOVERY_CODE_BYTES + 1);
        TRY_ALLOC(out[i]);
        recovery_code_make(rng_system(), out[i]);
        recovery_code_digest(slice_str(out[i]), bytes[i]);
        digests[i] = (ProtobufCBinaryData){TOKEN_DIGEST_BYTES, bytes[i]};
    }
    return verb_setting_change(v, KIND, address, recovery_codes_edit, digests);
}

static bool recovery_code_take(Pb__Totp *totp, const char *code)
{
    uint8_t digest[TOKEN_DIGEST_BYTES];
    recovery_code_digest(slice_str(code), digest);
    for (size_t i = 0; i < totp->n_recovery_codes; i++) {
        if (slice_eq(pb_slice(totp->recovery_codes[i]), slice_make(digest, sizeof(digest)))) {
            totp->recovery_codes[i] = totp->recovery_codes[--totp->n_recovery_codes];
            return true;
        }
    }
    return false;
}

/* A wrong code is written too, and the answer waits for that. So guesses that are sent together are all counted. */
static enum err totp_take_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct totp_change *c = user;
    Pb__Totp *totp = op->setting->totp;
    const int64_t now_s = clock_wall_s(clock_system());
    if (totp == NULL || totp->secret.len == 0) {
        return ERR_STALE;
    }
    c->taken = recovery_code_take(totp, c->code);
    if (c->taken) { /* nobody guesses one, so another's wrong codes need not keep the user out */
        return OK;
    }
    if (totp->failures >= FAILURES_FREE && now_s - FAILURE_PAUSE_S < totp->failed_s) {
        return verb_fail(v, ERR_THROTTLED, "code",
                         CODED("sign_in.many_codes", "too many wrong codes; try again in ten minutes"));
    }
    const uint64_t step = totp_step_find(pb_slice(totp->secret), slice_str(c->code), now_s, totp->step);
    c->taken = step != 0;
    if (c->taken) {
        totp->step = step;
        totp->failures = 0;
    } else {
        totp->failures++;
        totp->failed_s = now_s;
    }
    return OK;
}

enum err verb_totp_take(struct verb *v, const char *address, const char *code)
{
    struct totp_change c = {.code = code};
    if (code == NULL) {
        verb_code(v, "totp_required");
        return verb_fail(v, ERR_AUTH, "code", CODED("sign_in.code", "enter the code that your authenticator shows"));
    }
    TRY(verb_setting_change(v, KIND, address, totp_take_edit, &c));
    if (!c.taken) {
        verb_code(v, "totp_wrong");
        return verb_fail(v, ERR_AUTH, "code",
                         CODED("sign_in.code_used", "the authenticator code is wrong, or has already been used"));
    }
    return OK;
}

/* --- the restriction of mail programs ---
 *
 * It lies in the account's shard, where logins read, and the second factor lies in the directory. Each side looks at
 * the other after its own write, so no restriction outlasts a removal that runs at the same time. */

static enum err restriction_write(struct verb *v, const char *address, bool only)
{
    static const char *const words[] = {"app_passwords_only=no", "app_passwords_only=yes"};
    Pb__OpAppPasswordsOnly op = PB__OP_APP_PASSWORDS_ONLY__INIT;
    struct verb_exchange x = {.call = rpc_app_passwords_only(&op)};
    const Pb__ReadAccountResult *row;
    TRY(verb_account(v, address, &x.shard, &x.account));
    TRY(verb_account_read(v, x.shard, x.account, &row));
    if ((row->credentials->app_passwords_only != 0) == only) {
        return OK;
    }
    if (only && row->remote != NULL && row->remote->remote) {
        verb_code(v, "remote_account");
        return verb_fail(
            v, ERR_LOCKED, NULL,
            CODED("remote_account",
                  "cannot restrict the user to application passwords yet, because the old server still serves "
                  "this mailbox and accepts the user's password"));
    }
    op.account = x.account.v;
    op.only = only;
    verb_audit(v, address, words[!only], words[only]);
    return verb_exchange(v, &x);
}

enum err verb_totp_restrict(struct verb *v, const char *address, bool only)
{
    bool on;
    TRY(verb_totp_is_on(v, address, &on));
    if (only && on) {
        TRY(restriction_write(v, address, true));
        TRY(verb_totp_is_on(v, address, &on));
    }
    if (!only || !on) {
        TRY(restriction_write(v, address, false));
    }
    if (only && !on) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static enum err totp_remove_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    (void)user;
    if (op->setting->totp == NULL) {
        return ERR_NOTFOUND;
    }
    op->remove = true;
    op->setting->totp = NULL;
    verb_audit(v, op->setting->name, "totp=on", "");
    return OK;
}

enum err verb_totp_remove(struct verb *v, const char *address)
{
    TRY(restriction_write(v, address, false)); /* first, so that a crash locks no mail program out */
    TRY(verb_setting_change(v, KIND, address, totp_remove_edit, NULL));
    return restriction_write(v, address, false);
}
