#include "frontend/imap/session/imap_session.h"
#include "proto/base/assert.h"
#include "proto/base/mem.h"

static enum err set_reply(struct imap_command *cmd, enum imap_status status, const char *code, const char *text)
{
    cmd->reply = (struct imap_reply){.status = status, .code = code, .text = text};
    return OK;
}

enum err imap_no(struct imap_command *cmd, const char *code, const char *text)
{
    return set_reply(cmd, IMAP_STATUS_NO, code, text);
}

enum err imap_bad(struct imap_command *cmd, const char *text)
{
    return set_reply(cmd, IMAP_STATUS_BAD, NULL, text);
}

enum err imap_ok(struct imap_command *cmd, const char *code, const char *text)
{
    return set_reply(cmd, IMAP_STATUS_OK, code, text);
}

void imap_write_reply(struct imap_session *s, struct slice tag, const struct imap_cmd *cmd,
                      const struct imap_reply *reply)
{
    static const char *const words[] = {" OK ", " NO ", " BAD "};
    if (tag.n == 0) {
        imap_out_char(&s->out, '*');
    } else {
        imap_out_slice(&s->out, tag);
    }
    imap_out_str(&s->out, words[reply->status]);
    if (reply->code != NULL) {
        imap_out_char(&s->out, '[');
        imap_out_str(&s->out, reply->code);
        imap_out_str(&s->out, "] ");
    }
    if (reply->text != NULL) {
        imap_out_str(&s->out, reply->text);
    } else {
        imap_out_str(&s->out, cmd == NULL ? "Command" : cmd->name);
        imap_out_str(&s->out, reply->status == IMAP_STATUS_OK ? " completed" : " failed");
    }
    imap_out_str(&s->out, "\r\n");
}

void imap_bye(struct imap_session *s, const char *text, const char *reason)
{
    if (s->ended) {
        return;
    }
    imap_out_str(&s->out, "* BYE ");
    imap_out_str(&s->out, text);
    imap_out_str(&s->out, "\r\n");
    s->ended = true;
    s->end_reason = reason;
}

enum err imap_wait_begin(struct imap_session *s, const struct imap_command *cmd)
{
    ASSERT(s->pending == NULL);
    struct imap_pending *p = mem_zalloc(sizeof(*p) + cmd->tag.n + 1);
    TRY_ALLOC(p);
    p->tag = (char *)(p + 1);
    memcpy(p->tag, cmd->tag.p, cmd->tag.n);
    s->pending = p;
    return OK;
}

void imap_wait_line(struct imap_session *s, const char *text,
                    enum err (*take_line)(struct imap_session *s, struct slice line))
{
    ASSERT(s->pending != NULL);
    s->take_line = take_line;
    imap_out_str(&s->out, "+ ");
    imap_out_str(&s->out, text);
    imap_out_str(&s->out, "\r\n");
}

void imap_wait_end(struct imap_session *s, const struct imap_reply *reply)
{
    struct imap_pending *p = s->pending;
    ASSERT(p != NULL);
    imap_write_reply(s, slice_str(p->tag), NULL, reply);
    sasl_fini(&p->sasl);
    mem_free(p);
    s->pending = NULL;
    s->take_line = NULL;
}
