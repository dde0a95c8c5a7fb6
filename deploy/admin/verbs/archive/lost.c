#include "deploy/admin/verbs/archive/lost.h"

#include "proto/base/scope.h"

#define LOST_PAGE_BYTES_MAX ((size_t)4 << 20)

static enum err lost_shard_visit(struct verb *v, struct shard_id shard, verb_lost_visit visit, void *user)
{
    Pb__ReadArchiveStatus req = PB__READ_ARCHIVE_STATUS__INIT;
    for (req.lost_from = 1; req.lost_from != 0;) {
        const Pb__ReadArchiveStatusResult *page = NULL;
        SCOPED_ARENA(arena, LOST_PAGE_BYTES_MAX);
        const struct verb_exchange x = {.shard = shard, .call = rpc_archive_status(&req, &page), .arena = &arena};
        TRY(verb_exchange(v, &x));
        for (size_t i = 0; i < page->n_lost_accounts; i++) {
            TRY(visit(user, shard, page->lost_accounts[i]));
        }
        req.lost_from = page->lost_next;
    }
    return OK;
}

enum err verb_lost_accounts(struct verb *v, struct verb_archive_shards shards, verb_lost_visit visit, void *user)
{
    for (uint32_t shard = shards.first; shard <= shards.last; shard++) {
        TRY(lost_shard_visit(v, (struct shard_id){shard}, visit, user));
    }
    return OK;
}
