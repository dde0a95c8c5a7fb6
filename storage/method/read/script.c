/* ReadScript: a piece of a Sieve script's program or text. Each delivery to an account with scripts asks for the
 * active one, mostly only to hear that its version is the same. That reads a few rows. ERR_LOCKED: the active program
 * of a remote or frozen account is asked for. */
#include "storage/mailbox/script.h"

#include "proto/base/minmax.h"
#include "storage/mailbox/secret.h"
#include "storage/mailbox/remote.h"
#include "storage/method/read.h"
#include "storage/queue/hold.h"

static enum err describe_active(const struct store *s, struct account_id a, struct arena *arena, Pb__ScriptInfo *out)
{
    uint64_t version;
    struct script script;
    TRY(script_active_get(s, a, &version));
    if (version == 0) {
        return ERR_NOTFOUND;
    }
    TRY(store_required(script_get(s, a, version, arena, &script)));
    *out = script_describe(&script, version);
    return OK;
}

static enum err describe_named(const struct store *s, struct account_id a, const char *name, struct arena *arena,
                               Pb__ScriptInfo *out)
{
    struct scripts all;
    const struct script *script;
    TRY(scripts_load(s, a, arena, &all));
    TRY(scripts_find(&all, name, &script));
    *out = script_describe(script, all.active);
    return OK;
}

static enum err attach_script_piece(const struct store *s, const Pb__ReadScript *req, const Pb__ScriptInfo *info,
                                    struct buf *attach)
{
    uint32_t start = 0;
    uint32_t bytes = info->program_bytes;
    if (req->text) {
        start = info->program_bytes;
        bytes = info->text_bytes;
    }
    uint32_t from = u32_min(req->offset, bytes);
    uint32_t to = u32_min(from + SCRIPT_PIECE_BYTES, bytes);
    return script_content_read(s, (struct account_id){req->account}, info->version, start + from, start + to, attach);
}

/* Deliveries ask for the active program. They must run no script for an account whose mail goes to the queue. */
static enum err check_scripts_run(struct read_context *rc, const struct store *s, struct account_id a)
{
    Pb__Remote *remote;
    TRY(remote_get(s, a, rc->wall_ms, rc->arena, &remote));
    if (!remote_served_here(remote)) {
        return ERR_LOCKED;
    }
    return OK;
}

static enum err script_read_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                struct buf *attach)
{
    const Pb__ReadScript *req = (const Pb__ReadScript *)request;
    struct account_id a = {req->account};
    struct store s = method_store(rc);
    struct account_row row;
    struct folder_namespace names;
    struct hold hold;
    Pb__ScriptInfo info;
    Pb__ReadScriptResult answer = PB__READ_SCRIPT_RESULT__INIT;
    TRY(account_get_live(&s, a, &row));
    if (req->name[0] == '\0' && !req->text) {
        TRY(check_scripts_run(rc, &s, a));
    }
    if (req->name[0] == '\0') {
        TRY(describe_active(&s, a, rc->arena, &info));
    } else {
        TRY(describe_named(&s, a, req->name, rc->arena, &info));
    }
    if (info.version != req->have_version) {
        TRY(attach_script_piece(&s, req, &info, attach));
    }
    TRY(secret_namespace(&s, a, &names));
    TRY(hold_get(&s, a, &hold));
    answer.held = hold.on;
    answer.script = &info;
    answer.folder_namespace = namespace_message(names);
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(script) = {
    .method = METHOD_SCRIPT,
    .run = script_read_run,
};
