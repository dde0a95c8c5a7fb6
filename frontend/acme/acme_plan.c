#include "frontend/acme/acme_plan.h"

#include <stdio.h>

#include "proto/base/hash.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/domain_name.h"
#include "proto/message/idn.h"

#define SCRATCH_BYTES (64 * 1024)

/* --- names --- */

static bool is_of_host(const Pb__Setting *setting)
{
    return setting->kind == PB__SETTING_KIND__SETTING_ACME_HOST;
}

static enum err label_add(struct acme_plan *p, struct slice label)
{
    if (p->n_labels == ACME_LABELS_MAX || !(domain_name_valid(label, DOMAIN_HOST_LABEL) || slice_eq_str(label, "@"))) {
        return ERR_INVAL;
    }
    memcpy(p->labels[p->n_labels++], label.p, label.n);
    return OK;
}

enum err acme_plan_init(struct acme_plan *p, const char *names, const char *directory, uint64_t retry_ms)
{
    *p = (struct acme_plan){.authority = hash_stable(directory, strlen(directory)),
                            .retry_s = (int64_t)(retry_ms + 999) / 1000};
    for (const char *at = names + strspn(names, ", "); *at != '\0'; at += strspn(at, ", ")) {
        struct slice label = slice_make(at, strcspn(at, ", "));
        TRY(label_add(p, label));
        at += label.n;
    }
    return OK;
}

static bool plan_has_label(const struct acme_plan *p, struct slice label)
{
    for (size_t i = 0; i < p->n_labels; i++) {
        if (slice_eq_str(label, p->labels[i])) {
            return true;
        }
    }
    return false;
}

bool acme_plan_extend(struct acme_plan *p, const char *names)
{
    for (struct slice rest = slice_str(names); rest.n > 0;) {
        const struct slice label = piece_take(&rest, ',');
        if (!plan_has_label(p, label) && label_add(p, label) != OK) {
            return false;
        }
    }
    return true;
}

struct wanted {
    char names[ACME_LABELS_MAX][ACME_LABEL_BYTES + ACME_NAME_BYTES];
    size_t n;
};

static void wanted_add(struct wanted *w, const char *label, struct slice domain)
{
    char *name = w->names[w->n];
    if (strcmp(label, "@") == 0) {
        (void)snprintf(name, sizeof(w->names[0]), "%.*s", (int)domain.n, (const char *)domain.p);
    } else {
        (void)snprintf(name, sizeof(w->names[0]), "%s.%.*s", label, (int)domain.n, (const char *)domain.p);
    }
    w->n += domain_name_valid(slice_str(name), DOMAIN_HOST);
}

/* A domain that DNS cannot spell gets no names. */
static enum err wanted_for(const struct acme_plan *p, const Pb__Setting *setting, struct wanted *w)
{
    struct slice ascii;
    SCOPED_ARENA(scratch, SCRATCH_BYTES);
    w->n = 0;
    enum err e = idn_to_ascii(&scratch, slice_str(setting->name), &ascii);
    if (e == ERR_INVAL) {
        return OK;
    }
    TRY(e);
    if (is_of_host(setting)) {
        wanted_add(w, "@", ascii);
        return OK;
    }
    for (size_t i = 0; i < p->n_labels; i++) {
        wanted_add(w, p->labels[i], ascii);
    }
    return OK;
}

static bool wanted_has(const struct wanted *w, const char *name)
{
    for (size_t i = 0; i < w->n; i++) {
        if (strcmp(w->names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

Pb__AcmeNames *acme_names_of(const Pb__Setting *setting)
{
    if (is_of_host(setting)) {
        return setting->acme_host;
    }
    return setting->acme_domain;
}

Pb__AcmeName *acme_names_find(const Pb__AcmeNames *names, const char *name)
{
    for (size_t i = 0; i < names->n_names; i++) {
        if (strcmp(names->names[i]->name, name) == 0) {
            return names->names[i];
        }
    }
    return NULL;
}

uint64_t acme_chains_hash(const Pb__AcmeNames *names)
{
    uint64_t sum = 0;
    for (size_t i = 0; i < names->n_names; i++) {
        const ProtobufCBinaryData *chain = &names->names[i]->chain;
        sum += chain->len > 0 ? hash_stable(chain->data, chain->len) : 0;
    }
    return sum;
}

/* The list has room for it. */
static enum err names_add(Pb__AcmeNames *names, const char *name, struct arena *arena)
{
    Pb__AcmeName *entry = arena_alloc(arena, sizeof(*entry));
    char *text = arena_strdup(arena, name);
    if (entry == NULL || text == NULL) {
        return ERR_NOMEM;
    }
    pb__acme_name__init(entry);
    entry->name = text;
    names->names[names->n_names++] = entry;
    return OK;
}

enum err acme_plan_apply(const struct acme_plan *p, Pb__Setting *setting, int64_t now_s, struct arena *arena,
                         bool *out_changed)
{
    struct wanted wanted;
    Pb__AcmeNames *names = acme_names_of(setting);
    const Pb__AcmeNames old = *names;
    TRY(wanted_for(p, setting, &wanted));
    names->n_names = 0;
    names->names = arena_calloc(arena, old.n_names + ACME_LABELS_MAX, sizeof(Pb__AcmeName *));
    TRY_ALLOC(names->names);
    for (size_t i = 0; i < old.n_names; i++) {
        Pb__AcmeName *entry = old.names[i];
        if (wanted_has(&wanted, entry->name) || (entry->chain.len > 0 && acme_name_due_s(p, entry) > now_s)) {
            names->names[names->n_names++] = entry;
        }
    }
    size_t n_kept = names->n_names;
    for (size_t i = 0; i < wanted.n; i++) {
        if (acme_names_find(names, wanted.names[i]) == NULL) {
            TRY(names_add(names, wanted.names[i], arena));
        }
    }
    *out_changed = n_kept != old.n_names || n_kept != names->n_names;
    return OK;
}

/* --- times --- */

int64_t acme_name_due_s(const struct acme_plan *p, const Pb__AcmeName *name)
{
    if (name->authority != p->authority) {
        return 0;
    }
    return name->next_try_s;
}

static enum acme_urgency urgency_of(const Pb__Setting *setting, const Pb__AcmeName *name)
{
    if (is_of_host(setting) || name->expires_s > name->next_try_s) {
        return ACME_URGENT;
    }
    if (name->failures == 0) {
        return ACME_FIRST_TRY;
    }
    return ACME_FAILED_BEFORE;
}

static void due_by(struct acme_due *due, enum acme_urgency urgency, int64_t at_s)
{
    if (at_s < due->at_s[urgency]) {
        due->at_s[urgency] = at_s;
    }
}

struct acme_due acme_setting_due(const struct acme_plan *p, const Pb__Setting *setting)
{
    struct acme_due due = {{INT64_MAX, INT64_MAX, INT64_MAX}};
    struct wanted wanted;
    const Pb__AcmeNames *names = acme_names_of(setting);
    bool complete = wanted_for(p, setting, &wanted) == OK;
    for (size_t i = 0; i < wanted.n; i++) {
        complete = complete && acme_names_find(names, wanted.names[i]) != NULL;
    }
    if (!complete) {
        due_by(&due, ACME_FIRST_TRY, 0);
    }
    for (size_t i = 0; i < names->n_names; i++) {
        due_by(&due, urgency_of(setting, names->names[i]), acme_name_due_s(p, names->names[i]));
    }
    return due;
}

int64_t acme_pause_s(int64_t first_s, uint32_t failures, int64_t max_s)
{
    int64_t pause_s = first_s;
    for (uint32_t i = 1; i < failures && pause_s < max_s; i++) {
        pause_s *= 2;
    }
    return pause_s < max_s ? pause_s : max_s;
}

int64_t acme_renewal_s(const struct acme_plan *p, int64_t not_before_s, int64_t not_after_s, int64_t now_s)
{
    int64_t at_s = not_after_s - (not_after_s - not_before_s) / 3;
    return at_s > now_s + p->retry_s ? at_s : now_s + p->retry_s;
}

int64_t acme_renewal_within_s(const struct acme_plan *p, const Pb__AcmeName *name, struct acme_window window,
                              uint64_t spread, int64_t now_s)
{
    if (window.start_s >= name->expires_s || (name->next_try_s >= window.start_s && name->next_try_s < window.end_s)) {
        return name->next_try_s;
    }
    int64_t end_s = window.end_s < name->expires_s ? window.end_s : name->expires_s;
    int64_t at_s = window.start_s + (int64_t)(spread % (uint64_t)(end_s - window.start_s));
    int64_t soonest_s = now_s + p->retry_s;
    if (at_s >= soonest_s) {
        return at_s;
    }
    return name->next_try_s < soonest_s ? name->next_try_s : soonest_s;
}
