#include "frontend/mail/submit_text.h"

#include "frontend/mail/downgrade.h"
#include "frontend/mail/upload_whole.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/mail/trace_id.h"
#include "proto/message/utf8.h"

#define DOWNGRADED_BYTES_MAX (16 * 1024 * 1024) /* above the longest DSN in any encoding */

static enum err find_recipients(struct backend *b, const struct submit_text *t, struct arena *arena,
                                struct submit_rcpts *out)
{
    for (size_t i = 0; i < t->n_to; i++) {
        struct submit_address to = {.address = t->to[i],
                                    .originator = t->originator,
                                    .may_leave = !t->stays,
                                    .stays = t->stays,
                                    .remote_only = t->remote_only,
                                    .automatic = true};
        if (t->kind == OUTGOING_NOTICE) {
            to.notify = QUEUE_NOTIFY_NEVER;
        }
        enum err e = submit_rcpts_add(out, b, &to, arena);
        if (e != ERR_NOTFOUND && e != ERR_PERM && e != ERR_LIMIT) {
            TRY(e);
        }
    }
    if (out->n == 0) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static enum err check_recipients(struct backend *b, const struct submit_rcpts *to, struct submit_content *io_content)
{
    for (size_t i = 0; i < to->n; i++) {
        if (to->all[i].local && !backend_has(b, FEATURE_SIEVE)) {
            return ERR_UNSUPPORTED;
        }
        if (!to->all[i].local && !utf8_is_ascii(slice_str(to->all[i].address))) { /* the header names it too */
            io_content->flags |= QUEUE_FLAG_UTF8;
        }
    }
    return OK;
}

static enum err append_text(void *buf, struct slice bytes)
{
    return buf_append_slice(buf, bytes);
}

/* A later conversion would break the signature. */
static enum err text_to_sign(const struct submit_text *t, const struct submit_rcpts *to, struct buf *scratch,
                             struct slice *out)
{
    const struct downgrade_config config = {.write = append_text, .user = scratch, .place = t->spool, .utf8 = true};
    if (t->spool == NULL || t->author == NULL || !submit_rcpts_leave(to)) {
        *out = t->text;
        return OK;
    }
    TRY(downgrade_whole(&config, t->text));
    *out = buf_slice(scratch);
    return OK;
}

static enum err commit_text(const struct submit *s, const struct submit_text *t, struct slice text)
{
    Pb__OpSend op = PB__OP_SEND__INIT;
    Pb__TraceAuthor author = PB__TRACE_AUTHOR__INIT;
    struct upload_request req = UPLOAD_REQUEST(send, op, NULL);
    req.id = t->request_id;
    op.id = (char *)(uintptr_t)t->id;
    op.reverse_path = (char *)(uintptr_t)t->reverse_path;
    op.mails = s->mails;
    op.n_mails = s->n_mails;
    op.settles = t->settles;
    op.n_settles = t->n_settles;
    op.remember_s = backend_has(s->cfg->backend, FEATURE_SEND_ONCE) ? t->remember_s : 0;
    if (t->header_from != NULL && strlen(t->header_from) <= TRACE_FROM_BYTES_MAX &&
        backend_has(s->cfg->backend, FEATURE_TRACE_USERS)) {
        author.header_from = (char *)(uintptr_t)t->header_from;
        op.author = &author;
    }
    return upload_whole(s->cfg->backend, &t->commit_shard, text, &req, s->arena);
}

enum err submit_text(const struct submit_config *cfg, const struct submit_text *t, struct arena *arena)
{
    struct submit_rcpts to = {.n = 0};
    struct slice text;
    SCOPED_BUF(downgraded, DOWNGRADED_BYTES_MAX);
    SCOPED(submit_content_fini) struct submit_content content = {.cfg = cfg};
    submit_content_init(&content, cfg);
    TRY(find_recipients(cfg->backend, t, arena, &to));
    TRY(check_recipients(cfg->backend, &to, &content));
    TRY(text_to_sign(t, &to, &downgraded, &text));
    TRY(submit_content_of_text(&content, text, t->author));
    if (t->author != NULL && content.signatures.len == 0) {
        return ERR_AUTH;
    }
    struct submit s = {.cfg = cfg,
                       .arena = arena,
                       .kind = t->kind,
                       .content = &content,
                       .id = t->id,
                       .reverse_path = t->reverse_path,
                       .flags = t->flags};
    TRY(submit_add(&s, &(struct submit_mail){.originator = t->originator, .rcpts = to.all, .n_rcpts = to.n}));
    return commit_text(&s, t, text);
}
