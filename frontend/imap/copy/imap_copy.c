#include "frontend/imap/copy/imap_copy.h"

#include "proto/base/mem.h"
#include "proto/base/scope.h"

bool imap_parse_copy(struct imap_cursor *c, struct imap_command *cmd)
{
    struct imap_copy_args *a = arena_zalloc(c->arena, sizeof(*a));
    if (a == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = a;
    return imap_parse_sp_set(c, &a->set) && imap_parse_sp(c) && imap_parse_mailbox(c, &a->to) && imap_parse_end(c);
}

enum err imap_copy_request(struct imap_session *s, const struct imap_command *cmd, struct copy_request *out)
{
    const struct imap_copy_args *a = cmd->args;
    struct imap_location to;
    TRY(imap_locate(s, a->to, cmd->arena, &to));
    *out = (struct copy_request){
        .from = imap_selected_account(s), .mailbox = s->view->mailbox, .to = to.account, .folder = to.name};
    return OK;
}

void imap_copied_fini(struct imap_copied *c)
{
    uidset_fini(&c->source);
    uidset_fini(&c->dest);
    mem_free(c->script);
    mem_free(c->to_name);
}

/* The first step that names a script decides. */
static enum err copied_take_event(struct imap_copied *c, const Pb__ScriptEvent *event)
{
    if (event == NULL || c->script != NULL) {
        return OK;
    }
    c->script = mem_strdup(event->script);
    c->to_name = mem_strdup(event->mailbox);
    if (c->script == NULL || c->to_name == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err copied_add(struct imap_copied *c, const Pb__OpCopyResult *r)
{
    SCOPED_UIDSET(set);
    TRY(imap_get_uids(&r->source_uids, &set));
    TRY(uidset_union(&c->source, &set));
    TRY(imap_get_uids(&r->dest_uids, &set));
    TRY(uidset_union(&c->dest, &set));
    c->to.v = r->to_mailbox;
    c->uidvalidity = r->uidvalidity;
    c->modseq = r->modseq;
    return copied_take_event(c, r->event);
}

enum err imap_copy_step(struct imap_session *s, struct copy_request req, const struct uidset *uids,
                        struct imap_copied *io)
{
    const Pb__OpCopyResult *r;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    if (s->out.err == OK && conn_gone(s->conn)) {
        s->out.err = ERR_CLOSED; /* as imap_call does */
    }
    TRY(imap_put_uids(uids, &arena, &req.uids));
    TRY(copy_call(s->cfg->backend, &req, &arena, &r));
    return copied_add(io, r);
}

enum err imap_copy_commit(struct imap_session *s, const struct copy_request *req, struct imap_copied *io)
{
    const Pb__OpCopyResult *r;
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    TRY(copy_commit_call(s->cfg->backend, req, &arena, &r));
    if (r->filling) {
        (void)!copy_settle_call(s->cfg->backend, req); /* The COPY has succeeded in any case. */
    }
    return copied_add(io, r);
}

void imap_copy_keep_alive(struct imap_session *s, const struct copy_request *req, uint32_t left)
{
    if (left > 0 && req->to->id.v != req->from->id.v) {
        imap_out_str(&s->out, "* OK ");
        imap_out_u64(&s->out, left);
        imap_out_str(&s->out, " messages to go\r\n");
        imap_out_flush(&s->out);
    }
}

static enum err code_text(const struct imap_copied *c, struct arena *arena, const char **out)
{
    const char *source;
    const char *dest;
    TRY(imap_uids_text(&c->source, arena, &source));
    TRY(imap_uids_text(&c->dest, arena, &dest));
    *out = arena_printf(arena, "COPYUID %u %s %s", c->uidvalidity, source, dest);
    if (*out == NULL) {
        return ERR_LIMIT;
    }
    return OK;
}

enum err imap_copied_code(const struct imap_copied *c, struct arena *arena, const char **out)
{
    *out = NULL;
    if (c->source.n == 0 || c->uidvalidity == 0) {
        return OK;
    }
    enum err e = code_text(c, arena, out);
    if (e == ERR_LIMIT || e == ERR_NOMEM) { /* megabytes of UIDs: the copy is done, and goes without them */
        return OK;
    }
    return e;
}
