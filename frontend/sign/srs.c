#include "frontend/sign/srs.h"

#include "frontend/backend/settings.h"
#include "frontend/sign/srs_senders.h"
#include "proto/base/calendar.h"
#include "proto/base/clock.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define KEY_BYTES 32
#define KEY_TRIES 4
#define ARENA_BYTES (64 * 1024)

/* OK also when another frontend was first. */
static enum err make_first_key(struct backend *b)
{
    char name[] = "*";
    uint8_t bytes[KEY_BYTES];
    ProtobufCBinaryData key = {.len = sizeof(bytes), .data = bytes};
    Pb__SrsKeys keys = PB__SRS_KEYS__INIT;
    Pb__Setting setting = PB__SETTING__INIT;
    Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
    rng_fill(rng_system(), bytes, sizeof(bytes));
    keys.keys = &key;
    keys.n_keys = 1;
    setting.kind = PB__SETTING_KIND__SETTING_SRS;
    setting.name = name;
    setting.srs = &keys;
    op.setting = &setting;
    op.compare = true;
    enum err e = settings_set(b, &op);
    if (e == ERR_STALE) {
        return OK;
    }
    return e;
}

/* The cache may say for a moment that there is no key when there is one. The attempt to make it settles that. */
static enum err srs_load(struct backend *b, struct arena *arena, struct srs *out)
{
    for (int i = 0; i < KEY_TRIES; i++) {
        const Pb__Setting *setting;
        TRY(settings_get(b, PB__SETTING_KIND__SETTING_SRS, "*", arena, &setting));
        if (setting != NULL && setting->srs->n_keys > 0) {
            *out = (struct srs){.keys = setting->srs,
                                .day = (uint32_t)(clock_wall_ms(clock_system()) / DAY_MS),
                                .without_tokens = !backend_has(b, FEATURE_SRS_SENDERS)};
            return OK;
        }
        TRY(make_first_key(b));
    }
    return ERR_UNAVAILABLE;
}

static enum err forward_by_token(struct backend *b, const struct srs *srs, const char *sender, struct slice domain,
                                 struct arena *arena, const char **out)
{
    char token[SRS_TOKEN_BYTES];
    const char *address;
    TRY(srs_address_token(srs, sender, token));
    TRY(srs_address_of_token(srs, token, domain, arena, &address));
    TRY(srs_senders_put(b, srs, domain, token, sender));
    *out = address;
    return OK;
}

enum err srs_forward_private(struct backend *b, const char *sender, const struct srs_forwarder *by, struct arena *arena,
                             const char **out)
{
    struct srs srs;
    struct slice ascii;
    SCOPED_ARENA(scratch, ARENA_BYTES);
    if (sender[0] == '\0') {
        *out = "";
        return OK;
    }
    TRY(domain_name_parse(&scratch, slice_str(by->domain), DOMAIN_SMTP, &ascii));
    TRY(srs_load(b, &scratch, &srs));
    srs.owner = by->owner;
    enum err e = srs_address_forward(&srs, sender, ascii, arena, out);
    if (e == ERR_LIMIT && !srs.without_tokens) {
        return forward_by_token(b, &srs, sender, ascii, arena, out);
    }
    return e;
}

enum err srs_forward(struct backend *b, const char *sender, const char *domain, struct arena *arena, const char **out)
{
    return srs_forward_private(b, sender, &(struct srs_forwarder){.domain = domain}, arena, out);
}

enum err srs_reverse(struct backend *b, const char *recipient, struct arena *arena, const char **out)
{
    struct srs srs;
    const char *found;
    SCOPED_ARENA(scratch, ARENA_BYTES);
    if (!mail_address_is_srs(slice_str(recipient)) || !backend_has(b, FEATURE_QUEUE)) {
        return ERR_NOTFOUND;
    }
    TRY(srs_load(b, &scratch, &srs));
    TRY(srs_address_reverse(&srs, recipient, arena, &found));
    if (!mail_address_has_at(slice_str(found))) {
        return srs_senders_get(b, &srs, found, arena, out);
    }
    *out = found;
    return OK;
}
