#include "proto/message/tree.h"

#include "proto/base/assert.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/message/record.h"
#include "proto/message/view.h"

/* Parentheses, spaces and two numbers, in BODY and in BODYSTRUCTURE. */
#define PUNCTUATION_BYTES 52
#define EMPTY_HEAD "\"text\" \"plain\" (\"charset\" \"us-ascii\") NIL NIL \"7bit\""
#define NO_EXT " NIL NIL NIL NIL"
#define BYTES_HEAD "\"application\" \"octet-stream\" NIL NIL NIL "
/* Bounds the names of all charsets, since each part searches them. */
#define CHARSETS_BYTES_MAX 4096
/* RFC 6838, 4.2 */
#define TYPE_BYTES_MAX 127

void msg_tree_init(struct msg_tree *t, const struct msg_limits *limits, uint8_t *texts)
{
    memset(t, 0, sizeof(*t));
    t->parts_max = limits->parts_max;
    t->limits = limits;
    buf_init(&t->text, SIZE_MAX / 4);
    buf_init(&t->charsets, CHARSETS_BYTES_MAX);
    struct msg_text *const all[MSG_TREE_TEXTS] = {&t->address.phrase,  &t->address.comment, &t->address.route,
                                                  &t->address.mailbox, &t->address.host,    &t->scratch[0],
                                                  &t->scratch[1]};
    for (size_t i = 0; i < MSG_TREE_TEXTS; i++) {
        all[i]->b = texts + i * limits->string_bytes_max;
        all[i]->cap = limits->string_bytes_max;
    }
}

void msg_tree_fini(struct msg_tree *t)
{
    mem_free(t->nodes);
    buf_fini(&t->text);
    buf_fini(&t->charsets);
}

static enum err tree_grow(struct msg_tree *t)
{
    if (t->n < t->cap) {
        return OK;
    }
    uint32_t cap = u32_max(8, 2 * t->cap);
    struct msg_node *nodes = mem_realloc(t->nodes, cap * sizeof(*nodes));
    TRY_ALLOC(nodes);
    t->nodes = nodes;
    t->cap = cap;
    return OK;
}

enum err msg_tree_add(struct msg_tree *t, uint32_t parent, uint32_t header_off, uint32_t *out_index)
{
    TRY(tree_grow(t));
    struct msg_node *node = &t->nodes[t->n];
    memset(node, 0, sizeof(*node));
    node->parent = parent;
    node->header_off = header_off;
    node->body_off = header_off;
    if (t->n > 0) {
        t->nodes[parent].has_child = true;
    }
    *out_index = t->n++;
    return OK;
}

/* What the part will take in the record: its text is in both BODY and BODYSTRUCTURE. */
static size_t cost_of(const struct msg_node *node)
{
    return PUNCTUATION_BYTES + 2 * node->head.n + node->ext.n;
}

static void tree_spend(struct msg_tree *t, size_t bytes)
{
    t->left_bytes -= size_min(bytes, t->left_bytes);
}

/* Each name is kept once: a real message has two, a hostile one may have thousands. The first name always fits, and
 * replaces names that do not. */
static enum err charset_keep(struct msg_tree *t, const char *name, uint16_t *out_off)
{
    uint8_t n = (uint8_t)strlen(name);
    struct slice all = buf_slice(&t->charsets);
    for (size_t at = 0; at < all.n; at += 1u + all.p[at]) {
        if (all.p[at] == n && memcmp(all.p + at + 1, name, n) == 0) {
            *out_off = (uint16_t)at;
            return OK;
        }
    }
    uint8_t row[1 + MSG_CHARSET_BYTES];
    row[0] = n;
    memcpy(row + 1, name, n);
    enum err e = ERR_LIMIT;
    if (t->n <= 1 || t->left_bytes >= MSG_PART_BYTES_MIN) {
        e = buf_append(&t->charsets, row, 1u + n);
    }
    if (e == ERR_LIMIT) {
        *out_off = 0;
        t->parts_cut = true;
        return OK;
    }
    if (e != OK) {
        return e;
    }
    *out_off = (uint16_t)all.n;
    tree_spend(t, 1u + n);
    return OK;
}

static struct msg_span span_since(const struct msg_tree *t, size_t from)
{
    struct msg_span s = {(uint32_t)from, (uint32_t)(t->text.len - from)};
    return s;
}

static struct msg_out text_out(struct msg_tree *t)
{
    struct msg_out o = msg_out_make(&t->text);
    o.whole = t->limits->whole;
    o.pause = t->limits->pause;
    return o;
}

enum err msg_tree_envelope(struct msg_tree *t, const struct msg_fields *f, size_t bytes_max, struct msg_span *out,
                           bool *out_cut)
{
    size_t from = t->text.len;
    struct msg_out o = text_out(t);
    msg_envelope_write(&o, f, &t->address, bytes_max);
    if (o.err == OK) {
        *out = span_since(t, from);
        *out_cut = o.cut;
    }
    return o.err;
}

enum err msg_tree_nested_envelope(struct msg_tree *t, uint32_t index, const struct msg_fields *f)
{
    if (t->nodes[index].told != MSG_TOLD) {
        return OK;
    }
    size_t bytes_max = t->left_bytes / 8;
    bytes_max = size_max(bytes_max, MSG_ENVELOPE_BYTES_MIN);
    struct msg_span *span = &t->nodes[index].envelope;
    bool cut = false;
    TRY(msg_tree_envelope(t, f, bytes_max, span, &cut));
    t->cut = t->cut || cut;
    tree_spend(t, 2 * (size_t)span->n);
    return OK;
}

static enum err write_fragments(struct msg_tree *t, struct msg_node *node, const struct msg_content *c,
                                const struct msg_fields *f, bool *out_cut)
{
    struct msg_out o = text_out(t);
    size_t from = t->text.len;
    msg_content_write_head(&o, c, f, t->scratch);
    node->head = span_since(t, from);
    from = t->text.len;
    msg_content_write_ext(&o, c, f, t->scratch);
    node->ext = span_since(t, from);
    node->told = MSG_TOLD;
    *out_cut = o.cut;
    return o.err;
}

static const char *encoding_name(enum msg_encoding e)
{
    static const char *const names[] = {
        [MSG_ENC_7BIT] = "\"7bit\"",           [MSG_ENC_8BIT] = "\"8bit\"",     [MSG_ENC_BINARY] = "\"binary\"",
        [MSG_ENC_QP] = "\"quoted-printable\"", [MSG_ENC_BASE64] = "\"base64\"", [MSG_ENC_OTHER] = "\"7bit\""};
    return names[e];
}

static enum err write_as_bytes(struct msg_tree *t, struct msg_node *node, enum msg_encoding encoding)
{
    struct msg_out o = msg_out_make(&t->text);
    size_t from = t->text.len;
    msg_out_str(&o, BYTES_HEAD);
    msg_out_str(&o, encoding_name(encoding));
    node->head = span_since(t, from);
    from = t->text.len;
    msg_out_str(&o, NO_EXT);
    node->ext = span_since(t, from);
    node->told = MSG_TOLD_AS_BYTES;
    t->cut = true;
    return o.err;
}

/* A container needs room for itself, for a child and, if it is a message, for its envelope (in both BODY and
 * BODYSTRUCTURE). */
static bool fits(const struct msg_tree *t, const struct msg_node *node, const struct msg_content *c)
{
    size_t need = cost_of(node) + 1 + MSG_CHARSET_BYTES;
    if (c->kind != MSG_PART_LEAF) {
        need += MSG_PART_BYTES_MIN;
    }
    if (c->kind == MSG_PART_MESSAGE) {
        need += 2u * MSG_ENVELOPE_BYTES_MIN;
    }
    return need <= t->left_bytes;
}

/* A part's children appear in the text only if the part itself does. */
static bool may_tell(const struct msg_tree *t, uint32_t index)
{
    return (index == 0 || t->nodes[t->nodes[index].parent].told == MSG_TOLD) && t->left_bytes >= MSG_PART_BYTES_MIN;
}

static enum err outline_name(struct msg_tree *t, struct msg_node *node, struct slice type, struct slice subtype)
{
    struct msg_out o = msg_out_make(&t->text);
    size_t from = t->text.len;
    msg_out_slice(&o, slice_sub(type, 0, TYPE_BYTES_MAX));
    msg_out_u8(&o, '/');
    msg_out_slice(&o, slice_sub(subtype, 0, TYPE_BYTES_MAX));
    node->head = span_since(t, from);
    return o.err;
}

static enum err tree_tell(struct msg_tree *t, uint32_t index, const struct msg_fields *f, const struct msg_content *c)
{
    struct msg_node *node = &t->nodes[index];
    size_t from = t->text.len;
    bool cut = false;
    if (t->outline && slice_istarts_with(c->params, "/")) {
        return OK;
    }
    if (t->outline) {
        return outline_name(t, node, c->type, c->subtype);
    }
    if (!may_tell(t, index)) {
        t->cut = true;
        return OK;
    }
    TRY(write_fragments(t, node, c, f, &cut));
    t->cut = t->cut || cut;
    if (t->limits->rev1 && c->kind == MSG_PART_MESSAGE && slice_ieq_str(c->subtype, "global")) {
        node->told = MSG_TOLD_ALONE;
    }
    if (!fits(t, node, c)) {
        buf_truncate(&t->text, from);
        TRY(write_as_bytes(t, node, c->encoding));
    }
    tree_spend(t, cost_of(node));
    return OK;
}

enum err msg_tree_describe_rest(struct msg_tree *t, uint32_t index)
{
    struct msg_node *node = &t->nodes[index];
    t->cut = true;
    t->parts_cut = true;
    node->encoding = MSG_ENC_BINARY; /* any other encoding belongs to the parts inside */
    TRY(charset_keep(t, "us-ascii", &node->charset_off));
    if (t->outline) {
        return outline_name(t, node, slice_str("application"), slice_str("octet-stream"));
    }
    if (!may_tell(t, index)) {
        return OK;
    }
    TRY(write_as_bytes(t, node, MSG_ENC_BINARY));
    tree_spend(t, cost_of(node));
    return OK;
}

enum err msg_tree_describe(struct msg_tree *t, uint32_t index, const struct msg_fields *f, bool may_nest,
                           struct msg_content *out_content)
{
    struct msg_node *node = &t->nodes[index];
    enum msg_family parent = index == 0 ? MSG_FAMILY_NONE : (enum msg_family)t->nodes[node->parent].family;
    msg_content_read(out_content, f, parent, t->scratch);
    if (out_content->kind != MSG_PART_LEAF && !may_nest) {
        msg_content_degrade(out_content);
        t->cut = true;
        t->parts_cut = true;
    }
    TRY(tree_tell(t, index, f, out_content));
    TRY(charset_keep(t, out_content->charset, &node->charset_off));
    node->kind = (uint8_t)out_content->kind;
    node->encoding = (uint8_t)out_content->encoding;
    node->family = (uint8_t)out_content->family;
    node->is_text = out_content->is_text;
    node->is_html = out_content->is_html;
    if (t->outline && out_content->kind == MSG_PART_LEAF) {
        node->view = (uint8_t)msg_view_kind_of(out_content->is_text, f->value[MSG_FIELD_CONTENT_TYPE]);
    }
    t->has_attachment |= out_content->is_attachment;
    return OK;
}

static enum err add_empty_child(struct msg_tree *t, uint32_t parent, uint32_t at)
{
    uint32_t index;
    TRY(msg_tree_add(t, parent, at, &index));
    struct msg_node *node = &t->nodes[index];
    node->is_text = true;
    node->view = MSG_VIEW_PLAIN;
    TRY(charset_keep(t, "us-ascii", &node->charset_off));
    if (t->outline) {
        return outline_name(t, node, slice_str("text"), slice_str("plain"));
    }
    if (!may_tell(t, index)) {
        t->cut = true;
        return OK;
    }
    node->told = MSG_TOLD;
    struct msg_out o = msg_out_make(&t->text);
    size_t from = t->text.len;
    msg_out_str(&o, EMPTY_HEAD);
    node->head = span_since(t, from);
    from = t->text.len;
    msg_out_str(&o, NO_EXT);
    node->ext = span_since(t, from);
    tree_spend(t, cost_of(node));
    return o.err;
}

enum err msg_tree_close(struct msg_tree *t, uint32_t index, uint32_t end, uint32_t lines)
{
    struct msg_node *node = &t->nodes[index];
    if (end > node->body_off) {
        node->body_bytes = end - node->body_off;
        node->body_lines = lines - node->lines_before;
    }
    if (node->kind == MSG_PART_MULTIPART && !node->has_child) {
        return add_empty_child(t, index, node->body_off + node->body_bytes);
    }
    return OK;
}

static struct slice tree_span_of(const struct msg_tree *t, struct msg_span s)
{
    return slice_make(buf_slice(&t->text).p + s.off, s.n);
}

static enum msg_part_kind kind_told(const struct msg_node *node)
{
    if (node->told == MSG_TOLD) {
        return (enum msg_part_kind)node->kind;
    }
    return MSG_PART_LEAF;
}

/* body = "(" (body-type-1part / body-type-mpart) ")" up to where the children come. */
static void write_open(const struct msg_tree *t, const struct msg_node *node, struct msg_out *o)
{
    msg_out_u8(o, '(');
    enum msg_part_kind kind = kind_told(node);
    if (kind == MSG_PART_MULTIPART) {
        return;
    }
    msg_out_slice(o, tree_span_of(t, node->head));
    msg_out_u8(o, ' ');
    msg_out_dec(o, node->body_bytes);
    if (kind == MSG_PART_MESSAGE) {
        msg_out_u8(o, ' ');
        msg_out_slice(o, tree_span_of(t, node->envelope));
        msg_out_u8(o, ' ');
    } else if (node->is_text && node->told == MSG_TOLD) {
        msg_out_u8(o, ' ');
        msg_out_dec(o, node->body_lines);
    }
}

static void write_close(const struct msg_tree *t, const struct msg_node *node, bool extended, struct msg_out *o)
{
    enum msg_part_kind kind = kind_told(node);
    if (kind == MSG_PART_MULTIPART) {
        msg_out_u8(o, ' ');
        msg_out_slice(o, tree_span_of(t, node->head));
    } else if (kind == MSG_PART_MESSAGE) {
        msg_out_u8(o, ' ');
        msg_out_dec(o, node->body_lines);
    }
    if (extended) {
        msg_out_slice(o, tree_span_of(t, node->ext));
    }
    msg_out_u8(o, ')');
}

void msg_tree_write(const struct msg_tree *t, bool extended, struct msg_out *o)
{
    uint32_t open = 0; /* the innermost part whose ")" is not written */
    for (uint32_t i = 0; i < t->n; i++) {
        if (t->nodes[i].told == MSG_UNTOLD) {
            continue;
        }
        for (; i > 0 && open != t->nodes[i].parent; open = t->nodes[open].parent) {
            write_close(t, &t->nodes[open], extended, o);
        }
        write_open(t, &t->nodes[i], o);
        open = i;
    }
    for (; open != 0; open = t->nodes[open].parent) {
        write_close(t, &t->nodes[open], extended, o);
    }
    write_close(t, &t->nodes[0], extended, o);
}
