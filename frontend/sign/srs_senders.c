#include "frontend/sign/srs_senders.h"

#include <pthread.h>

#include "frontend/backend/settings.h"
#include "proto/base/calendar.h"
#include "proto/base/hash.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"

#define KIND PB__SETTING_KIND__SETTING_SRS_SENDER
#define SPARE_DAYS 7 /* so a sender who writes every day causes one write a week */
#define SHARES 4096  /* domains with the same hash have one share */
#define ARENA_BYTES (64 * 1024)

struct share {
    uint32_t day;
    uint32_t writes;
};

static struct share shares[SHARES];
static pthread_mutex_t shares_lock = PTHREAD_MUTEX_INITIALIZER;

bool srs_senders_share_take(struct slice domain, uint32_t day)
{
    struct share *share = &shares[hash_table_key(domain.p, domain.n) % SHARES];
    pthread_mutex_lock(&shares_lock);
    if (share->day != day) {
        *share = (struct share){.day = day};
    }
    bool taken = share->writes < SRS_SENDERS_DOMAIN_DAY_MAX;
    share->writes += taken;
    pthread_mutex_unlock(&shares_lock);
    return taken;
}

static enum err sender_write(struct backend *b, const char *token, const char *sender, int64_t expires_s)
{
    Pb__SrsSender value = PB__SRS_SENDER__INIT;
    Pb__Setting setting = PB__SETTING__INIT;
    Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
    value.address = (char *)(uintptr_t)sender;
    value.expires_s = expires_s;
    setting.kind = KIND;
    setting.name = (char *)(uintptr_t)token;
    setting.srs_sender = &value;
    op.setting = &setting;
    return settings_set(b, &op);
}

enum err srs_senders_put(struct backend *b, const struct srs *srs, struct slice domain, const char *token,
                         const char *sender)
{
    const Pb__Setting *kept;
    SCOPED_ARENA(arena, ARENA_BYTES);
    int64_t needed_until_s = ((int64_t)srs->day + SRS_DAYS_MAX + 1) * DAY_S;
    TRY(settings_get(b, KIND, token, &arena, &kept));
    if (kept != NULL && kept->srs_sender->expires_s >= needed_until_s) {
        return OK;
    }
    enum err e = ERR_THROTTLED;
    if (srs_senders_share_take(domain, srs->day)) {
        e = sender_write(b, token, sender, needed_until_s + (int64_t)SPARE_DAYS * DAY_S);
    }
    if (e == OK || e == ERR_UNAVAILABLE || e == ERR_TIMEOUT || e == ERR_OVERLOAD) { /* the client tries again */
        return e;
    }
    log_warn("srs.not_kept",
             "the original sender of a forwarded message cannot be stored, so the message is sent with the null sender",
             LOG_SLICE("domain", domain), LOG_STR("from", sender), LOG_ERR(e));
    return ERR_LIMIT;
}

enum err srs_senders_get(struct backend *b, const struct srs *srs, const char *token, struct arena *arena,
                         const char **out)
{
    const Pb__Setting *kept;
    TRY(settings_get(b, KIND, token, arena, &kept));
    if (kept == NULL || kept->srs_sender->expires_s <= (int64_t)srs->day * DAY_S) {
        return ERR_EXPIRED;
    }
    *out = kept->srs_sender->address;
    return OK;
}
