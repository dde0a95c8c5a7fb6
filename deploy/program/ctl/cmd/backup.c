#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "deploy/program/config.h"
#include "deploy/program/ctl/ctl_backup.h"
#include "deploy/program/verbs/cluster/nodes.h"
#include "proto/base/scope.h"
#include "deploy/program/ctl/ctl.h"

static int backup_complain(const struct ctl_backup *r, struct slice why, enum err e)
{
    if (why.n == 0) {
        return old_fail("backup", r->dir, e);
    }
    fprintf(stderr, "pillarbox ctl: backup: %.*s\n", (int)why.n, (const char *)why.p);
    return 1;
}

static bool parse_shard(const char *text, struct ctl_backup *a)
{
    uint64_t n;
    if (text == NULL) {
        return true;
    }
    a->one_shard = slice_u64(slice_str(text), &n) == OK && n <= UINT16_MAX;
    if (a->one_shard) {
        a->shard = (uint32_t)n;
    }
    return a->one_shard;
}

static int backup_run(struct verb *v, int argc, char **argv)
{
    SCOPED(backup_set_fini) struct backup_set set = {0};
    SCOPED_BUF(why, 8192);
    struct ctl_backup r = {.verb = v, .set = &set, .incremental = ctl_flag(&argc, argv, "--incremental")};
    const char *rate = ctl_option(&argc, argv, "--rate");
    const char *shard = ctl_option(&argc, argv, "--shard");
    const char *node = ctl_option(&argc, argv, "--node-id");
    if (argc != 1 || !parse_shard(shard, &r) || (rate != NULL && config_bytes_parse(rate, &r.bytes_per_s) != OK)) {
        return CTL_USAGE;
    }
    if (node != NULL && verb_node_check(v, &(struct verb_param){"node_id"}, node, &r.node) != OK) {
        return 1;
    }
    r.dir = argv[0];
    r.stream = strcmp(argv[0], "-") == 0;
    if (r.stream && (r.incremental || isatty(STDOUT_FILENO))) {
        fputs("pillarbox ctl: backup: a stream is a full backup, for a file or a pipe (`... | pillarbox ctl backup "
              "receive DIR`)\n",
              stderr);
        return 1;
    }
    enum err e = ctl_backup_take(&r, &why);
    if (e != OK) {
        return backup_complain(&r, buf_slice(&why), e);
    }
    ctl_backup_report(&r);
    if (!r.stream) {
        ctl_backup_warn_ephemeral(r.dir);
    }
    return 0;
}

CTL_CMD(backup) = {
    .name = "backup",
    .old_args = "DIR|- [--incremental] [--shard N] [--node-id ID] [--rate BYTES]",
    .help = "back up the cluster, one shard, or the shards that a node leads, while mail goes on; see `backup verify`, "
            "`restore`",
    .old_run = backup_run,
};
