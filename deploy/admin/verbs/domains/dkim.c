#include "deploy/admin/verbs/domains/dkim.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/domains/zone.h"
#include "deploy/config/local_time.h"
#include "proto/base/calendar.h"
#include "proto/base/clock.h"
#include "proto/base/rng.h"
#include "proto/message/domain_name.h"

const struct verb_cell verb_dkim_key_cells[] = {
    {"domain", CELL_TEXT, "Domain that the DKIM key signs for."},
    {"selector", CELL_TEXT, "DKIM selector, which identifies the key in DNS."},
    {"algorithm", CELL_TEXT, "Signing algorithm of the key: rsa or ed25519."},
    {"state", CELL_TEXT, "State of the DKIM key: `pending`, `signing`, `retired` or `expired`."},
    {"note", CELL_TEXT,
     "Next step to take with the DKIM key. For a key that is signing, the time at which it began to sign.",
     .only = FORMS_TEXT},
    {"sign_from", CELL_TIME, "Time at which the key began to sign mail. 0 if it has not begun yet.", .only = FORM_JSON},
    {"sign_until", CELL_TIME, "Time at which the key stopped signing mail. 0 if it has not stopped yet.",
     .only = FORM_JSON},
    {"publish_until", CELL_TIME, "Time until which a retired key must remain published in DNS.", .only = FORM_JSON},
    {NULL},
};

enum err verb_dns_name(struct verb *v, const char *name, const char **out)
{
    const char *ascii;
    TRY(verb_domain_new(v, name, &ascii));
    if (!domain_name_valid(slice_str(ascii), DOMAIN_DNS)) {
        return ERR_INVAL;
    }
    *out = ascii;
    return OK;
}

static void ring_take(struct verb_dkim *d, const Pb__Setting *setting)
{
    pb__dkim_keys__init(&d->ring);
    if (setting != NULL && setting->dkim != NULL) {
        d->ring = *setting->dkim;
    }
}

static enum err domain_read(struct verb *v, const char *domain, struct verb_dkim *d)
{
    Pb__Setting *setting = NULL;
    TRY(verb_domain_find(v, domain, &d->stored));
    if (verb_dns_name(v, d->stored, &d->domain) != OK) {
        return verb_fail_on(v, ERR_INVAL, "domain", d->stored,
                            CODED("dkim.bad_domain", "the domain is not a valid DNS name"));
    }
    enum err e = verb_setting_get(v, PB__SETTING_KIND__SETTING_DKIM, d->stored, &setting);
    if (e != ERR_UNSUPPORTED) { /* an older node has no keys */
        TRY(e);
    }
    ring_take(d, setting);
    return OK;
}

enum err verb_dkim_open(struct verb *v, const char *domain, struct verb_dkim *out)
{
    *out = (struct verb_dkim){.stored = domain, .now_s = clock_wall_s(clock_system())};
    enum err e = domain_read(v, domain, out);
    return verb_report(v, e, out->stored);
}

struct ring_change {
    struct verb_dkim *d;
    verb_dkim_edit edit;
    void *user;
};

static enum err ring_describe(const void *of, struct buf *out)
{
    const struct verb_dkim *d = of;
    for (size_t i = 0; i < d->ring.n_keys; i++) {
        const Pb__DkimKey *key = d->ring.keys[i];
        TRY(buf_printf(out, " %s=%s", key->selector, dkim_state_name(dkim_state_of(key, d->now_s))));
    }
    return OK;
}

static enum err ring_edit(struct verb *v, Pb__OpSettingSet *op, void *user)
{
    struct ring_change *change = user;
    ring_take(change->d, op->setting);
    const char *before = verb_text_of(&v->arena, ring_describe, change->d);
    TRY(change->edit(v, change->d, change->user));
    verb_audit(v, change->d->stored, before, verb_text_of(&v->arena, ring_describe, change->d));
    op->setting->dkim = &change->d->ring;
    op->remove = change->d->ring.n_keys == 0;
    return OK;
}

enum err verb_dkim_change(struct verb *v, struct verb_dkim *d, verb_dkim_edit edit, void *user)
{
    struct ring_change change = {.d = d, .edit = edit, .user = user};
    return verb_setting_change(v, PB__SETTING_KIND__SETTING_DKIM, d->stored, ring_edit, &change);
}

enum err verb_dkim_find(struct verb *v, struct verb_dkim *d, const char *selector, Pb__DkimKey **out)
{
    *out = dkim_ring_find(&d->ring, selector);
    if (*out == NULL) {
        return verb_fail_on(
            v, ERR_NOTFOUND, "selector", d->stored,
            CODED("no_dkim_key",
                  "no key has this selector among the domain's DKIM keys (see `pillarbox ctl dkim list`)"));
    }
    return OK;
}

/* The random part keeps a key from taking the selector of a removed one, which resolvers may still know. */
static char *selector_new(struct verb *v, const Pb__DkimKey *key, int64_t now_s)
{
    char month[CALENDAR_TEXT_BYTES];
    return arena_printf(&v->arena, "%s-%s-%06x", dkim_key_type(key),
                        calendar_format(now_s, "%Y%m", month, sizeof(month)),
                        (unsigned)rng_below(rng_system(), 1U << 24));
}

static enum err generate_one(struct verb *v, struct verb_dkim *d, Pb__DkimKey__Algorithm algorithm)
{
    for (size_t i = 0; i < d->ring.n_keys; i++) {
        if (d->ring.keys[i]->algorithm == algorithm && dkim_state_of(d->ring.keys[i], d->now_s) == DKIM_PENDING) {
            return OK;
        }
    }
    Pb__DkimKey *key = arena_alloc(&v->arena, sizeof(*key));
    TRY_ALLOC(key);
    pb__dkim_key__init(key);
    key->algorithm = algorithm;
    key->selector = selector_new(v, key, d->now_s);
    TRY_ALLOC(key->selector);
    TRY(dkim_key_generate(&v->arena, key));
    return dkim_ring_add(&d->ring, key, d->now_s, &v->arena);
}

enum err verb_dkim_generate(struct verb *v, struct verb_dkim *d)
{
    TRY(generate_one(v, d, PB__DKIM_KEY__ALGORITHM__RSA));
    return generate_one(v, d, PB__DKIM_KEY__ALGORITHM__ED25519);
}

enum err verb_dkim_pending_rows(struct verb *v, const struct verb_dkim *d)
{
    if (dkim_ring_count(&d->ring, DKIM_PENDING, d->now_s) > 0) {
        verb_say(v,
                 CODED("dkim.activate_advice _",
                       "; When DNS has these records, `pillarbox ctl dkim activate %s` lets the keys sign."),
                 d->domain);
    }
    for (size_t i = 0; i < d->ring.n_keys; i++) {
        struct zone_record r;
        if (dkim_state_of(d->ring.keys[i], d->now_s) == DKIM_PENDING) {
            TRY(zone_dkim_record(d->domain, d->ring.keys[i], &v->arena, &r));
            TRY(verb_zone_say(v, &r));
            verb_zone_row(v, &r, NULL);
        }
    }
    return OK;
}

static const char *key_note(struct verb *v, const Pb__DkimKey *key, enum dkim_state state)
{
    char when[32];
    switch (state) {
    case DKIM_PENDING:
        return "publish it, then `dkim activate`";
    case DKIM_SIGNING:
        local_time_format(key->sign_from_s, when);
        return arena_printf(&v->arena, "since %s", when);
    case DKIM_RETIRED:
        local_time_format(key->publish_until_s, when);
        return arena_printf(&v->arena, "keep it in DNS until %s", when);
    case DKIM_EXPIRED:
        break;
    }
    return "delete its record, then `dkim remove`";
}

void verb_dkim_key_rows(struct verb *v, const char *domain, const Pb__DkimKeys *ring, int64_t now_s)
{
    for (size_t i = 0; i < ring->n_keys; i++) {
        const Pb__DkimKey *key = ring->keys[i];
        enum dkim_state state = dkim_state_of(key, now_s);
        VERB_ROW(v, {"domain", .text = domain}, {"selector", .text = key->selector},
                 {"algorithm", .text = dkim_key_type(key)}, {"state", .text = dkim_state_name(state)},
                 {"note", .text = key_note(v, key, state)}, {"sign_from", .seconds = key->sign_from_s},
                 {"sign_until", .seconds = key->sign_until_s}, {"publish_until", .seconds = key->publish_until_s});
    }
}
