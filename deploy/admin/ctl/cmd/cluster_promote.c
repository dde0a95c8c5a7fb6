#include "deploy/admin/backup/restore/standby_site.h"
#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/ctl/ctl_place.h"
#include "deploy/config/config.h"
#include "proto/base/scope.h"

static const struct verb_param cluster_promote_params[] = {
    {"from", PARAM_TEXT, PARAM_OPTION | PARAM_REQUIRED,
     "URL of the bucket from which the standby site loads the primary site's backups.", .label = "URL",
     .excludes = "drill"},
    {"force", PARAM_FLAG, PARAM_OPTION,
     "Promote the standby site even if backups still arrive from the primary site, or if the standby site lags by more "
     "than archive.keep.",
     .needs = "from"},
    {"replace_site", PARAM_FLAG, PARAM_OPTION,
     "Promote this standby site even though another cluster has been promoted or restored from the same backups, and "
     "has newer mail.",
     .needs = "from"},
    {"drill", PARAM_FLAG, PARAM_OPTION,
     "Let the standby site serve only as a failover test. It then sends no mail, and does not use the backup bucket."},
    {"as_is", PARAM_FLAG, PARAM_OPTION,
     "Promote the standby site with the mail that it has, without loading more backups. Use this if the backup bucket "
     "is lost or damaged."},
    {NULL},
};

static enum err cluster_promote_run(struct verb *v)
{
    SCOPED(place_close) struct place place = {.bucket = NULL};
    const struct promote_asked promote = {.drill = verb_given(v, "drill"),
                                          .force = verb_given(v, "force"),
                                          .as_is = verb_given(v, "as_is"),
                                          .replaces_site = verb_given(v, "replace_site")};
    struct restore_asked a = {.from = verb_text_or(v, "from", ""),
                              .until_ms = BACKUP_NOW,
                              .data_dir = ctl_of(v)->data_dir,
                              .dedupe_ms = ctl_of(v)->dedupe_ms,
                              .keep_ms = ctl_of(v)->config->archive_keep_ms,
                              .force = true};
    if (!promote.drill) {
        a.place = &place;
        TRY(ctl_place_open(v, a.from, &place));
    }
    return standby_site_promote(v, &a, &promote);
}

CTL_CMD(cluster_promote) = {
    .name = "cluster promote",
    .group = GROUP_CLUSTER,
    .help = "promote a standby site (`restore --follow`), so that it serves in place of the primary site, or as a "
            "failover test",
    .params = cluster_promote_params,
    .usage = "--from URL [--force] [--replace-site] [--as-is] | --drill [--as-is]",
    .run = cluster_promote_run,
};
