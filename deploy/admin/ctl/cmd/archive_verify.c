/* The leaders check their packs. Strays belong to no shard, so ctl lists the buckets itself. */
#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/ctl/ctl_archive.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/archive/lost.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "proto/base/minmax.h"
#include "deploy/config/local_time.h"
#include "storage/archive/archive_strays.h"
#include "storage/mailbox/pb.h"

#define WHY_BYTES_MAX 4096

static const struct verb_param archive_verify_params[] = {
    {"read", PARAM_FLAG, PARAM_OPTION,
     "Download each archive pack and check its hash, instead of checking only its size."},
    {"adopt", PARAM_FLAG, PARAM_OPTION,
     "Schedule stray packs for deletion after archive.keep. A stray pack is an object in an archive bucket that the "
     "cluster has no record of."},
    {NULL},
};

static const struct verb_cell archive_verify_fields[] = {
    {"packs", CELL_NUMBER, "Number of packs (objects in the archive bucket) that were checked."},
    {"repaired", CELL_NUMBER,
     "Number of archive objects that were repaired by copying them from the other of the two archive buckets."},
    {"missing", CELL_NUMBER, "Number of objects that are still missing from the archive buckets."},
    {"damaged", CELL_NUMBER,
     "Number of archive objects that are still damaged, or are in a storage class that cannot be read immediately."},
    {"failures", CELL_NUMBER, "Number of checks and repairs of archive objects that could not be carried out."},
    {"strays", CELL_NUMBER,
     "Number of stray packs: objects in the archive buckets that the cluster has no record of. It has no value if the "
     "buckets were not searched for such objects."},
    {"adopted", CELL_NUMBER,
     "Number of stray packs (archive objects that the cluster had no record of) that were scheduled for deletion."},
    {NULL},
};

struct strays {
    bool are_known;
    size_t n;
    size_t adopted;
};

static uint32_t cluster_shards(void *ctx)
{
    const struct verb *v = ctx;
    return v->shards;
}

static enum err cluster_read(void *ctx, struct shard_id shard, struct method_call call, struct arena *arena)
{
    const struct verb_exchange x = {.shard = shard, .call = call, .arena = arena};
    return verb_exchange(ctx, &x);
}

static enum err adoption_check(struct verb *v)
{
    const Pb__ReadArchiveOrder order = verb_archive_order_of(PB__READ_ARCHIVE_ORDER__KIND__OWNER);
    const Pb__ReadArchiveOrderResult *r;
    const Pb__ReadMapResult *map;
    char from[32];
    TRY(verb_archive_order(v, (struct shard_id){0}, order, 0, &r));
    if (!r->owner) {
        return verb_fail(v, ERR_AUTHZ, "adopt",
                         "cannot adopt stray packs (archive objects that the cluster has no record of), because this "
                         "cluster does not own the archive; only the cluster that has claimed the archive buckets may "
                         "adopt them (see `pillarbox ctl archive claim`)");
    }
    TRY(verb_map(v, &map));
    if (map->wall_ms < r->adopt_from_ms) {
        local_time_format((int64_t)(r->adopt_from_ms / 1000), from);
        return verb_fail(
            v, ERR_LOCKED, "adopt",
            "cannot adopt stray packs (archive objects that the cluster has no record of) before %s: this cluster is a "
            "promoted standby site, and mail that is still on the former primary site's disks may need those objects",
            from);
    }
    return OK;
}

static enum err stray_adopt(struct verb *v, const struct archive_stray *stray)
{
    const struct shard_id shard = {(uint32_t)(stray->name.account.v % v->shards) + 1};
    Pb__OpArchiveDead op = PB__OP_ARCHIVE_DEAD__INIT;
    op.owner = stray->name.account.v;
    op.pack = pb_bytes(slice_make(stray->name.id.b, sizeof(stray->name.id)));
    op.step = PB__OP_ARCHIVE_DEAD__STEP__ADOPT;
    op.bytes = (uint32_t)u64_min(stray->bytes, UINT32_MAX);
    const enum err e = verb_call(v, shard, (struct account_id){0}, rpc_archive_dead(&op));
    if (e == ERR_EXISTS) {
        return OK;
    }
    return e;
}

static enum err strays_adopt(struct verb *v, const struct archive_stray *all, struct strays *io)
{
    TRY(adoption_check(v));
    SCOPED(verb_progress_end) struct verb_progress progress = verb_progress_begin(v, "strays", io->n);
    if (io->n > 0) {
        verb_audit(v, "archive", "", arena_printf(&v->arena, "adopted=%zu", io->n));
    }
    for (; io->adopted < io->n; io->adopted++) {
        TRY(stray_adopt(v, &all[io->adopted]));
        verb_progress_add(&progress, 1);
    }
    return OK;
}

static enum err strays_skip(struct verb *v)
{
    verb_warn(v, "the search for stray packs (archive objects that the cluster has no record of) was skipped, because "
                 "ctl needs archive.url and archive.credentials_file to list the buckets");
    if (verb_given(v, "adopt")) {
        return verb_fail_quietly(v, ERR_INVAL);
    }
    return OK;
}

static enum err strays_check(struct verb *v, struct strays *io)
{
    const struct archive_cluster cluster = {v, cluster_shards, cluster_read};
    struct verb_archive_shards shards;
    SCOPED(archive_buckets_close) struct archive_buckets buckets = {0};
    SCOPED_BUF(found, ARCHIVE_STRAYS_MAX * sizeof(struct archive_stray));
    SCOPED_BUF(why, WHY_BYTES_MAX);
    TRY(ctl_archive_open(v, &buckets));
    if (buckets.n == 0) {
        return strays_skip(v);
    }
    TRY(verb_archive_shards(v, NULL, NULL, &shards)); /* some may have been added during the check */
    TRY(verb_fail_why(v, archive_strays_find(&cluster, &buckets, &found, &why), &why));
    *io = (struct strays){.are_known = true, .n = found.len / sizeof(struct archive_stray)};
    if (verb_given(v, "adopt")) {
        return strays_adopt(v, (const void *)found.base, io);
    }
    return OK;
}

static enum err lost_account_warn(void *user, struct shard_id shard, const Pb__ArchiveLostAccount *account)
{
    struct verb *v = user;
    VERB_OWN_ARENA(v);
    (void)shard;
    verb_warn(v, "%s: messages with lost attachments: %llu", verb_safe(&v->arena, account->name),
              (unsigned long long)account->messages);
    return OK;
}

static enum err archive_verify_run(struct verb *v)
{
    Pb__ReadArchiveOrder order = verb_archive_order_of(PB__READ_ARCHIVE_ORDER__KIND__VERIFY);
    Pb__ReadArchiveOrderResult r;
    struct verb_archive_shards shards;
    struct strays strays = {.are_known = false};
    order.read = verb_given(v, "read");
    TRY(verb_archive_require(v));
    TRY(verb_archive_shards(v, NULL, &order, &shards));
    TRY(verb_archive_orders_run(v, shards, order, &r));
    const enum err e = verb_report(v, strays_check(v, &strays), NULL);
    VERB_FIELDS(v, {"packs", .number = r.packs}, {"repaired", .number = r.repaired}, {"missing", .number = r.missing},
                {"damaged", .number = r.damaged}, {"failures", .number = r.failures},
                {"strays", .number = strays.n, .none = !strays.are_known}, {"adopted", .number = strays.adopted});
    verb_end(v);
    const enum err failed = verb_archive_report(v, &r);
    if (r.missing + r.damaged > 0) {
        TRY(verb_lost_accounts(v, shards, lost_account_warn, v));
        return verb_fail_quietly(v, ERR_HERE(ERR_CORRUPT));
    }
    TRY(failed);
    return e;
}

CTL_CMD(archive_verify) = {
    .name = "archive verify",
    .group = GROUP_RUNNING,
    .help = "check the objects in the archive buckets, repair each bucket from the other, and count objects that the "
            "cluster has no record of (exit status 1 if an object stays missing or damaged)",
    .params = archive_verify_params,
    .fields = archive_verify_fields,
    .forms = FORMS_ALL,
    .errors = {VERB_ARCHIVE_OFF},
    .run = archive_verify_run,
};
