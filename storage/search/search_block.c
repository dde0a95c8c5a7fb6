/* Header blocks of any length, in memory of bounded size. */
#include "storage/search/search_internal.h"

/* A field that is longer than a block is cut. The next block repeats this much of it, so that text across the cut is
 * found. */
#define OVERLAP_BYTES ((size_t)8 * 1024)
#define NAME_BYTES_MAX ((size_t)1000)

/* Where the last field begins, which may not end in this block. 0: the block is one field. */
static size_t last_field(struct slice block)
{
    size_t at = block.n;
    while (at > 0) {
        const uint8_t *lf = memrchr(block.p, '\n', at);
        size_t line = lf == NULL ? 0 : (size_t)(lf - block.p) + 1;
        if (line < block.n && block.p[line] != ' ' && block.p[line] != '\t') {
            return line;
        }
        at = lf == NULL ? 0 : line - 1;
    }
    return 0;
}

/* Where an address or a line ends at or before n, or n. */
static size_t address_end(struct slice s, size_t n)
{
    for (size_t i = n; i > n / 2; i--) {
        if (s.p[i - 1] == ',' || s.p[i - 1] == '\n') {
            return i;
        }
    }
    return n;
}

/* One field fills the block: the next block begins with its name again, and the overlap. */
static void continue_field(struct buf *b, size_t taken)
{
    struct slice all = buf_slice(b);
    size_t name = slice_find(slice_sub(all, 0, NAME_BYTES_MAX), ':') + 1;
    size_t from = address_end(all, taken - OVERLAP_BYTES);
    if (name > NAME_BYTES_MAX) {
        buf_consume(b, taken);
        return;
    }
    memmove(b->base + b->off + from - name, all.p, name);
    buf_consume(b, from - name);
}

static enum err each_block(struct search *s, const struct search_message *m, uint32_t off, uint32_t end,
                           search_block_fn fn, void *ctx)
{
    struct buf *b = &s->header;
    bool done = false;
    if (s->at.block_off == 0) {
        buf_reset(b);
    } else {
        off = s->at.block_off;
        s->at.block_off = 0;
    }
    while (off < end && !done) {
        size_t room = SEARCH_HEADER_BYTES_MAX - b->len;
        uint32_t n = end - off < room ? end - off : (uint32_t)room;
        TRY(search_read(s, m, off, n, b));
        off += n;
        size_t whole = off == end ? b->len : last_field(buf_slice(b));
        size_t take = whole > 0 ? whole : address_end(buf_slice(b), b->len);
        TRY(fn(ctx, slice_sub(buf_slice(b), 0, take), &done));
        TRY(search_spend(s, SEARCH_COST_CLOCK));
        if (whole > 0) {
            buf_consume(b, whole);
        } else {
            continue_field(b, take);
        }
        if (s->overdue && off < end && !done) {
            s->at.block_off = off;
            return search_pause_point(s);
        }
    }
    return OK;
}

enum err search_blocks(struct search *s, struct search_message *m, uint32_t off, uint32_t end, search_block_fn fn,
                       void *ctx)
{
    bool own = off == 0 && end == m->record->header_bytes;
    if (own && end <= SEARCH_HEADER_BYTES_MAX) {
        bool done;
        if (!m->header_loaded) {
            buf_reset(&s->header);
            TRY(search_read(s, m, 0, end, &s->header));
            m->header_loaded = true;
        }
        return fn(ctx, buf_slice(&s->header), &done);
    }
    m->header_loaded = false;
    return each_block(s, m, off, end, fn, ctx);
}
