#include "deploy/admin/verbs/health/ask_buckets.h"

#include "deploy/admin/verbs/calls/call.h"
#include "proto/base/clock.h"
#include "proto/base/scope.h"
#include "proto/schema/archive.pb-c.h"
#include "proto/schema/setting.pb-c.h"

#define BUCKETS_ASK_MS 2000 /* Limits each call, and the whole search for users. */

static enum err leader_ask_once(struct verb *v, struct backend_request call)
{
    SCOPED_REPLY(reply);
    call.timeout_ms = BUCKETS_ASK_MS;
    call.once = true;
    call.caller = v;
    return backend_call(v->backend, &call, &v->arena, &reply);
}

static enum err health_name_add(struct health_names *names, const char *name)
{
    if (names->n == HEALTH_NAMES_MAX) {
        return ERR_LIMIT;
    }
    names->at[names->n++] = name;
    return OK;
}

static enum err lost_users_add(struct verb *v, uint32_t shard, uint64_t deadline_ms, struct health_names *io)
{
    Pb__ReadArchiveStatus req = PB__READ_ARCHIVE_STATUS__INIT;
    const Pb__ReadArchiveStatusResult *page;
    const struct backend_request call = {.shard = {shard}, .call = rpc_archive_status(&req, &page)};
    for (req.lost_from = 1; req.lost_from != 0;) {
        if (io->n == HEALTH_NAMES_MAX || clock_mono_ms(clock_system()) > deadline_ms) {
            return ERR_LIMIT;
        }
        TRY(leader_ask_once(v, call));
        for (size_t i = 0; i < page->n_lost_accounts; i++) {
            TRY(health_name_add(io, page->lost_accounts[i]->name));
        }
        req.lost_from = page->lost_next;
    }
    return OK;
}

/* Only the shards of nodes that report lost packs are asked. */
static void lost_users_find(struct verb *v, struct health_survey *s)
{
    const uint64_t deadline_ms = clock_mono_ms(clock_system()) + BUCKETS_ASK_MS;
    for (size_t n = 0; n < s->n_nodes; n++) {
        const Pb__ReadHealthResult *said = s->nodes[n].said;
        for (size_t i = 0; i < said->n_leads && health_value(said->self, FIGURE_ARCHIVE_LOST) > 0; i++) {
            if (said->leads[i] != 0 && lost_users_add(v, said->leads[i], deadline_ms, &s->lost_users) != OK) {
                s->lost_users.incomplete = true;
            }
        }
    }
}

static enum err cold_backups_find(struct verb *v, struct health_names *io)
{
    Pb__ReadSettings req = PB__READ_SETTINGS__INIT;
    req.kind = PB__SETTING_KIND__SETTING_BACKUP_LOCATION;
    for (bool more = true; more;) {
        const Pb__ReadSettingsResult *page;
        TRY(leader_ask_once(v, (struct backend_request){.call = rpc_settings(&req, &page)}));
        for (size_t i = 0; i < page->n_settings; i++) {
            const Pb__BackupLocation *l = page->settings[i]->backup_location;
            if (l != NULL && l->cold_object[0] != '\0') {
                TRY(health_name_add(io, l->cold_object));
            }
            req.after = page->settings[i]->name;
        }
        more = page->more && page->n_settings > 0;
    }
    return OK;
}

void health_ask_buckets(struct verb *v, struct health_survey *io)
{
    if (io->map != NULL) {
        lost_users_find(v, io);
        io->cold_backups.incomplete = io->directory_leaderless || cold_backups_find(v, &io->cold_backups) != OK;
    }
}
