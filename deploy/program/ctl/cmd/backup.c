#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "deploy/program/config.h"
#include "deploy/program/ctl/ctl_backup.h"
#include "deploy/program/ctl/ctl_nodes.h"
#include "proto/base/clock.h"

static int backup_complain(struct backup_run *r, enum err e)
{
    struct slice why = buf_slice(&r->why);
    if (why.n == 0) {
        return ctl_fail("backup", r->dir, e);
    }
    fprintf(stderr, "pillarbox ctl: backup: %.*s\n", (int)why.n, (const char *)why.p);
    return 1;
}

static bool parse_shard(const char *text, struct backup_asked *a)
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

static int backup_run(struct ctl *c, int argc, char **argv)
{
    struct backup_set set;
    struct backup_run r = {.ctl = c, .set = &set, .began_us = clock_perf_us()};
    struct backup_asked a = {.incremental = ctl_flag(&argc, argv, "--incremental")};
    const char *rate = ctl_option(&argc, argv, "--rate");
    const char *shard = ctl_option(&argc, argv, "--shard");
    const char *node = ctl_option(&argc, argv, "--node-id");
    if (argc != 1 || !parse_shard(shard, &a) || (rate != NULL && config_bytes_parse(rate, &r.bytes_per_s) != OK)) {
        return CTL_USAGE;
    }
    if (node != NULL && !ctl_node_id(node, &a.node)) {
        return 1;
    }
    r.dir = argv[0];
    r.stream = strcmp(argv[0], "-") == 0;
    if (r.stream && (a.incremental || isatty(STDOUT_FILENO))) {
        fputs("pillarbox ctl: backup: a stream is a full backup, for a file or a pipe (`... | pillarbox ctl backup "
              "receive DIR`)\n",
              stderr);
        return 1;
    }
    backup_set_init(&set);
    buf_init(&r.why, 8192);
    enum err e = ctl_backup_take(&r, &a);
    int rc = 0;
    if (e != OK) {
        rc = backup_complain(&r, e);
    } else {
        ctl_backup_report(&r);
    }
    if (e == OK && !r.stream) {
        ctl_backup_warn_ephemeral(r.dir);
    }
    buf_fini(&r.why);
    backup_set_fini(&set);
    return rc;
}

CTL_CMD(backup) = {
    .name = "backup",
    .args = "DIR|- [--incremental] [--shard N] [--node-id ID] [--rate BYTES]",
    .help = "back up the cluster, one shard, or the shards that a node leads, while mail goes on; see `backup verify`, "
            "`restore`",
    .run = backup_run,
};
