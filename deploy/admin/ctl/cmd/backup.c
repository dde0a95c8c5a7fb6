#include <unistd.h>

#include "deploy/admin/backup/backup.h"
#include "deploy/admin/backup/verify/cold_backup.h"
#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/ctl/ctl_place.h"
#include "deploy/admin/verbs/cluster/nodes.h"
#include "proto/base/scope.h"

static const struct verb_param backup_params[] = {
    {"dir", PARAM_TEXT, PARAM_SUBJECT, "Directory or bucket URL to write the backup to, or `-` for standard output.",
     .label = "DIR|-"},
    {"incremental", PARAM_FLAG, PARAM_OPTION,
     "Add the changes since the last backup run to the existing backup, instead of taking a full backup."},
    {"shard", PARAM_NUMBER, PARAM_OPTION, "Back up only this shard.", .label = "N", .max = UINT16_MAX},
    {"node_id", PARAM_NUMBER, PARAM_OPTION, "Back up only the shards whose leader is the node with this ID.",
     .label = "ID", .check = verb_node_check},
    BACKUP_RATE_PARAM,
    {NULL},
};

static enum err backup_run(struct verb *v)
{
    const bool stream = strcmp(verb_text(v, "dir"), "-") == 0;
    SCOPED(place_close) struct place place = {.bucket = NULL};
    SCOPED(backup_set_fini) struct backup_set set = {0};
    SCOPED_BUF(why, 8192);
    struct backup b = {.verb = v,
                       .dir = verb_text(v, "dir"),
                       .place = &place,
                       .chain = PLACE_ITSELF,
                       .set = &set,
                       .bytes_per_s = verb_number(v, "rate"),
                       .incremental = verb_given(v, "incremental"),
                       .one_shard = verb_given(v, "shard"),
                       .shard = (uint32_t)verb_number(v, "shard"),
                       .node = verb_number(v, "node_id")};
    if (stream && (b.incremental || isatty(STDOUT_FILENO))) {
        return verb_fail(v, ERR_INVAL, "dir",
                         "a backup to standard output must be a full backup, and must go to a file or a pipe (`... | "
                         "pillarbox ctl backup receive DIR`)");
    }
    TRY(ctl_place_open(v, stream ? NULL : b.dir, &place));
    enum err e = backup_make(&b, &why);
    if (e != OK && why.len > 0) {
        return verb_fail_why(v, e, &why);
    }
    TRY(e);
    backup_report(&b);
    backup_warn_ephemeral(&place);
    TRY(backup_verdict(v, &set));
    struct cold_backup cold = {.chain = 0};
    cold_backup_find(&place, PLACE_ITSELF, &cold);
    return cold_backup_report(v, &cold, PLACE_ITSELF);
}

CTL_CMD(backup) = {
    .name = "backup",
    .group = GROUP_RUNNING,
    .help = "back up the running cluster, one shard, or the shards that a node leads; see also `backup verify` and "
            "`restore`",
    .params = backup_params,
    .run = backup_run,
};
