/* A bucket in memory, whose faults come from a seed. For one thread. */
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

extern "C" {
#include "proto/base/explain.h"
#include "storage/backup/backup_chains.h"
#include "storage/backup/encrypted/encrypted_run.h"
#include "storage/backup/take/backup_take.h"
}

namespace sim
{

class Bucket : public bucket
{
  public:
    /* Of 1,000 requests. */
    struct Faults {
        uint64_t failures; /* a put that fails may still arrive, at once or later */
        uint64_t stalls;
        uint64_t flips_at_rest;    /* of a put */
        uint64_t flips_on_the_way; /* of a get, but never twice in a row */
    };
    static constexpr Faults NONE = {0, 0, 0, 0}, NOISY = {0, 0, 0, 100}, BAD = {5, 3, 10, 30};

    explicit Bucket(uint64_t seed) : bucket()
    {
        rng_seeded_init(&dice, seed);
        put = [](bucket *b, const char *key, slice bytes, buf *why) { return of(b)->store(key, bytes, why); };
        get = [](bucket *b, const char *key, buf *out, buf *why) { return of(b)->fetch(key, out, why); };
        get_range = [](bucket *b, bucket_range range, buf *out, buf *why) {
            return of(b)->fetch(range.key, out, why, range.offset, range.bytes);
        };
        sign = [](bucket *, const bucket_signing *, buf *) { return OK; };
        list = [](bucket *b, const bucket_listing *l, buf *why) { return of(b)->walk(*l, why); };
        remove = [](bucket *b, const char *key, buf *why) {
            TRY(of(b)->request(why));
            of(b)->objects.erase(key);
            return OK;
        };
    }

    /* Forgets some of the latest uploads. */
    void crash()
    {
        for (size_t i = 0; i < 12 && i < uploads.size(); i++) {
            if (happens(300)) {
                happened["uploads forgotten"] += objects.erase(uploads[uploads.size() - 1 - i]);
            }
        }
    }

    std::map<std::string, std::string> objects;
    std::vector<std::string> uploads;
    uint64_t requests = 0, bytes_read = 0;
    uint64_t down_from = UINT64_MAX; /* this request and all later ones fail */
    Faults faults = NONE;
    bool overwrites = false; /* a put may replace an object */
    std::function<void()> stall = [] {};
    std::map<std::string, uint64_t> happened;

  protected:
    bool happens(uint64_t per_mille)
    {
        return rng_below(&dice, 1000) < per_mille;
    }
    static Bucket *of(bucket *b)
    {
        return static_cast<Bucket *>(b);
    }
    enum err request(buf *why)
    {
        if (happens(faults.stalls)) {
            stall();
        }
        if (happens(50)) {
            objects.merge(late_);
        }
        if (++requests >= down_from || happens(faults.failures)) {
            return EXPLAIN(why, ERR_UNAVAILABLE, "the bucket is down");
        }
        return OK;
    }
    /* Behind the key's id, whose damage in the only copy of a manifest looks like a wrong key. */
    void flip(std::string *bytes)
    {
        (*bytes)[16 + rng_u64(&dice) % (bytes->size() - 16)] ^= 4;
        happened["bits flipped"]++;
    }
    enum err store(const std::string &key, slice bytes, buf *why)
    {
        std::string copy(reinterpret_cast<const char *>(bytes.p), bytes.n);
        const enum err e = request(why);
        EXPECT_TRUE(overwrites || objects.count(key) == 0) << key << " is overwritten";
        if (happens(faults.flips_at_rest)) {
            flip(&copy);
        }
        if (e == OK || happens(300)) {
            objects[key] = copy;
            uploads.push_back(key);
        } else if (faults.failures > 0 && happens(500)) {
            late_[key] = copy;
        }
        return e;
    }
    enum err fetch(const std::string &key, buf *out, buf *why, size_t offset = 0, size_t bytes = std::string::npos)
    {
        TRY(request(why));
        if (objects.count(key) == 0) {
            return ERR_NOTFOUND;
        }
        std::string copy = objects[key].substr(std::min(offset, objects[key].size()), bytes);
        flipped_ = !flipped_ && copy.size() > 16 && happens(faults.flips_on_the_way);
        if (flipped_) {
            flip(&copy);
        }
        bytes_read += copy.size();
        buf_reset(out);
        return buf_append(out, copy.data(), copy.size());
    }
    enum err walk(const bucket_listing &l, buf *why)
    {
        const std::string prefix = l.prefix;
        std::vector<std::pair<std::string, uint64_t>> items;
        TRY(request(why));
        for (auto it = objects.lower_bound(prefix); it != objects.end() && it->first.rfind(prefix, 0) == 0;) {
            const size_t slash = l.shallow ? it->first.find('/', prefix.size()) : std::string::npos;
            items.emplace_back(slash == std::string::npos ? it->first : it->first.substr(0, slash + 1),
                               it->second.size());
            it = slash == std::string::npos ? std::next(it) : objects.lower_bound(items.back().first + "\x7f");
            std::swap(items.back(), items[rng_below(&dice, items.size())]);
        }
        for (const auto &[key, bytes] : items) {
            const bucket_item item = {key.c_str(), bytes};
            bytes_read += key.size();
            TRY(l.visit(l.ctx, &item));
        }
        return OK;
    }
    struct rng dice;
    std::map<std::string, std::string> late_;
    bool flipped_ = false;
};

/* It holds one chain, which is written as `ctl backup rotate` does it. */
class BackupBucket : public Bucket
{
  public:
    explicit BackupBucket(uint64_t seed) : Bucket(seed)
    {
        keys.n = 1;
        keys.keys[0].id = 1;
        at.bucket = this;
        at.keys = &keys;
        at.url = "bucket";
        at.object_bytes = 32768;
        at.reads_back = true;
    }

    /* Of cfg.set it takes only the cluster's id. */
    enum err run(const backup_connection *l, backup_take_config cfg, backup_taken *out, buf *why)
    {
        static thread_local encrypted_run *current;
        encrypted_run r = {};
        manifest_name newest;
        backup_set set = {};
        buf_reset(why);
        TRY(l->shards(l, &set.shards));
        TRY(manifest_find(&at, nullptr, &newest, why));
        set.cluster = cfg.set->cluster;
        set.objects = at;
        cfg.set = r.set = &set;
        r.incremental = newest.text[0] != '\0';
        enum err e = encrypted_run_begin(&r, cfg.wall_ms, &dice, why);
        if (e == OK) {
            happened["runs saved again"] += why->len > 0;
            happened["full backups resumed"] += !r.incremental && set.n > 0;
            buf_reset(why);
            current = &r;
            cfg.incremental = r.incremental;
            cfg.checkpoint = [](void *, buf *reason) { return encrypted_run_checkpoint(current, reason); };
            e = backup_take(l, &cfg, out, why);
            current = nullptr;
        }
        e = e == OK ? encrypted_run_commit(&r, why) : e;
        backup_set_fini(&set);
        return e;
    }

    void chain_begin()
    {
        backup_chain_prefix(1800000000 + ++happened["new chains"], &at);
    }

    /* Repeats a run until it succeeds. The bucket may crash after each failure, and gets well in the end. */
    void persist(const std::function<enum err()> &run_once)
    {
        const Faults before = faults;
        down_from = requests == 0 ? 20 + rng_below(&dice, 60) : UINT64_MAX;
        enum err e = run_once();
        down_from = UINT64_MAX;
        for (int i = 0; e != OK && i < 8; i++) {
            happened["failed runs"]++;
            if (e == ERR_CORRUPT || e == ERR_NONEMPTY) {
                chain_begin();
            } else if (i >= 3) {
                faults = NONE;
            } else if (happens(500)) {
                crash();
            }
            e = run_once();
        }
        EXPECT_EQ(OK, e) << "no run succeeds, although the bucket is well";
        faults = before;
    }

    enum err load(uint64_t until_ms, backup_set *io, buf *why)
    {
        const u128 cluster = io->cluster;
        backup_set_fini(io);
        io->cluster = cluster;
        buf_reset(why);
        return encrypted_load(&at, until_ms, io, why);
    }

    struct rng *names()
    {
        return &dice;
    }

    struct keyring keys = {};
    struct backup_objects at = {};
};

} // namespace sim
