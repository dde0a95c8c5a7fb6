/* A simulated node that runs a transfer for ctl. It gets only the packed job, and asks for each key and request. */
#include <filesystem>

extern "C" {
#include "storage/backup/restore/backup_staging.h"
#include "storage/backup/restore/backup_upload.h"
#include "storage/backup/take/backup_upload_job.h"
}

#include "../storage/wire.h"
#include "connected.h"

namespace restoring
{

namespace
{

struct NodeBucket : bucket {
    explicit NodeBucket(const struct transfer *t) : bucket(), of_ctl(t), real(t->like->objects.bucket)
    {
        put = [](bucket *b, const char *key, slice bytes, buf *why) {
            TRY(of(b)->sign_for(key, "md5"));
            return of(b)->real->put(of(b)->real, key, bytes, why);
        };
        get = [](bucket *b, const char *key, buf *out, buf *why) {
            TRY(of(b)->sign_for(key, ""));
            return of(b)->real->get(of(b)->real, key, out, why);
        };
        get_range = [](bucket *b, bucket_range range, buf *out, buf *why) {
            TRY(of(b)->sign_for(range.key, ""));
            return of(b)->real->get_range(of(b)->real, range, out, why);
        };
        keys.ctx = this;
        keys.key_new = [](void *ctx, const char *name, encryption_key *out) {
            return static_cast<NodeBucket *>(ctx)->key_for(PB__TRANSFER_QUESTION__KIND__NEW_KEY, name, out);
        };
        keys.key_find = [](void *ctx, const char *name, encryption_key *io) {
            return static_cast<NodeBucket *>(ctx)->key_for(PB__TRANSFER_QUESTION__KIND__KEY, name, io);
        };
    }
    static NodeBucket *of(bucket *b)
    {
        return static_cast<NodeBucket *>(b);
    }
    enum err answer(const Pb__TransferQuestion &question, buf *out)
    {
        packed_mail::Buffer why;
        if (answers_left == 0) {
            return ERR_SHUTDOWN;
        }
        answers_left--;
        const enum err e = transfer_answer(of_ctl, &question, out, &why.b);
        EXPECT_NE(e, ERR_PERM) << "ctl refuses " << question.name;
        return e;
    }
    enum err sign_for(const char *key, const char *md5)
    {
        Pb__TransferQuestion question = PB__TRANSFER_QUESTION__INIT;
        packed_mail::Buffer fields;
        question.kind = PB__TRANSFER_QUESTION__KIND__SIGNATURE;
        question.name = const_cast<char *>(key);
        question.md5 = const_cast<char *>(md5);
        return answer(question, &fields.b);
    }
    enum err key_for(Pb__TransferQuestion__Kind kind, const char *name, encryption_key *io)
    {
        Pb__TransferQuestion question = PB__TRANSFER_QUESTION__INIT;
        packed_mail::Buffer key;
        question.kind = kind;
        question.name = const_cast<char *>(name);
        question.head = {kind == PB__TRANSFER_QUESTION__KIND__KEY ? sizeof(io->head) : 0, io->head};
        TRY(answer(question, &key.b));
        memcpy(io, key.b.base, sizeof(*io));
        return OK;
    }

    const struct transfer *of_ctl;
    bucket *real;
    backup_key_source keys = {};
    uint64_t answers_left = UINT64_MAX;
};

transfer_runner runner_of(Pb__TransferJob__Kind kind)
{
    const transfer_runner runners[] = {backup_upload_job_run, backup_upload_job_run, backup_load_job_run,
                                       backup_stage_job_run, backup_drop_job_run};
    return runners[kind];
}

} // namespace

Connected::~Connected()
{
    if (!staging_.empty()) {
        std::filesystem::remove_all(staging_);
    }
}

std::string Connected::staging_of(uint64_t node)
{
    if (staging_.empty()) {
        staging_ = testing::TempDir() + "pb-sim-staging-XXXXXX";
        EXPECT_NE(mkdtemp(staging_.data()), nullptr);
    }
    return staging_ + "/" + std::to_string(node);
}

enum err Connected::delegate(Ctl *ctl, struct transfer *t, struct buf *why)
{
    const mail::Msg<Pb__TransferJob> job(&pb__transfer_job__descriptor, mail::pack(&t->job.base));
    const std::string staging = staging_of(t->node);
    NodeBucket bucket(t);
    struct backup_set like = {};
    struct transfer on_node = {};
    Pb__TransferResult result;
    struct arena arena;
    if (ctl->calls_left == 0) {
        return ERR_CLOSED;
    }
    if (job->kind <= PB__TRANSFER_JOB__KIND__LOAD && chance(10)) {
        bucket.answers_left = below(6);
    }
    EXPECT_EQ(transfer_set_init(job.operator->(), &like), OK);
    like.objects.bucket = &bucket;
    like.objects.key_source = &bucket.keys;
    like.objects.url = on_node.dir = "the bucket";
    on_node.job = *job.operator->();
    on_node.like = &like;
    on_node.staging = staging.c_str();
    arena_init(&arena, SIZE_MAX / 2);
    enum err e = runner_of(job->kind)(&ctl->connection, &on_node, why);
    e = e == OK ? transfer_result_encode(&on_node, &arena, &result) : e;
    if (e == OK && job->kind == PB__TRANSFER_JOB__KIND__LOAD && job->load->staged == 0 && chance(20)) {
        e = ERR_TIMEOUT; /* The reply is lost, so ctl sends files that the shard already has. */
    }
    if (e == OK) {
        e = transfer_result_accept(t, &result);
        EXPECT_EQ(e, OK);
    }
    happened[e == OK ? "transfers by nodes" : "transfers that failed on a node"]++;
    happened["loads from a download"] += e == OK && job->load != nullptr && job->load->staged != 0;
    arena_fini(&arena);
    transfer_fini(&on_node);
    return e;
}

} // namespace restoring
