#include "deploy/program/ctl/ctl_dkim.h"

#include <stdio.h>

#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_input.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/ctl/ctl_text.h"
#include "deploy/program/ctl/ctl_time.h"
#include "deploy/program/ctl/ctl_zone.h"
#include "proto/base/clock.h"
#include "proto/base/rng.h"
#include "proto/message/domain_name.h"

enum err ctl_dns_name(struct ctl *c, const char *name, const char **out)
{
    const char *ascii;
    TRY(ctl_domain_new(c, name, &ascii));
    if (!domain_name_valid(slice_str(ascii), DOMAIN_DNS)) {
        return ERR_INVAL;
    }
    *out = ascii;
    return OK;
}

static void ring_take(struct ctl_dkim *d, const Pb__Setting *setting)
{
    pb__dkim_keys__init(&d->ring);
    if (setting != NULL && setting->dkim != NULL) {
        d->ring = *setting->dkim;
    }
}

static enum err domain_read(struct ctl *c, const char *domain, struct ctl_dkim *d)
{
    Pb__Setting *setting = NULL;
    TRY(ctl_domain_find(c, domain, &d->stored));
    if (ctl_dns_name(c, d->stored, &d->domain) != OK) {
        return ctl_dkim_refuse(d, "DNS can have no such name");
    }
    enum err e = ctl_setting_get(c, PB__SETTING_KIND__SETTING_DKIM, d->stored, &setting);
    if (e != ERR_UNSUPPORTED) { /* an older node has no keys */
        TRY(e);
    }
    ring_take(d, setting);
    return OK;
}

bool ctl_dkim_open(struct ctl *c, const char *what, const char *domain, struct ctl_dkim *out)
{
    *out = (struct ctl_dkim){.what = what, .stored = domain, .now_s = (int64_t)(clock_wall_ms(clock_system()) / 1000)};
    if (!ctl_domain_check(what, domain)) {
        return false;
    }
    enum err e = domain_read(c, domain, out);
    if (e != OK) {
        ctl_dkim_fail(out, e);
    }
    return e == OK;
}

struct ring_change {
    struct ctl_dkim *d;
    ctl_dkim_edit edit;
    void *user;
};

static enum err ring_describe(const void *of, struct buf *out)
{
    const struct ctl_dkim *d = of;
    for (size_t i = 0; i < d->ring.n_keys; i++) {
        const Pb__DkimKey *key = d->ring.keys[i];
        TRY(buf_printf(out, " %s=%s", key->selector, dkim_state_name(dkim_state_of(key, d->now_s))));
    }
    return OK;
}

static enum err ring_edit(struct ctl *c, Pb__OpSettingSet *op, void *user)
{
    struct ring_change *change = user;
    ring_take(change->d, op->setting);
    const char *before = ctl_text_of(&c->arena, ring_describe, change->d);
    TRY(change->edit(c, change->d, change->user));
    ctl_audit(c, change->d->stored, before, ctl_text_of(&c->arena, ring_describe, change->d));
    op->setting->dkim = &change->d->ring;
    op->remove = change->d->ring.n_keys == 0;
    return OK;
}

enum err ctl_dkim_change(struct ctl *c, struct ctl_dkim *d, ctl_dkim_edit edit, void *user)
{
    struct ring_change change = {.d = d, .edit = edit, .user = user};
    return ctl_setting_change(c, PB__SETTING_KIND__SETTING_DKIM, d->stored, ring_edit, &change);
}

int ctl_dkim_fail(const struct ctl_dkim *d, enum err e)
{
    const char *why = d->refusal;
    if (e == ERR_NOTFOUND) {
        why = CTL_NO_SUCH_DOMAIN;
    } else if (e == ERR_EXISTS) {
        why = "another key has this selector (see `pillarbox ctl dkim list`)";
    } else if (e == ERR_LIMIT) {
        why = "the domain has too many keys, more than 64 KiB of them (see `pillarbox ctl dkim remove`)";
    }
    if (why == NULL) {
        return ctl_setting_fail(d->what, d->stored, e);
    }
    fprintf(stderr, "pillarbox ctl: %s %s: %s\n", d->what, d->stored, why);
    return 1;
}

enum err ctl_dkim_refuse(struct ctl_dkim *d, const char *why)
{
    d->refusal = why;
    return ERR_PERM;
}

enum err ctl_dkim_find(struct ctl_dkim *d, const char *selector, Pb__DkimKey **out)
{
    *out = dkim_ring_find(&d->ring, selector);
    if (*out == NULL) {
        return ctl_dkim_refuse(d, "no key has this selector (see `pillarbox ctl dkim list`)");
    }
    return OK;
}

/* The random part keeps a key from taking the selector of a removed one, which resolvers may still know. */
static char *selector_new(struct ctl *c, const Pb__DkimKey *key, int64_t now_s)
{
    struct civil_time t = civil_time_from_ms((uint64_t)now_s * 1000);
    return arena_printf(&c->arena, "%s-%04u%02u-%06x", dkim_key_type(key), t.year, t.month,
                        (unsigned)rng_below(rng_system(), 1U << 24));
}

static enum err generate_one(struct ctl *c, struct ctl_dkim *d, Pb__DkimKey__Algorithm algorithm)
{
    for (size_t i = 0; i < d->ring.n_keys; i++) {
        if (d->ring.keys[i]->algorithm == algorithm && dkim_state_of(d->ring.keys[i], d->now_s) == DKIM_PENDING) {
            return OK;
        }
    }
    Pb__DkimKey *key = arena_alloc(&c->arena, sizeof(*key));
    if (key == NULL) {
        return ERR_NOMEM;
    }
    pb__dkim_key__init(key);
    key->algorithm = algorithm;
    key->selector = selector_new(c, key, d->now_s);
    if (key->selector == NULL) {
        return ERR_NOMEM;
    }
    TRY(dkim_key_generate(&c->arena, key));
    return dkim_ring_add(&d->ring, key, d->now_s, &c->arena);
}

enum err ctl_dkim_generate(struct ctl *c, struct ctl_dkim *d)
{
    TRY(generate_one(c, d, PB__DKIM_KEY__ALGORITHM__RSA));
    return generate_one(c, d, PB__DKIM_KEY__ALGORITHM__ED25519);
}

int ctl_dkim_print_pending(struct ctl *c, const struct ctl_dkim *d)
{
    if (dkim_ring_count(&d->ring, DKIM_PENDING, d->now_s) > 0) {
        printf("; When DNS has these records, `pillarbox ctl dkim activate %s` lets the keys sign.\n", d->domain);
    }
    for (size_t i = 0; i < d->ring.n_keys; i++) {
        struct zone_record r;
        if (dkim_state_of(d->ring.keys[i], d->now_s) != DKIM_PENDING) {
            continue;
        }
        enum err e = zone_dkim_record(d->domain, d->ring.keys[i], &c->arena, &r);
        if (e != OK) {
            return ctl_dkim_fail(d, e);
        }
        ctl_zone_print_record(&r);
    }
    return 0;
}

static const char *key_note(struct ctl *c, const Pb__DkimKey *key, enum dkim_state state)
{
    char when[32];
    switch (state) {
    case DKIM_PENDING:
        return "publish it, then `dkim activate`";
    case DKIM_SIGNING:
        ctl_time_format(key->sign_from_s, when);
        return arena_printf(&c->arena, "since %s", when);
    case DKIM_RETIRED:
        ctl_time_format(key->publish_until_s, when);
        return arena_printf(&c->arena, "keep it in DNS until %s", when);
    case DKIM_EXPIRED:
        break;
    }
    return "delete its record, then `dkim remove`";
}

void ctl_dkim_print_keys(struct ctl *c, const char *domain, const Pb__DkimKeys *ring, int64_t now_s)
{
    for (size_t i = 0; i < ring->n_keys; i++) {
        const Pb__DkimKey *key = ring->keys[i];
        enum dkim_state state = dkim_state_of(key, now_s);
        CTL_ROW(c, {CTL_TEXT("domain", domain)}, {CTL_TEXT("selector", key->selector)},
                {CTL_TEXT("algorithm", dkim_key_type(key))}, {CTL_TEXT("state", dkim_state_name(state))},
                {CTL_TEXT("note", key_note(c, key, state)), .only = CTL_LINES | CTL_TABLE},
                {CTL_TIME("sign_from", key->sign_from_s), .only = CTL_JSON},
                {CTL_TIME("sign_until", key->sign_until_s), .only = CTL_JSON},
                {CTL_TIME("publish_until", key->publish_until_s), .only = CTL_JSON});
    }
}
