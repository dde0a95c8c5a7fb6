#include "deploy/admin/verbs/logins/options.h"

#include "deploy/admin/account_files/import.h"
#include "deploy/config/config.h"
#include "deploy/config/local_time.h"
#include "proto/base/clock.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"

#define WHY_BYTES_MAX 1024
#define AGE_MS_MAX (UINT64_C(100) * 365 * 24 * 3600 * 1000)

enum err verb_label_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    (void)out;
    if (!login_label_valid(slice_str(text))) {
        return verb_refuse(v, p->name, CODED("value.label", LOGIN_LABEL_RULE));
    }
    return OK;
}

enum err verb_expires_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    const uint64_t now_ms = clock_wall_ms(clock_system());
    uint64_t ms = 0;
    SCOPED_BUF(why, WHY_BYTES_MAX);
    if (config_ms_parse(text, &ms) == OK && ms <= AGE_MS_MAX) {
        ms += now_ms;
    } else if (local_time_parse(text, now_ms, &ms, &why) != OK) {
        ms = 0;
    }
    if (ms <= now_ms) {
        return verb_refuse(
            v, p->name,
            CODED("value.expiry", "--expires: expected an age such as 90d, or a future time such as 2040-06-30"));
    }
    *out = (ms + 999) / 1000;
    return OK;
}

/* 0: there is none of this name. */
static unsigned protocol_bit(struct slice name)
{
    for (unsigned bit = 1; bit <= LOGIN_PROTOCOLS_ALL; bit <<= 1) {
        if (slice_ieq_str(name, login_protocol_name((enum login_protocol)bit))) {
            return bit;
        }
    }
    return 0;
}

/* 0: it is no list of protocols. */
static uint32_t protocols_parse(struct slice list)
{
    uint32_t bits = 0;
    while (list.n > 0) {
        unsigned bit = protocol_bit(piece_take(&list, ','));
        if (bit == 0) {
            return 0;
        }
        bits |= bit;
    }
    return bits;
}

enum err verb_protocols_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    (void)out;
    if (protocols_parse(slice_str(text)) == 0) {
        return verb_refuse(
            v, p->name,
            CODED("value.protocols",
                  "--protocols: expected imap, pop3, managesieve or submission, with commas between them"));
    }
    return OK;
}

uint32_t verb_protocols(const struct verb *v)
{
    return protocols_parse(slice_str(verb_text(v, "protocols")));
}

struct verb_texts verb_protocol_names(uint32_t protocols, char *room[VERB_PROTOCOLS_MAX])
{
    struct verb_texts names = {.list = room};
    for (unsigned bit = 1; bit <= LOGIN_PROTOCOLS_ALL; bit <<= 1) {
        if ((protocols & bit) != 0) {
            room[names.n++] = (char *)(uintptr_t)login_protocol_name((enum login_protocol)bit);
        }
    }
    return names;
}

const char *verb_protocol_words(struct verb *v, uint32_t protocols)
{
    char *room[VERB_PROTOCOLS_MAX];
    return verb_texts_join(v, verb_protocol_names(protocols, room), ",");
}

const char *verb_texts_join(struct verb *v, struct verb_texts texts, const char *between)
{
    return import_texts_join(&v->arena, texts.list, texts.n, between);
}
