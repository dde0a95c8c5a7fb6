/* HEADER.FIELDS of a header block that comes in pieces. */
#include "proto/message/field_names.h"
#include "proto/message/lex.h"
#include "proto/message/message.h"

void msg_pick_init(struct msg_pick *p, const struct slice *names, size_t n, bool not_listed)
{
    *p = (struct msg_pick){.names = names, .n_names = n, .not_listed = not_listed, .take = not_listed};
}

/* Collects the beginning of a line up to what decides about it: a colon, the line's end, or its length. True when it
 * has come. */
static bool read_head(struct msg_pick *p, const uint8_t **io_at, const uint8_t *end)
{
    while (*io_at < end && p->head_n < sizeof(p->head)) {
        uint8_t c = *(*io_at)++;
        p->head[p->head_n++] = c;
        if (c == ':' || c == '\n') {
            return true;
        }
    }
    return p->head_n == sizeof(p->head);
}

static void decide(struct msg_pick *p, struct slice head)
{
    struct slice name = slice_sub(head, 0, slice_find(head, ':'));
    while (name.n > 0 && (name.p[name.n - 1] == ' ' || name.p[name.n - 1] == '\t')) {
        name.n--;
    }
    bool field = name.n > 0 && name.n < head.n;
    for (size_t i = 0; i < name.n; i++) {
        field = field && name.p[i] > ' ' && name.p[i] != 127;
    }
    p->take = (field && msg_field_names_contain(p->names, p->n_names, name)) != p->not_listed;
}

static enum err line_begin(struct msg_pick *p, const uint8_t **io_at, const uint8_t *end, msg_pick_fn put, void *ctx)
{
    bool folded = p->head_n == 0 && p->any && (**io_at == ' ' || **io_at == '\t');
    if (folded) {
        p->in_line = true;
        return OK;
    }
    if (!read_head(p, io_at, end)) {
        return OK;
    }
    struct slice head = slice_make(p->head, p->head_n);
    p->head_n = 0;
    if (slice_eq_str(head, "\n") || slice_eq_str(head, "\r\n")) {
        p->ended = true;
        return OK;
    }
    decide(p, head);
    p->any = true;
    p->in_line = head.p[head.n - 1] != '\n';
    p->open = p->in_line && p->take;
    if (p->take) {
        return put(ctx, head);
    }
    return OK;
}

enum err msg_pick_feed(struct msg_pick *p, struct slice bytes, msg_pick_fn put, void *ctx)
{
    const uint8_t *at = bytes.p;
    const uint8_t *end = at + bytes.n;
    while (at < end && !p->ended) {
        if (!p->in_line) {
            TRY(line_begin(p, &at, end, put, ctx));
            continue;
        }
        const uint8_t *lf = memchr(at, '\n', (size_t)(end - at));
        const uint8_t *to = lf == NULL ? end : lf + 1;
        p->in_line = lf == NULL;
        p->open = p->in_line && p->take;
        if (p->take) {
            TRY(put(ctx, slice_make(at, (size_t)(to - at))));
        }
        at = to;
    }
    return OK;
}

enum err msg_pick_finish(struct msg_pick *p, msg_pick_fn put, void *ctx)
{
    struct slice head = slice_make(p->head, p->head_n);
    if (head.n > 0) {
        decide(p, head);
        p->open = p->take;
        if (p->take) {
            TRY(put(ctx, head));
        }
    }
    /* The last line of a header-only message may lack its end, and the empty one must not join it. */
    return put(ctx, slice_str(p->open ? "\r\n\r\n" : "\r\n"));
}
