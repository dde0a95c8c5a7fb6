#include "proto/message/walk.h"

#include "proto/base/mem.h"
#include "proto/message/delimiter.h"

#define PARAM_BYTES_MAX 4096

struct multipart {
    uint32_t depth;
    enum msg_family family;
    size_t boundary_bytes;
    uint8_t boundary[MSG_BOUNDARY_BYTES_MAX];
};

struct msg_walk {
    const struct msg_walk_handler *handler;
    void *user;
    bool in_header;
    enum msg_family parent; /* of the present part */
    struct buf header;
    struct msg_entity entity;
    struct buf open; /* of struct multipart: those whose last delimiter has not come, the innermost last */

    /* A line waits here until it is known to be no delimiter. */
    bool in_plain_line; /* the present line is none, and its beginning has been passed on */
    size_t line_bytes;
    uint8_t line[MSG_DELIMITER_BYTES_MAX + 1];

    uint8_t params[2][PARAM_BYTES_MAX]; /* scratch, big for a stack */
};

static void walk_part_begin(struct msg_walk *w, uint32_t depth, enum msg_family parent)
{
    buf_reset(&w->header);
    w->in_header = true;
    w->entity.depth = depth;
    w->entity.is_message = false;
    w->parent = parent;
}

static void message_begin(struct msg_walk *w, uint32_t depth)
{
    walk_part_begin(w, depth, MSG_FAMILY_NONE);
    w->entity.is_message = true;
}

enum err msg_walk_new(const struct msg_walk_handler *handler, void *user, struct msg_walk **out)
{
    struct msg_walk *w = mem_zalloc(sizeof(*w));
    TRY_ALLOC(w);
    w->handler = handler;
    w->user = user;
    buf_init(&w->header, msg_limits_default.header_bytes_max);
    buf_init(&w->open, msg_limits_default.depth_max * sizeof(struct multipart));
    message_begin(w, 1);
    *out = w;
    return OK;
}

void msg_walk_free(struct msg_walk *w)
{
    if (w != NULL) {
        buf_fini(&w->header);
        buf_fini(&w->open);
        mem_free(w);
    }
}

size_t msg_walk_memory(const struct msg_walk *w)
{
    return sizeof(*w) + w->header.cap + w->open.cap;
}

/* --- headers --- */

static enum err walk_header_end(struct msg_walk *w)
{
    struct msg_text scratch[] = {{.b = w->params[0], .cap = PARAM_BYTES_MAX},
                                 {.b = w->params[1], .cap = PARAM_BYTES_MAX}};
    struct msg_entity *e = &w->entity;
    w->in_header = false;
    e->header = buf_slice(&w->header);
    msg_fields_read(&e->fields, e->header);
    msg_content_read(&e->content, &e->fields, w->parent, scratch);
    return w->handler->header(w->user, e);
}

static enum err body_begin(struct msg_walk *w)
{
    const struct msg_content *c = &w->entity.content;
    if (c->kind == MSG_PART_LEAF) {
        return OK;
    }
    if (w->entity.depth > msg_limits_default.depth_max) {
        return ERR_LIMIT;
    }
    if (c->kind == MSG_PART_MESSAGE) {
        message_begin(w, w->entity.depth + 1);
        return OK;
    }
    struct multipart m = {.depth = w->entity.depth, .family = c->family, .boundary_bytes = c->boundary_bytes};
    memcpy(m.boundary, c->boundary, c->boundary_bytes);
    return buf_append(&w->open, &m, sizeof(m));
}

/* --- lines --- */

/* Bytes that are no delimiter. */
static enum err content_write(struct msg_walk *w, struct slice bytes)
{
    if (bytes.n == 0) {
        return OK;
    }
    if (w->in_header && bytes.n > w->header.limit_bytes - w->header.len) {
        w->in_header = false;
        TRY(w->handler->long_header(w->user, buf_slice(&w->header)));
    }
    if (w->in_header) {
        return buf_append_slice(&w->header, bytes);
    }
    return w->handler->text(w->user, bytes);
}

static const struct multipart *open_multiparts(const struct msg_walk *w)
{
    return (const struct multipart *)(const void *)w->open.base;
}

/* The innermost open multipart of which this line is a delimiter, or NULL. */
static const struct multipart *multipart_of(const struct msg_walk *w, struct slice line, bool *out_closing)
{
    line = slice_sub(line, 0, slice_find(line, '\n'));
    if (!msg_delimiter_possible(line)) {
        return NULL;
    }
    for (size_t i = w->open.len / sizeof(struct multipart); i-- > 0;) {
        const struct multipart *m = &open_multiparts(w)[i];
        if (msg_delimiter_matches(line, slice_make(m->boundary, m->boundary_bytes), out_closing)) {
            return m;
        }
    }
    return NULL;
}

/* A delimiter ends all that is open within its multipart. */
static enum err delimiter_take(struct msg_walk *w, const struct multipart *m, bool closing, struct slice line)
{
    size_t n_open = (size_t)(m - open_multiparts(w));
    if (w->in_header) {
        TRY(walk_header_end(w));
    }
    TRY(w->handler->delimiter(w->user, line));
    if (!closing) {
        n_open++;
        walk_part_begin(w, m->depth + 1, m->family);
    }
    buf_truncate(&w->open, n_open * sizeof(*m));
    return OK;
}

/* The line that has waited is complete. */
static enum err line_end(struct msg_walk *w)
{
    struct slice line = slice_make(w->line, w->line_bytes);
    bool closing = false;
    const struct multipart *m = multipart_of(w, line, &closing);
    w->line_bytes = 0;
    if (m != NULL) {
        return delimiter_take(w, m, closing, line);
    }
    TRY(content_write(w, line));
    if (w->in_header && (slice_eq_str(line, "\r\n") || slice_eq_str(line, "\n"))) {
        TRY(walk_header_end(w));
        return body_begin(w);
    }
    return OK;
}

static enum err plain_write(struct msg_walk *w, struct slice bytes)
{
    w->in_plain_line = bytes.p[bytes.n - 1] != '\n';
    return content_write(w, bytes);
}

/* piece: the rest of a line with its LF, or as much of it as has come. */
static enum err line_feed(struct msg_walk *w, struct slice piece)
{
    if (w->in_plain_line || piece.n > sizeof(w->line) - w->line_bytes) {
        TRY(content_write(w, slice_make(w->line, w->line_bytes)));
        w->line_bytes = 0;
        return plain_write(w, piece);
    }
    memcpy(w->line + w->line_bytes, piece.p, piece.n);
    w->line_bytes += piece.n;
    if (piece.p[piece.n - 1] == '\n') {
        return line_end(w);
    }
    return OK;
}

/* The text at the front in which no line begins with "-". It passes in one piece. */
static size_t walk_plain_bytes(const struct msg_walk *w, struct slice in)
{
    if (w->in_header || w->line_bytes > 0) {
        return 0;
    }
    size_t at = w->open.len == 0 ? in.n : slice_find(in, '-');
    while (at < in.n && (at == 0 ? w->in_plain_line : in.p[at - 1] != '\n')) {
        at += slice_find(slice_sub(in, at, in.n), '\n');
        at += slice_find(slice_sub(in, at, in.n), '-');
    }
    return at;
}

enum err msg_walk_feed(struct msg_walk *w, struct slice in)
{
    while (in.n > 0) {
        struct slice piece = slice_sub(in, 0, walk_plain_bytes(w, in));
        if (piece.n > 0) {
            TRY(plain_write(w, piece));
        } else {
            piece = slice_sub(in, 0, slice_find(in, '\n') + 1);
            TRY(line_feed(w, piece));
        }
        in = slice_sub(in, piece.n, in.n);
    }
    return OK;
}

enum err msg_walk_finish(struct msg_walk *w)
{
    TRY(line_end(w)); /* the last line may lack its end and still be a delimiter */
    if (w->in_header) {
        return walk_header_end(w);
    }
    return OK;
}
