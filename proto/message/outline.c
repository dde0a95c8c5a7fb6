#include "proto/message/outline.h"

#include "proto/base/minmax.h"
#include "proto/message/tree.h"

static struct msg_part outline_place(const struct msg_tree *t, uint32_t index)
{
    const struct msg_node *node = &t->nodes[index];
    struct msg_part part = {
        .index = index,
        .parent = node->parent,
        .header_off = node->header_off,
        .header_bytes = node->body_off - node->header_off,
        .body_off = node->body_off,
        .body_bytes = node->body_bytes,
        .body_lines = node->body_lines,
        .kind = (enum msg_part_kind)node->kind,
        .encoding = (enum msg_encoding)node->encoding,
        .is_text = node->is_text,
        .is_html = node->is_html,
    };
    const uint8_t *charset = buf_slice(&t->charsets).p + node->charset_off;
    memcpy(part.charset, charset + 1, charset[0]);
    return part;
}

static void outline_margins(const struct msg_node *node, struct msg_outline_part *out)
{
    uint32_t end = node->body_off + node->body_bytes;
    out->preamble_bytes = node->body_bytes;
    if (node->preamble_end != 0) {
        out->preamble_bytes = (uint32_t)u64_minus(node->preamble_end, node->body_off);
    }
    if (node->epilogue_off != 0) {
        out->epilogue_bytes = (uint32_t)u64_minus(end, node->epilogue_off);
    }
}

static void outline_type(struct slice name, struct msg_outline_part *out)
{
    size_t slash = slice_find(name, '/');
    out->type = slice_sub(name, 0, slash);
    out->subtype = slice_sub(name, slash + 1, name.n);
}

enum err msg_tree_outline(const struct msg_tree *t, struct arena *arena, struct msg_outline *out)
{
    struct msg_outline_part *parts = arena_calloc(arena, t->n, sizeof(*parts));
    const uint8_t *names = arena_dup(arena, buf_slice(&t->text).p, t->text.len);
    if (parts == NULL || names == NULL) {
        return ERR_NOMEM;
    }
    for (uint32_t i = t->n; i-- > 0;) {
        const struct msg_node *node = &t->nodes[i];
        parts[i].part = outline_place(t, i);
        parts[i].fields_bytes = parts[i].part.header_bytes - node->blank_bytes;
        parts[i].view = (enum msg_view_kind)node->view;
        parts[i].end = u32_max(parts[i].end, i + 1);
        parts[node->parent].end = u32_max(parts[node->parent].end, parts[i].end);
        outline_type(slice_make(names + node->head.off, node->head.n), &parts[i]);
        if (node->kind == MSG_PART_MULTIPART) {
            outline_margins(node, &parts[i]);
        }
    }
    *out = (struct msg_outline){.parts = parts, .n_parts = t->n};
    return OK;
}
