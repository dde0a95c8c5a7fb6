#include "frontend/acme/acme_adopt.h"

#include <stdio.h>

#include "frontend/acme/acme_lease.h"
#include "frontend/acme/acme_mirror.h"
#include "frontend/acme/acme_store.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"

#define ANNOUNCE_MS (24 * 3600 * 1000)
#define LISTING_MS_PER_DOMAIN 30 /* 10,000 domains are listed every five minutes */
#define LISTING_MS_MAX (15 * 60 * 1000)
#define ADOPTING_MS_MAX 3000 /* then the rest of the round runs */

static enum err names_plan(Pb__Setting *setting, struct arena *arena, void *user)
{
    const struct acme *a = user;
    bool changed;
    acme_names_of(setting)->wanted_s = acme_wall_s(a);
    return acme_plan_apply(&a->plan, setting, acme_wall_s(a), arena, &changed);
}

static enum err host_announce(struct acme *a, struct slice host, bool again)
{
    char name[ACME_NAME_BYTES];
    (void)snprintf(name, sizeof(name), "%.*s", (int)host.n, (const char *)host.p);
    if (host.n == 0 || (!again && acme_mirror_find(&a->hosts, name) != NULL)) {
        return OK;
    }
    return acme_store_change(a->cfg.backend, PB__SETTING_KIND__SETTING_ACME_HOST, name, names_plan, a);
}

enum err acme_announce_hosts(struct acme *a)
{
    const bool again = acme_mono_ms() >= a->announce_ms;
    TRY(host_announce(a, slice_str(a->hostname), again));
    for (struct slice rest = slice_str(a->cfg.hosts); rest.n > 0;) {
        TRY(host_announce(a, piece_take(&rest, ','), again));
    }
    if (again) {
        a->announce_ms = acme_mono_ms() + ANNOUNCE_MS;
    }
    return OK;
}

/* Where both spellings of an internationalised domain are hosted, they have the same names in DNS, and one is enough.
 */
static enum err domain_adopt(struct acme *a, const Pb__DirectoryItem *domain)
{
    bool second_spelling = domain->other_spelling[0] != '\0' && strcmp(domain->other_spelling, domain->name) < 0;
    if (acme_mirror_find(&a->domains, domain->name) != NULL || second_spelling) {
        return OK;
    }
    enum err e = acme_store_change(a->cfg.backend, PB__SETTING_KIND__SETTING_ACME_DOMAIN, domain->name, names_plan, a);
    if (e == ERR_NOTFOUND || e == ERR_INVAL) { /* it was removed just now, or cannot have settings */
        return OK;
    }
    return e;
}

/* Goes on behind a->adopted, and empties that at the end of the list. */
static enum err page_adopt(struct acme *a, uint64_t until_ms)
{
    const Pb__ReadDirectoryListResult *page;
    SCOPED_ARENA(arena, ACME_ARENA_BYTES);
    TRY(acme_store_domains(a->cfg.backend, a->adopted, &arena, &page));
    for (size_t i = 0; i < page->n_items; i++) {
        TRY(domain_adopt(a, page->items[i]));
        (void)snprintf(a->adopted, sizeof(a->adopted), "%s", page->items[i]->name);
        if (acme_mono_ms() >= until_ms || !acme_holds_lease(a)) {
            return OK;
        }
    }
    if (!page->more) {
        a->adopted[0] = '\0';
    }
    return OK;
}

enum err acme_adopt_domains(struct acme *a)
{
    uint64_t until_ms = acme_mono_ms() + ADOPTING_MS_MAX;
    if (!acme_holds_lease(a) || a->plan.n_labels == 0 || acme_mono_ms() < a->adopt_ms) {
        return OK;
    }
    do {
        TRY(page_adopt(a, until_ms));
    } while (a->adopted[0] != '\0' && acme_mono_ms() < until_ms && acme_holds_lease(a));
    if (a->adopted[0] == '\0') {
        a->adopt_ms = acme_mono_ms() + u64_min(a->domains.rows.count * LISTING_MS_PER_DOMAIN, LISTING_MS_MAX);
    }
    return OK;
}
