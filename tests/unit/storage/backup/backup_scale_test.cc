/* What an increment costs ctl in a large cluster. The nodes are a stub, whose own time is not counted. */
#include <sys/resource.h>

#include <ctime>

extern "C" {
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "proto/schema/backup_read.pb-c.h"
#include "storage/backup/backup_transfer.h"
#include "storage/backup/increment/increment.h"
#include "storage/backup/increment/log_merge.h"
}

#include "tests/sim/bucket.hh"

namespace
{

constexpr uint32_t SHARDS_PER_NODE = 55;

uint64_t setting(const char *variable, uint64_t otherwise)
{
    const char *given = getenv(variable);
    return given == nullptr ? otherwise : strtoull(given, nullptr, 10);
}

double cpu_s()
{
    return static_cast<double>(std::clock()) / CLOCKS_PER_SEC;
}

/* Each shard gets one entry between two increments. */
class LargeCluster : public ::testing::Test
{
  protected:
    LargeCluster()
    {
        buf_init(&why, 4096);
        bucket.at.object_bytes = BACKUP_OBJECT_BYTES;
        bucket.chain_begin();
        connection.ctx = this;
        connection.each = backup_each_in_order;
        connection.shards = [](const backup_connection *l, uint32_t *out) {
            *out = of(l)->shards;
            return OK;
        };
        connection.leaders = [](const backup_connection *l, uint32_t last, uint64_t *out) {
            for (uint32_t shard = 0; shard <= last; shard++) {
                out[shard] = 1 + shard % of(l)->nodes;
            }
        };
        connection.call = [](const backup_connection *l, shard_id, method_call call, buf *) {
            return of(l)->effects_read(call);
        };
        connection.delegate = [](const backup_connection *l, transfer *t, buf *) {
            const double before = cpu_s();
            const enum err e = of(l)->job_run(t);
            of(l)->nodes_cpu_s += cpu_s() - before;
            return e;
        };
    }
    ~LargeCluster() override
    {
        buf_fini(&why);
    }
    static LargeCluster *of(const backup_connection *l)
    {
        return static_cast<LargeCluster *>(l->ctx);
    }

    enum err effects_read(method_call call)
    {
        EXPECT_EQ(call.method, METHOD_BACKUP_EFFECTS);
        calls++;
        reply.index = reply.last = index;
        reply.term = 1;
        reply.wall_ms = wall_ms;
        method_reply_store(call.out_reply, &reply.base);
        return OK;
    }

    enum err file_store(transfer *t, const backup_objects *o, backup_entry file)
    {
        SCOPED(backup_parts_fini) backup_parts parts = {};
        file.term = file.bytes = 1;
        backup_parts_name(o, t->job.number, &file);
        backup_parts_init_writing(&parts, o, &file, &why);
        TRY(backup_parts_write(&parts, slice_str("x")));
        TRY(backup_parts_end(&parts));
        return backup_set_add(&t->done.files, &file);
    }

    /* A real node also asks for a key for each file, which takes one more call. */
    enum err job_run(transfer *t)
    {
        SCOPED(backup_bundle_fini) backup_bundle bundle = {};
        backup_objects o = t->like->objects;
        backup_entry file = {};
        calls += 3 + t->job.n_ranges;
        if (t->job.kind == PB__TRANSFER_JOB__KIND__BASE) {
            file.kind = BACKUP_FULL;
            file.shard = {t->job.shard};
            file.index = index;
            file.wall_ms = wall_ms;
            return file_store(t, &o, file);
        }
        o.bundle = &bundle;
        for (size_t i = 0; i < t->job.n_ranges; i++) {
            const Pb__LogRange *range = t->job.ranges[i];
            file.kind = BACKUP_LOG;
            file.shard = {range->shard};
            file.first = range->first;
            file.index = range->last;
            file.wall_ms = range->wall_ms;
            TRY(file_store(t, &o, file));
        }
        return backup_bundle_flush(&o, &why);
    }

    enum err manifest_write(const log_merge *merge)
    {
        SCOPED(backup_set_fini) backup_set set = {};
        encrypted_run run = {};
        backup_take_config take = {};
        backup_taken taken = {};
        increment_lag lag = {};
        set.shards = shards;
        set.objects = bucket.at;
        take.set = run.set = &set;
        take.dir = "bucket";
        take.level = LEVEL_ROLLING_BACKUPS;
        take.wall_ms = wall_ms;
        run.is_rolling = true;
        take.incremental = run.incremental = !bucket.objects.empty();
        TRY(encrypted_run_begin(&run, wall_ms, bucket.names(), &why));
        const increment_config cfg = {&take, nullptr, INCREMENT_RANGE_BYTES_MAX};
        if (merge != nullptr) {
            TRY(encrypted_run_commit_merge(&run, merge->level, &merge->merged, &why));
        } else if (take.incremental) {
            TRY(increment_take(&connection, &cfg, &taken, &lag, &why));
            TRY(encrypted_run_commit(&run, &why));
        } else {
            TRY(increment_take_first(&connection, &take, clock_system(), bucket.names(), &taken, &why));
            TRY(encrypted_run_commit(&run, &why));
        }
        newest = run.written;
        return OK;
    }

    /* A run of ctl takes an increment, and then the merges that are due. */
    enum err run()
    {
        index++;
        wall_ms += 60000;
        TRY(manifest_write(nullptr));
        for (int level = 0; level < MANIFEST_MERGE_LEVELS && log_merge_is_due(&newest); level++) {
            SCOPED(log_merge_fini) log_merge merge = {};
            backup_objects o = bucket.at;
            backup_objects_run_draw(&o, wall_ms, bucket.names());
            TRY(log_merge_prepare(&connection, &o, &newest.name, &merge, &why));
            TRY(manifest_write(&merge));
        }
        return OK;
    }

    uint64_t bucket_mib() const
    {
        uint64_t bytes = 0;
        for (const auto &[key, content] : bucket.objects) {
            bytes += content.size();
        }
        return bytes >> 20;
    }

    const uint32_t nodes = static_cast<uint32_t>(setting("PB_BACKUP_NODES", 4)), shards = nodes * SHARDS_PER_NODE;
    sim::BackupBucket bucket{1};
    backup_connection connection = {};
    Pb__ReadBackupEffectsResult reply = PB__READ_BACKUP_EFFECTS_RESULT__INIT;
    manifest_head newest = {};
    uint64_t index = 10, wall_ms = 1800000000000, calls = 0;
    double nodes_cpu_s = 0;
    struct buf why;
};

TEST_F(LargeCluster, ARunNeedsFewCallsForEachShardAndFewUploadsForEachNode)
{
    SCOPED(backup_set_fini) backup_set loaded = {};
    const uint64_t runs = setting("PB_BACKUP_RUNS", 20);
    double slowest_s = 0, all_s = 0;
    uint64_t most_calls = 0;
    ASSERT_EQ(run(), OK);
    for (uint64_t i = 0; i < runs; i++) {
        const double before_s = cpu_s() - nodes_cpu_s;
        calls = 0;
        bucket.uploads.clear();
        ASSERT_EQ(run(), OK) << std::string(reinterpret_cast<const char *>(why.base), why.len);
        const double spent_s = cpu_s() - nodes_cpu_s - before_s;
        slowest_s = std::max(slowest_s, spent_s);
        all_s += spent_s;
        most_calls = std::max(most_calls, calls);
        EXPECT_LE(calls, 8 * shards);
        EXPECT_LE(bucket.uploads.size(), (1 + MANIFEST_MERGE_LEVELS) * (nodes + MANIFEST_COPIES));
    }
    struct rusage usage = {};
    getrusage(RUSAGE_SELF, &usage);
    printf(
        "%u shards: a run takes %.2f CPU s, and at most %.2f s and %.1f calls for each shard; %llu MiB of memory, of "
        "which %llu are the bucket\n",
        shards, all_s / static_cast<double>(runs), slowest_s, static_cast<double>(most_calls) / shards,
        static_cast<unsigned long long>(usage.ru_maxrss >> 10), static_cast<unsigned long long>(bucket_mib()));
    ASSERT_EQ(bucket.load(BACKUP_NOW, &loaded, &why), OK);
    EXPECT_EQ(backup_set_reach_ms(&loaded), wall_ms);
    EXPECT_LE(loaded.n, (runs / 256 + runs % 256 / 16 + runs % 16 + 3) * (shards + 1));
}

} // namespace
