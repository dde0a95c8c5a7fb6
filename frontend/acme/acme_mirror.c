#include "frontend/acme/acme_mirror.h"

#include <stdio.h>

#include "frontend/acme/acme_store.h"
#include "frontend/net/fiber.h"
#include "frontend/net/tls.h"
#include "frontend/net/tls_identity.h"
#include "proto/base/hash.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"

#define COMPARE_MS (3600 * 1000)
#define IDENTITIES_MAX (4 * ACME_LABELS_MAX)
#define WHY_BYTES 1024

static struct acme_row *row_of(struct hmap_node *n)
{
    return HMAP_ENTRY(n, struct acme_row, node);
}

struct acme_row *acme_mirror_find(const struct acme_mirror *m, const char *name)
{
    for (struct hmap_node *n = hmap_first(&m->rows, hash_table_key(name, strlen(name))); n != NULL; n = hmap_next(n)) {
        if (strcmp(row_of(n)->name, name) == 0) {
            return row_of(n);
        }
    }
    return NULL;
}

static enum err row_add(struct acme_mirror *m, const char *name, struct acme_row **out)
{
    size_t n = strlen(name);
    struct acme_row *row = mem_zalloc(sizeof(*row) + n + 1);
    if (row == NULL || hmap_insert(&m->rows, &row->node, hash_table_key(name, n)) != OK) {
        mem_free(row);
        return ERR_NOMEM;
    }
    memcpy(row->name, name, n);
    *out = row;
    return OK;
}

void acme_mirror_fini(struct acme_mirror *m)
{
    struct hmap_iter it = hmap_iter_make(&m->rows);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        mem_free(row_of(n));
    }
    hmap_fini(&m->rows);
}

/* --- certificates for the TLS context --- */

struct identities {
    struct tls_identity *list[IDENTITIES_MAX];
    size_t n;
};

static void identities_fini(struct identities *all)
{
    for (size_t i = 0; i < all->n; i++) {
        tls_identity_unref(all->list[i]);
    }
}

static enum err identities_add(struct identities *all, const Pb__AcmeName *name)
{
    SCOPED_BUF(why, WHY_BYTES);
    if (name->chain.len == 0 || all->n == IDENTITIES_MAX) {
        return OK;
    }
    enum err e = tls_identity_parse(slice_make(name->chain.data, name->chain.len),
                                    slice_make(name->key.data, name->key.len), &all->list[all->n], &why);
    if (e == ERR_TLS) {
        log_error("acme.unusable", "a certificate that is stored in the directory shard cannot be used",
                  LOG_STR("name", name->name), LOG_SLICE("why", buf_slice(&why)));
        return OK;
    }
    TRY(e);
    all->n++;
    return OK;
}

static enum err identities_serve(struct acme *a, Pb__SettingKind kind, const char *name, const struct identities *all)
{
    char source[16 + ACME_NAME_BYTES];
    (void)snprintf(source, sizeof(source), "%d %s", (int)kind, name);
    return tls_context_put(a->cfg.tls, source, all->list, all->n);
}

static enum err setting_take(struct acme *a, struct acme_mirror *m, const Pb__Setting *setting)
{
    SCOPED(identities_fini) struct identities all = {.n = 0};
    const Pb__AcmeNames *names = acme_names_of(setting);
    for (size_t i = 0; i < names->n_names; i++) {
        TRY(identities_add(&all, names->names[i]));
    }
    TRY(identities_serve(a, m->kind, setting->name, &all));
    struct acme_row *row = acme_mirror_find(m, setting->name);
    if (row == NULL) {
        TRY(row_add(m, setting->name, &row));
    }
    row->version = setting->version;
    row->due = acme_setting_due(&a->plan, setting);
    uint64_t chains = acme_chains_hash(names);
    row->query_s = chains == row->chains ? row->query_s : 0;
    row->chains = chains;
    m->version = setting->version;
    return OK;
}

/* --- following --- */

typedef enum err (*setting_visit)(struct acme *a, struct acme_mirror *m, const Pb__Setting *setting);

/* out_count: how many settings the kind has at the end. */
static enum err visit_changes(struct acme *a, struct acme_mirror *m, Pb__SettingChanges *which, setting_visit visit,
                              uint32_t *out_count)
{
    while (!fiber_job_stopping(&a->job)) {
        const Pb__ReadSettingsResult *page;
        SCOPED_ARENA(arena, ACME_ARENA_BYTES);
        TRY(acme_store_changes(a->cfg.backend, m->kind, which, &arena, &page));
        for (size_t i = 0; i < page->n_settings; i++) {
            TRY(visit(a, m, page->settings[i]));
            which->after_version = page->settings[i]->version;
            fiber_yield();
        }
        if (!page->more) {
            *out_count = page->count;
            return OK;
        }
    }
    return ERR_SHUTDOWN;
}

/* Storage that was set back to a snapshot has versions that lie behind us. They are read again. */
static enum err name_note_seen(struct acme *a, struct acme_mirror *m, const Pb__Setting *setting)
{
    struct acme_row *row = acme_mirror_find(m, setting->name);
    (void)a;
    if (row != NULL) {
        row->seen = true;
    }
    if (row == NULL || row->version != setting->version) {
        m->version = u64_min(m->version, setting->version - 1);
    }
    return OK;
}

static enum err rows_remove_unseen(struct acme *a, struct acme_mirror *m)
{
    const struct identities none = {.n = 0};
    struct hmap_iter it = hmap_iter_make(&m->rows);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        struct acme_row *row = row_of(n);
        if (row->seen) {
            row->seen = false;
            continue;
        }
        TRY(identities_serve(a, m->kind, row->name, &none));
        hmap_remove(&m->rows, n);
        mem_free(row);
    }
    return OK;
}

static enum err names_compare(struct acme *a, struct acme_mirror *m)
{
    uint32_t count;
    Pb__SettingChanges all = PB__SETTING_CHANGES__INIT;
    all.names_only = true;
    TRY(visit_changes(a, m, &all, name_note_seen, &count));
    m->version = u64_min(m->version, all.after_version); /* the directory's next write may lie behind us, too */
    TRY(rows_remove_unseen(a, m));
    m->compared_ms = acme_mono_ms();
    a->cfg.changed(a->cfg.user);
    return OK;
}

enum err acme_mirror_update(struct acme *a, struct acme_mirror *m)
{
    uint32_t count;
    uint64_t before = m->version;
    Pb__SettingChanges newer = PB__SETTING_CHANGES__INIT;
    newer.after_version = before;
    TRY(visit_changes(a, m, &newer, setting_take, &count));
    if (m->version != before) {
        a->cfg.changed(a->cfg.user);
    }
    if (count != m->rows.count || acme_mono_ms() - m->compared_ms > COMPARE_MS) {
        return names_compare(a, m);
    }
    return OK;
}

static enum err host_update(struct acme *a, struct slice host)
{
    Pb__Setting *setting;
    SCOPED_ARENA(arena, ACME_ARENA_BYTES);
    if (host.n == 0) {
        return OK;
    }
    const char *name = arena_slice_str(&arena, host);
    TRY_ALLOC(name);
    TRY(acme_store_get(a->cfg.backend, a->hosts.kind, name, &arena, &setting));
    const struct acme_row *row = acme_mirror_find(&a->hosts, setting->name);
    if (row == NULL || row->version != setting->version) {
        TRY(setting_take(a, &a->hosts, setting));
        a->cfg.changed(a->cfg.user);
    }
    return OK;
}

enum err acme_mirror_update_own(struct acme *a)
{
    enum err e = host_update(a, slice_str(a->hostname));
    for (struct slice rest = slice_str(a->cfg.hosts); rest.n > 0;) {
        const enum err next = host_update(a, piece_take(&rest, ','));
        if (e == OK) {
            e = next;
        }
    }
    return e;
}
