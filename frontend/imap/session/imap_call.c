#include "frontend/imap/session/imap_session.h"
#include "proto/base/scope.h"

enum err imap_call(struct imap_session *s, struct account_ref *account, struct method_call call, struct arena *arena,
                   struct backend_reply *out)
{
    if (s->out.err == OK && conn_gone(s->conn)) {
        s->out.err = ERR_CLOSED; /* loops that only read or write storage end too */
    }
    return backend_account_call(s->cfg->backend, account, call, slice_make(NULL, 0), arena, out);
}

enum err imap_put_uids(const struct uidset *set, struct arena *arena, ProtobufCBinaryData *out)
{
    SCOPED_BUF(b, IMAP_ARENA_BYTES_MAX);
    TRY(uidset_encode(set, &b));
    out->len = b.len;
    out->data = arena_dup(arena, buf_slice(&b).p, b.len);
    if (out->data == NULL) {
        return ERR_LIMIT;
    }
    return OK;
}

enum err imap_get_uids(const ProtobufCBinaryData *in, struct uidset *set)
{
    if (in->len == 0) {
        uidset_clear(set);
        return OK;
    }
    return uidset_decode(set, slice_make(in->data, in->len), IMAP_UID_RUNS_MAX);
}

enum err imap_uids_text(const struct uidset *set, struct arena *arena, const char **out)
{
    SCOPED_BUF(b, IMAP_ARENA_BYTES_MAX);
    TRY(uidset_format(set, &b));
    const char *text = arena_slice_str(arena, buf_slice(&b));
    if (text == NULL) {
        return ERR_LIMIT;
    }
    *out = text;
    return OK;
}

enum err imap_resolve(struct imap_session *s, struct imap_command *cmd, const struct imap_set *set, struct uidset *out)
{
    enum err e = imap_view_resolve(s->view, set, cmd->uid, out);
    if (e == ERR_INVAL) {
        (void)imap_bad(cmd, "No message with such a sequence number");
    }
    return e;
}
