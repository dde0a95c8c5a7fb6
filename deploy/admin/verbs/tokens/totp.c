#include "deploy/admin/verbs/tokens/totp.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/setting.h"
#include "proto/base/clock.h"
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

enum err verb_totp_is_on(struct verb *v, const char *address, bool *out)
{
    Pb__Setting *setting = NULL;
    if (verb_require(v, FEATURE_TOKENS) != ERR_UNSUPPORTED) {
        TRY(verb_setting_get(v, KIND, address, &setting));
    }
    *out = setting != NULL && setting->totp->secret.len > 0;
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
        return verb_fail(v, ERR_INVAL, "code", "the code is wrong");
    }
    op->setting->totp = &c->fresh;
    verb_audit(v, op->setting->name, "", "totp=on");
    return OK;
}

enum err verb_totp_confirm(struct verb *v, const char *address, const char *code)
{
    struct totp_change c = {.fresh = PB__TOTP__INIT, .code = code};
    return verb_setting_change(v, KIND, address, totp_confirm_edit, &c);
}

/* A wrong code is written too, and the answer waits for that. So guesses that are sent together are all counted. */
static enum err totp_take_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct totp_change *c = user;
    Pb__Totp *totp = op->setting->totp;
    const int64_t now_s = clock_wall_s(clock_system());
    if (totp == NULL) {
        return ERR_STALE;
    }
    if (totp->failures >= FAILURES_FREE && now_s - FAILURE_PAUSE_S < totp->failed_s) {
        return verb_fail(v, ERR_THROTTLED, "code", "too many wrong codes; try again in ten minutes");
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
    TRY(verb_setting_change(v, KIND, address, totp_take_edit, &c));
    if (!c.taken) {
        verb_code(v, "totp_wrong");
        return verb_fail(v, ERR_AUTH, "code", "the code is wrong, or has been used");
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
    return verb_setting_change(v, KIND, address, totp_remove_edit, NULL);
}
