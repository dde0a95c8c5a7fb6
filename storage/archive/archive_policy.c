/* What the directory's settings mean for the archive. */
#include "proto/base/minmax.h"
#include "proto/schema/setting.pb-c.h"
#include "storage/archive/archive_steps.h"

#define CLOCKS_APART_S 600 /* a chain is named by the clock of `ctl` */

enum err archive_setting_read(const struct archive_cluster *c, Pb__SettingKind kind, struct arena *arena,
                              Pb__Setting *io)
{
    char name[] = "*";
    Pb__ReadSettings req = PB__READ_SETTINGS__INIT;
    const Pb__ReadSettingsResult *result = NULL;
    req.kind = kind;
    req.name = name;
    TRY(c->read(c->ctx, (struct shard_id){0}, rpc_settings(&req, &result), arena));
    if (result->n_settings > 0) {
        *io = *result->settings[0];
    }
    return OK;
}

enum err archive_policy_recalled(const struct archive_cluster *c, bool *out)
{
    Pb__Setting setting = PB__SETTING__INIT;
    SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
    TRY(archive_setting_read(c, PB__SETTING_KIND__SETTING_ARCHIVE, &arena, &setting));
    *out = setting.archive != NULL && setting.archive->recalled;
    return OK;
}

enum err archive_policy_backups(const struct archive_cluster *c, uint64_t *out_ms)
{
    Pb__Setting setting = PB__SETTING__INIT;
    SCOPED_ARENA(arena, ARCHIVE_ARENA_BYTES);
    TRY(archive_setting_read(c, PB__SETTING_KIND__SETTING_BACKUP, &arena, &setting));
    *out_ms = UINT64_MAX;
    if (setting.backup == NULL) {
        return OK;
    }
    if (!setting.backup->has_places) {
        *out_ms = 0;
    }
    for (size_t i = 0; i < setting.backup->n_places; i++) {
        *out_ms = u64_min(*out_ms, u64_minus(setting.backup->places[i]->oldest_s, CLOCKS_APART_S) * 1000);
    }
    return OK;
}
