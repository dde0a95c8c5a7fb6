/* Encrypted backups in a bucket. */
extern "C" {
#include "proto/base/mem.h"
#include "storage/backup/encrypted/stream_bucket.h"
}

#include "busy_cluster.h"
#include "shards.h"
#include "tests/support/thorough.hh"

using namespace backup_test;

namespace
{

uint64_t number_of(const char *variable, uint64_t otherwise)
{
    const char *given = getenv(variable);
    return given == nullptr ? otherwise : strtoull(given, nullptr, 10);
}

class Encrypted : public Shards
{
  protected:
    Encrypted()
    {
        bucket = &store;
    }
    void mail_add(uint64_t account = 1)
    {
        mail.emplace(SavedCluster::append(account), account);
    }
    /* One a minute, each with a new message. */
    void runs(uint64_t n)
    {
        for (uint64_t i = 0; i < n && !HasFailure(); i++) {
            tick(60000);
            mail_add();
            take(true);
        }
    }
    enum err load(uint64_t until_ms = BACKUP_NOW)
    {
        return store.load(until_ms, &dir.set, &why.b);
    }
    Owners loaded(uint64_t until_ms = BACKUP_NOW)
    {
        EXPECT_EQ(OK, load(until_ms)) << why.text();
        return HasFailure() ? Owners{} : restored(until_ms);
    }
    enum err verify()
    {
        struct backup_verified verified = {};
        TRY(load());
        TRY(encrypted_verify_manifests(&store.at, &why.b));
        return backup_verify_from("", &dir.set, 0, &verified, &why.b);
    }
    std::vector<std::string> uploads_with(const std::string &text) const
    {
        std::vector<std::string> found;
        std::copy_if(store.uploads.begin(), store.uploads.end(), std::back_inserter(found),
                     [&](const std::string &key) { return key.find(text) != std::string::npos; });
        return found;
    }
    bool says(const std::string &text) const
    {
        return why.text().find(text) != std::string::npos;
    }
    sim::BackupBucket store{1};
    Owners mail;
};

TEST_F(Encrypted, AnIdleShardCostsNoObjectAndStillCoversItsTime)
{
    runs(1);
    store.uploads.clear();
    runs(1);
    for (int i = 0; i < 20; i++) {
        tick(60000);
        take(true);
    }
    EXPECT_EQ(1u, uploads_with("data/").size());
    EXPECT_EQ(mail, loaded(at(0).now_ms - 30000));
    EXPECT_EQ(mail, loaded(at(0).now_ms - 900000));
}

TEST_F(Encrypted, EveryChangedCutSwappedOrMissingObjectIsNamed)
{
    store.at.object_bytes = 300;
    runs(3);
    ASSERT_EQ(OK, verify()) << why.text();
    const auto good = store.objects;
    const std::vector<std::string> keys = uploads_with("data/");
    ASSERT_GT(uploads_with(".base.1").size(), 0u);
    for (size_t i = 0; i < keys.size(); i++) {
        const std::string &bytes = good.at(keys[i]);
        std::string changed = bytes;
        changed[i * 9 % bytes.size()] ^= 1;
        for (const std::string &other : {changed, bytes.substr(0, bytes.size() - 1), bytes + "x",
                                         good.at(keys[(i + 1) % keys.size()]), std::string()}) {
            store.objects = good;
            store.objects[keys[i]] = other;
            if (other.empty()) {
                store.objects.erase(keys[i]);
            }
            EXPECT_EQ(ERR_CORRUPT, verify());
            EXPECT_TRUE(says("bucket/" + keys[i] + ": is ")) << why.text();
        }
        EXPECT_EQ(ERR_CORRUPT, RestoredCluster(dir, BACKUP_NOW).status) << keys[i];
    }
}

TEST_F(Encrypted, AManifestNeedsOneOfItsCopies)
{
    runs(3);
    store.objects.erase(uploads_with(".a").back());
    EXPECT_EQ(mail, loaded());
    EXPECT_EQ(ERR_CORRUPT, verify());
    const std::vector<std::string> copies = uploads_with("manifests/");
    store.objects.erase(copies[copies.size() - 3]);
    store.objects[copies[copies.size() - 4]].back() ^= 1;
    EXPECT_EQ(ERR_CORRUPT, load());
}

TEST_F(Encrypted, NoRunSucceedsWithoutAKeyThatEarlierRunsNeed)
{
    runs(1);
    store.keys.keys[store.keys.n++] = store.keys.keys[0];
    store.keys.keys[0] = {{9}, 2};
    runs(18);
    EXPECT_EQ(mail, loaded());
    store.keys.n = 1;
    EXPECT_EQ(ERR_AUTH, try_take(true));
    EXPECT_TRUE(says("the key 0000000000000001, which is not in")) << why.text();
}

TEST_F(Encrypted, ForgottenUploadsAreSavedAgainFromTheLogs)
{
    runs(3);
    const std::string lost = uploads_with("data/").back();
    runs(4);
    store.objects.erase(lost);
    store.uploads.clear();
    runs(1);
    EXPECT_EQ(OK, verify()) << why.text();
    EXPECT_EQ(mail, loaded());
    EXPECT_TRUE(uploads_with(".base").empty());
}

TEST_F(Encrypted, AForgottenMergedLogDoesNotSpoilEarlierTimes)
{
    runs(15);
    const Owners then = mail;
    const uint64_t until_ms = at(0).now_ms + 1000;
    runs(2);
    store.objects.erase(uploads_with("data/").back());
    EXPECT_EQ(ERR_CORRUPT, verify());
    EXPECT_EQ(then, loaded(until_ms));
}

TEST_F(Encrypted, AnOldLogThatIsDamagedEndsTheChainAtItsMerge)
{
    runs(2);
    store.objects[uploads_with("data/").back()].back() ^= 1;
    runs(14);
    EXPECT_EQ(ERR_CORRUPT, try_take(true));
}

TEST_F(Encrypted, AChainWhoseOldestObjectHasExpiredIsNotContinued)
{
    runs(20);
    store.objects.erase(uploads_with("data/").front());
    EXPECT_EQ(ERR_CORRUPT, try_take(true));
}

TEST_F(Encrypted, ARunThatAnotherHasOvertakenFails)
{
    runs(1);
    before_reading(2, [this] { runs(1); });
    EXPECT_EQ(ERR_LOCKED, try_take(true));
    EXPECT_EQ(mail, loaded());
}

/* Meanwhile a handoff ends, between a shard that may have been saved and one that may not. */
TEST_F(Encrypted, AFullBackupIsResumedAfterAnyRequest)
{
    store.at.object_bytes = 800;
    store.at.reads_back = false;
    uint64_t spared = 0;
    for (uint64_t n = 1; !HasFailure(); n++) {
        SCOPED_TRACE(n);
        mail.emplace(accept(2, 1), 1);
        store.objects.clear();
        store.down_from = store.requests + n;
        if (try_take(false) == OK) {
            break;
        }
        store.down_from = UINT64_MAX;
        ASSERT_TRUE(handoff_step(2) && handoff_step(2));
        const bool unfinished = load() == ERR_STALE;
        store.uploads.clear();
        take(false);
        spared += unfinished && uploads_with("/00001/").empty() && !uploads_with("/00002/").empty();
        EXPECT_EQ(mail, loaded());
    }
    EXPECT_GT(spared, 0u);
}

TEST_F(Encrypted, AMergeSurvivesTheFailureOfAnyAllocation)
{
    runs(3);
    for (int i = 0; i < 13; i++) {
        tick(3600000);
        take(true);
    }
    const auto before_merge = store.objects;
    for (uint64_t n = 1; !HasFailure(); n++) {
        store.objects = before_merge;
        mem_fail_nth(n);
        const enum err e = try_take(true);
        const bool fired = mem_fail_fired();
        mem_fail_nth(0);
        EXPECT_EQ(fired ? ERR_NOMEM : OK, e) << n << ": " << why.text();
        if (!fired) {
            break;
        }
    }
    EXPECT_EQ(mail, loaded());
}

TEST_F(Encrypted, AnOutageIsNotTakenForAGap)
{
    runs(2);
    const uint64_t until_ms = at(0).now_ms;
    runs(3);
    ASSERT_EQ(OK, load());
    for (uint64_t n = 1; n < 12; n++) {
        store.down_from = store.requests + n;
        EXPECT_EQ(ERR_UNAVAILABLE, RestoredCluster(dir, until_ms).status) << n;
    }
}

/* PB_BACKUP_RUNS=10080 is a week. */
TEST_F(Encrypted, ManyRunsSlowNeitherLaterOnesNorARestore)
{
    const uint64_t n = number_of("PB_BACKUP_RUNS", short_or_thorough(96, 288));
    const auto requests_of = [this](const std::function<void()> &work) {
        const uint64_t start = store.requests;
        work();
        return store.requests - start;
    };
    store.at.object_bytes = BACKUP_OBJECT_BYTES;
    runs(17);
    const uint64_t early = requests_of([&] { runs(16); });
    runs(n - 48);
    const uint64_t late = requests_of([&] { runs(16); });
    const uint64_t restore = requests_of([&] { EXPECT_EQ(mail, loaded()); });
    std::cout << "requests of 16 runs: " << early << ", after " << n << ": " << late << "; restore: " << restore
              << "\n";
    EXPECT_LE(late, early + early / 10);
    EXPECT_LE(restore, 40 + n / 100);
}

TEST_F(Encrypted, RemovalSparesForeignObjects)
{
    store.at.object_bytes = 4;
    runs(1);
    ASSERT_GT(uploads_with("data/").size(), 256u);
    store.objects["notes"] = "mine";
    EXPECT_EQ(OK, encrypted_remove(&store.at, &why.b));
    EXPECT_EQ(1u, store.objects.size());
    EXPECT_EQ(ERR_NONEMPTY, try_take(false));
}

TEST(EncryptedUnderFaults, EveryTimeHasEachMessageOnceOrIsRefused)
{
    const uint64_t seeds = number_of("PB_SIM_SEEDS", short_or_thorough(1, 2));
    uint64_t restored = 0;
    for (uint64_t seed = 1; seed <= seeds && !HasFailure(); seed++) {
        SCOPED_TRACE("seed " + std::to_string(seed));
        BusyCluster c(seed);
        sim::BackupBucket store(seed);
        std::vector<uint64_t> began_ms;
        c.bucket = &store;
        store.faults = sim::Bucket::BAD;
        for (int run = 0; run < 22; run++) {
            c.work(10);
            if (seed % 3 == 0 && c.below(15) == 0) {
                c.log_drop(static_cast<uint32_t>(1 + c.below(kShards)));
            }
            began_ms.push_back(c.fastest_ms());
            store.persist([&] { return c.try_take(true); });
        }
        store.faults = sim::Bucket::NOISY;
        ASSERT_EQ(OK, store.load(BACKUP_NOW, &c.dir.set, &c.why.b)) << c.why.text();
        EXPECT_TRUE(restore_check(c, BACKUP_NOW, began_ms.back()));
        for (int i = 0; i < 4; i++) {
            const uint64_t until_ms = began_ms[1] + c.below(began_ms.back() - kSkewMs - began_ms[1]);
            const bool works = restore_check(c, until_ms, until_ms);
            EXPECT_TRUE(works || seed % 3 == 0 || store.happened["new chains"] > 0)
                << "a backup without a gap refuses a time: " << RestoredCluster(c.dir, until_ms).why.text();
            restored += works;
        }
    }
    EXPECT_GE(restored, 2 * seeds) << "too many times were refused";
}

/* --- streams --- */

using Objects = std::map<std::string, std::string>;

std::string stream_of(const Objects &objects)
{
    std::string stream;
    struct bucket *b = nullptr;
    Why why;
    EXPECT_EQ(OK, stream_bucket_open(append, &stream, &b));
    for (const auto &[key, bytes] : objects) {
        EXPECT_EQ(OK, b->put(b, key.c_str(), slice_of(bytes), &why.b));
    }
    b->close(b);
    return stream;
}

enum err receive(const std::string &stream, size_t step, Objects *out)
{
    sim::BackupBucket to(1);
    Bytes in = {stream, 0, step};
    Why why;
    uint64_t n;
    const enum err e = stream_bucket_receive(Bytes::read, &in, &to.at, &n, &why.b);
    *out = to.objects;
    return e;
}

TEST(ObjectStream, ArrivesAtEverySplitAndIsRefusedWithAnyDamage)
{
    const Objects sent = {{"data/a/b.0", "one"}, {"manifests/0/1.a", "two"}, {"manifests/0/1.b", "three"}};
    const std::string stream = stream_of(sent);
    Objects got;
    for (size_t i = 0; i < stream.size(); i++) {
        std::string changed = stream;
        changed[i] ^= 1;
        EXPECT_EQ(OK, receive(stream, i + 1, &got));
        EXPECT_EQ(sent, got);
        EXPECT_EQ(ERR_CORRUPT, receive(stream.substr(0, i), 100, &got)) << i;
        EXPECT_EQ(ERR_CORRUPT, receive(changed, 100, &got)) << i;
    }
    EXPECT_EQ(ERR_CORRUPT, receive(stream.substr(stream.find("PBOBJECT", 1)), 100, &got));
    EXPECT_EQ(ERR_CORRUPT, receive(stream + "x", 100, &got));
}

TEST(ObjectStream, WritesNothingOutsideOfTheBackup)
{
    for (const char *name : {"data/../../x", "/data/x", "data//x", "data/", "manifest", "", "DATA/x"}) {
        Objects got;
        EXPECT_EQ(ERR_CORRUPT, receive(stream_of({{name, "x"}}), 100, &got));
        EXPECT_TRUE(got.empty()) << name;
    }
}

} // namespace
