/* ReadAccess: whether logins are allowed, or whose restrictions have changed. ERR_LIMIT, ERR_INVAL. */
#include "storage/directory/access_settings.h"
#include "storage/directory/settings.h"
#include "storage/method/read.h"

#define ACCESS_NAMES_MAX 500

/* A caller that is far behind, or that has a version from before a restore, must check all its sessions. */
static enum err access_list_changes(const struct read_context *rc, const struct store *s, uint64_t after_version,
                                    Pb__ReadAccessResult *io)
{
    io->version = rc->applied;
    io->all_changed = after_version == 0 || after_version > rc->applied;
    while (!io->all_changed) {
        Pb__Setting *next;
        const enum err e =
            dir_setting_next_written(s, PB__SETTING_KIND__SETTING_ACCESS, after_version, rc->arena, &next);
        if (e == ERR_NOTFOUND) {
            io->version = after_version;
            return OK;
        }
        TRY(e);
        io->changed[io->n_changed++] = next->name;
        io->all_changed = io->n_changed == ACCESS_NAMES_MAX;
        after_version = next->version;
    }
    io->n_changed = 0;
    return OK;
}

static enum err access_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                           struct buf *attach)
{
    const Pb__ReadAccess *req = (const Pb__ReadAccess *)request;
    const struct store s = method_store(rc);
    Pb__ReadAccessResult answer = PB__READ_ACCESS_RESULT__INIT;
    protobuf_c_boolean allowed[ACCESS_NAMES_MAX];
    char *changed[ACCESS_NAMES_MAX];
    uint32_t count;
    (void)attach;
    if (req->n_questions > ACCESS_NAMES_MAX) {
        return ERR_LIMIT;
    }
    answer.allowed = allowed;
    answer.changed = changed;
    for (; answer.n_allowed < req->n_questions; answer.n_allowed++) {
        TRY(dir_access_answer(&s, req->questions[answer.n_allowed], &allowed[answer.n_allowed]));
    }
    if (req->n_questions == 0) {
        TRY(dir_setting_count(&s, PB__SETTING_KIND__SETTING_ACCESS, &count));
        TRY(access_list_changes(rc, &s, req->after_version, &answer));
        answer.unused = count == 0;
    }
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(access) = {
    .method = METHOD_ACCESS,
    .by_replica = true,
    .run = access_run,
};
