extern "C" {
#include "proto/base/scope.h"
#include "storage/backup/backup_codec.h"
#include "storage/backup/backup_transfer.h"
}

#include <gtest/gtest.h>

#include <string>

namespace
{

const std::string kChain = "20270104T120000Z/", kRun(BACKUP_RUN_DIGITS, 'a'), kOtherRun(BACKUP_RUN_DIGITS, 'b');
const std::string kBase = "data/" + kRun + "/00002/00002-000007.base";

/* The job stores shard 2 under the number 7. */
class Grant : public ::testing::Test
{
  protected:
    Grant()
    {
        buf_init(&out, 4096);
        buf_init(&why, 4096);
        arena_init(&arena, 1 << 20);
        EXPECT_EQ(keyring_parse("key", slice_str(std::string(64, '1').c_str()), &keys, &why), OK);
        bucket.sign = [](struct bucket *, const bucket_signing *r, struct buf *to) {
            return buf_printf(to, "%s", r->range.key);
        };
        set.shards = 4;
        set.objects.bucket = &bucket;
        set.objects.keys = &keys;
        set.objects.object_bytes = BACKUP_OBJECT_BYTES;
        strcpy(set.objects.prefix, kChain.c_str());
        strcpy(set.objects.run, kRun.c_str());
        transfer_init(&job, PB__TRANSFER_JOB__KIND__BASE, &set, "");
        job.job.shard = 2;
        job.job.number = 7;
    }
    ~Grant() override
    {
        transfer_fini(&job);
        arena_fini(&arena);
        buf_fini(&why);
        buf_fini(&out);
    }

    enum err ask(Pb__TransferQuestion__Kind kind, std::string name, std::string md5 = "")
    {
        Pb__TransferQuestion q = PB__TRANSFER_QUESTION__INIT;
        q.kind = kind;
        q.name = name.data();
        q.md5 = md5.data();
        q.head = {sizeof(stored.head), stored.head};
        buf_reset(&out);
        return transfer_answer(&job, &q, &out, &why);
    }
    enum err upload(const std::string &key)
    {
        return ask(PB__TRANSFER_QUESTION__KIND__SIGNATURE, key, "1B2M2Y8AsgTpgAmY7PhCfg==");
    }
    enum err download(const std::string &key)
    {
        return ask(PB__TRANSFER_QUESTION__KIND__SIGNATURE, key);
    }
    backup_entry base(uint32_t shard, uint32_t number)
    {
        backup_entry file = {};
        file.kind = BACKUP_FULL;
        file.shard = {shard};
        file.index = file.bytes = 10;
        backup_parts_name(&set.objects, number, &file);
        return file;
    }
    enum err report(const backup_entry &file)
    {
        Pb__TransferResult result = PB__TRANSFER_RESULT__INIT;
        result.n_files = 1;
        EXPECT_EQ(backup_files_encode(&file, 1, &arena, &result.files), OK);
        return transfer_result_accept(&job, &result);
    }

    struct buf out, why;
    struct arena arena;
    struct keyring keys = {};
    struct bucket bucket = {};
    backup_set set = {};
    transfer job = {};
    encryption_key stored = {};
};

TEST_F(Grant, a_node_may_store_only_the_objects_of_its_job)
{
    EXPECT_EQ(ask(PB__TRANSFER_QUESTION__KIND__NEW_KEY, kBase + ".3"), OK);
    EXPECT_EQ(memmem(out.base, out.len, keys.keys[0].secret, KEYRING_SECRET_BYTES), nullptr);
    EXPECT_EQ(upload(kChain + kBase + ".3"), OK);
    EXPECT_EQ(download(kChain + kBase + ".3"), OK);
    EXPECT_EQ(upload("20261228T120000Z/" + kBase + ".3"), ERR_PERM);
    for (const std::string &name :
         {"data/" + kRun + "/00003/00003-000007.base.0", "data/" + kRun + "/00002/00002-000006.base.0",
          "data/" + kOtherRun + "/00002/00002-000007.base.0", "data/" + kRun + "/logs/bundle-000007.1.0",
          "manifests/00000000/0000000009-" + kRun + ".a", kBase + ".0/../../x", kBase + "..", kBase, std::string()}) {
        EXPECT_EQ(ask(PB__TRANSFER_QUESTION__KIND__NEW_KEY, name), ERR_PERM) << name;
        EXPECT_EQ(upload(kChain + name), ERR_PERM) << name;
        EXPECT_EQ(download(kChain + name), ERR_PERM) << name;
    }
}

TEST_F(Grant, a_node_that_loads_a_file_can_neither_replace_it_nor_read_another)
{
    const backup_entry file = base(2, 7);
    Pb__TransferLoad load = PB__TRANSFER_LOAD__INIT;
    load.n_files = 1;
    ASSERT_EQ(backup_files_encode(&file, 1, &arena, &load.files), OK);
    ASSERT_EQ(encryption_key_new(&keys, (kBase + ".0").c_str(), &stored), OK);
    job.job.kind = PB__TRANSFER_JOB__KIND__LOAD;
    job.job.load = &load;
    ASSERT_EQ(ask(PB__TRANSFER_QUESTION__KIND__KEY, kBase + ".0"), OK);
    EXPECT_EQ(memcmp(out.base, &stored, sizeof(stored)), 0);
    EXPECT_EQ(download(kChain + kBase + ".0"), OK);
    EXPECT_EQ(upload(kChain + kBase + ".0"), ERR_PERM);
    const std::string other = "data/" + kRun + "/00003/00003-000007.base.0";
    EXPECT_EQ(ask(PB__TRANSFER_QUESTION__KIND__KEY, other), ERR_PERM);
    EXPECT_EQ(download(kChain + other), ERR_PERM);
}

TEST_F(Grant, a_node_may_report_only_the_file_of_its_job)
{
    backup_entry of_another_chain = base(2, 7);
    of_another_chain.chain_s = 1;
    EXPECT_EQ(report(base(3, 7)), ERR_PROTOCOL);
    EXPECT_EQ(report(base(2, 6)), ERR_PROTOCOL);
    EXPECT_EQ(report(of_another_chain), ERR_PROTOCOL);
    EXPECT_EQ(report(base(2, 7)), OK);
    EXPECT_EQ(report(base(2, 7)), ERR_PROTOCOL);
}

} // namespace
