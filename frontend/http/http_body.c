#include "frontend/http/http_body.h"

#include "frontend/http/http_field.h"
#include "proto/base/hex.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"

#define LINE_BYTES_MAX 4096

void http_body_by_length(struct http_body *b, uint64_t length)
{
    b->left_bytes = length;
    b->stage = HTTP_BODY_COMPLETE;
    if (length > 0) {
        b->stage = HTTP_BODY_BY_LENGTH;
    }
}

void http_body_in_chunks(struct http_body *b, size_t line_bytes_max)
{
    b->line_bytes_left = line_bytes_max;
    b->stage = HTTP_CHUNK_SIZE;
}

/* 1*HEXDIG [ chunk-ext ] */
static enum err on_chunk_size(struct http_body *b, struct slice line)
{
    struct slice digits = piece_cut(&line, ';');
    if (!b->strict) {
        digits = slice_trim(digits);
    }
    if (digits.n == 0 || digits.n > 16) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    b->left_bytes = 0;
    for (size_t i = 0; i < digits.n; i++) {
        int digit = hex_value(digits.p[i]);
        if (digit < 0) {
            return ERR_HERE(ERR_PROTOCOL);
        }
        b->left_bytes = b->left_bytes * 16 + (unsigned)digit;
    }
    if (b->left_bytes > 0) {
        b->stage = HTTP_CHUNK_DATA;
    } else if (b->strict) {
        b->stage = HTTP_TRAILERS;
    } else {
        b->stage = HTTP_BODY_COMPLETE;
    }
    return OK;
}

static enum err on_chunk_end(struct http_body *b, struct slice line)
{
    if (line.n > 0) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    b->stage = HTTP_CHUNK_SIZE;
    return OK;
}

static enum err on_trailer(struct http_body *b, struct slice line)
{
    if (line.n == 0) {
        b->stage = HTTP_BODY_COMPLETE;
    } else if (!http_field_line_valid(line)) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    return OK;
}

static enum err body_take_line(struct http_body *b, struct slice *input,
                               enum err (*handle)(struct http_body *b, struct slice line))
{
    const size_t n = slice_find(*input, '\n');
    if (n >= size_min(b->line_bytes_left, LINE_BYTES_MAX)) {
        return ERR_LIMIT;
    }
    if (n == input->n) {
        return OK;
    }
    b->line_bytes_left -= n + 1;
    const struct slice line = piece_cut(input, '\n');
    if (!b->strict) {
        return handle(b, slice_trim(line));
    }
    if (n == 0 || line.p[n - 1] != '\r' || !http_field_value_valid(slice_sub(line, 0, n - 1))) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    return handle(b, slice_sub(line, 0, n - 1));
}

static enum err body_take_data(struct http_body *b, struct slice *input, struct buf *content,
                               enum http_body_stage after)
{
    const size_t n = (size_t)u64_min(input->n, b->left_bytes);
    TRY(buf_append(content, input->p, n));
    *input = slice_sub(*input, n, input->n);
    b->left_bytes -= n;
    if (b->left_bytes == 0) {
        b->stage = after;
    }
    return OK;
}

static enum err body_take_next(struct http_body *b, struct slice *input, struct buf *content)
{
    switch (b->stage) {
    case HTTP_BODY_BY_LENGTH:
        return body_take_data(b, input, content, HTTP_BODY_COMPLETE);
    case HTTP_CHUNK_SIZE:
        return body_take_line(b, input, on_chunk_size);
    case HTTP_CHUNK_DATA:
        return body_take_data(b, input, content, HTTP_CHUNK_END);
    case HTTP_CHUNK_END:
        return body_take_line(b, input, on_chunk_end);
    case HTTP_TRAILERS:
        return body_take_line(b, input, on_trailer);
    case HTTP_BODY_COMPLETE:
        break;
    }
    return OK;
}

enum err http_body_feed(struct http_body *b, struct slice *input, struct buf *content)
{
    size_t before = SIZE_MAX;
    while (input->n > 0 && input->n < before) {
        before = input->n;
        TRY(body_take_next(b, input, content));
    }
    return OK;
}
