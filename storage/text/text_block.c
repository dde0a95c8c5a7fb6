#include "storage/text/text_block.h"

enum err text_block_put(const uint32_t *places, size_t n, uint32_t *io_single, struct buf *out)
{
    uint8_t varint[VARINT_BYTES_MAX] = {0};
    size_t start = out->len;
    if (n == 1 && places[0] >= *io_single) {
        uint64_t step = places[0] - *io_single;
        *io_single = places[0];
        return buf_append(out, varint, varint_put(varint, step << 1 | 1));
    }
    TRY(text_list_put(places, n, out));
    size_t bytes = out->len - start;
    size_t before = varint_put(varint, (uint64_t)bytes << 1);
    TRY(buf_append(out, varint, before));
    uint8_t *list = out->base + out->off + start;
    memmove(list + before, list, bytes);
    memcpy(list, varint, before);
    return OK;
}

struct text_block text_block_make(struct slice words, struct slice postings)
{
    return (struct text_block){.words = words, .postings = reader_make(postings)};
}

enum err text_block_next(struct text_block *b)
{
    if (b->words.n <= 1) {
        return ERR_NOTFOUND;
    }
    const uint8_t *word = b->words.p + 1;
    const uint8_t *end = memchr(word, 0, b->words.n - 1);
    uint64_t v = reader_varint(&b->postings);
    b->one = (v & 1) != 0;
    b->single += b->one ? v >> 1 : 0;
    b->places = text_list_make(b->one ? slice_make(NULL, 0) : reader_bytes(&b->postings, v >> 1));
    if (end == NULL || b->postings.failed) {
        return ERR_HERE(ERR_CORRUPT);
    }
    b->word = slice_make(word, (size_t)(end - word));
    b->words = slice_make(end, b->words.n - 1 - b->word.n);
    return OK;
}
