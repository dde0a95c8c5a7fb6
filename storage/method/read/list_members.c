/* ReadListMembers: all targets of a large list, from one snapshot. A node keeps nothing between two calls, so it
 * resolves the list again for each range. A list of 10,000 ordinary addresses takes two or three ranges. */
#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "storage/method/read.h"
#include "storage/method/resolved.h"

#define ARENA_BYTES (256 * 1024 * 1024) /* This holds DIR_LIST_WORK_MAX addresses of the greatest length. */
#define RANGE_BYTES (REPLY_BYTES_MAX - 64)

/* Leaves out what a relay does not use, which is about half of the answer. */
static void list_answer_shorten(Pb__ReadResolveResult *io)
{
    io->n_aliases = 0;
    for (size_t i = 0; i < io->n_targets; i++) {
        if (io->targets[i]->account != 0) {
            io->targets[i]->alias = "";
            io->targets[i]->tenant = 0;
        }
    }
    if (pb__read_resolve_result__get_packed_size(io) > LIST_ANSWER_BYTES_MAX) {
        resolved_drop_targets(io);
    }
}

static enum err list_members_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                 struct buf *attach)
{
    const Pb__ReadListMembers *req = (const Pb__ReadListMembers *)request;
    const struct store s = method_store(rc);
    struct dir_resolved found;
    Pb__ReadResolveResult members = PB__READ_RESOLVE_RESULT__INIT;
    Pb__ReadListMembersResult answer = PB__READ_LIST_MEMBERS_RESULT__INIT;
    SCOPED_ARENA(arena, ARENA_BYTES);
    SCOPED_BUF(packed, LIST_ANSWER_BYTES_MAX);
    TRY(dir_resolve_list(&s, &arena, slice_str(req->address), &found));
    TRY(resolved_fill(&arena, &found, &members));
    list_answer_shorten(&members);
    TRY(pb_pack(&members.base, &packed));
    const struct slice all = buf_slice(&packed);
    answer.size = (uint32_t)all.n;
    answer.digest = hash_stable(all.p, all.n);
    TRY(buf_append_slice(attach, slice_sub(all, req->offset, (size_t)req->offset + RANGE_BYTES)));
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(list_members) = {
    .method = METHOD_LIST_MEMBERS,
    .run = list_members_run,
};
