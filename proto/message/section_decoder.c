#include "proto/message/section_decoder.h"

#include "proto/base/mem.h"

#define ENCODING_FIELD "Content-Transfer-Encoding"

static const struct slice encoding_field = {(const uint8_t *)ENCODING_FIELD, sizeof(ENCODING_FIELD) - 1};

static void part_begin(struct msg_section_decoder *d, size_t next)
{
    d->next = next;
    msg_pick_init(&d->header, &encoding_field, 1, true);
    memset(&d->base64, 0, sizeof(d->base64));
    memset(&d->qp, 0, sizeof(d->qp));
}

void msg_section_decoder_seek(struct msg_section_decoder *d, struct msg_section_place place)
{
    size_t next = 0;
    while (next < d->n_parts && d->parts[next].end <= place.at) {
        next++;
    }
    d->place = place;
    part_begin(d, next);
}

/* An empty body is not in a range that only ends where it lies: that one is the part's header. */
static bool has_body(uint32_t from, uint32_t end, const struct msg_part *part)
{
    return part->body_off >= from && part->body_off + part->body_bytes <= end && (part->body_off < end || from == end);
}

/* The parts that are kept are not empty and do not overlap, whatever the record says. */
static void keep_if_encoded(struct msg_section_decoder *d, const struct msg_part *part, uint32_t from)
{
    struct msg_encoded_part p = {part->header_off, part->body_off, part->body_off + part->body_bytes, part->encoding};
    if (p.from < from) {
        p.from = p.body_off;
    }
    bool encoded = part->kind == MSG_PART_LEAF && (p.encoding == MSG_ENC_BASE64 || p.encoding == MSG_ENC_QP);
    if (encoded && p.from < p.end && (d->n_parts == 0 || d->parts[d->n_parts - 1].end <= p.from)) {
        d->parts[d->n_parts++] = p;
    }
}

enum err msg_section_decoder_init(struct msg_section_decoder *d, const struct msg_record *r, uint32_t from,
                                  uint32_t end)
{
    *d = (struct msg_section_decoder){.place = {.at = from}, .parts = mem_calloc(r->n_parts, sizeof(*d->parts))};
    TRY_ALLOC(d->parts);
    part_begin(d, 0);
    for (uint32_t i = 0; i < r->n_parts; i++) {
        struct msg_part part;
        TRY(msg_part_at(r, i, &part));
        if (!has_body(from, end, &part)) {
            continue;
        }
        if (part.encoding == MSG_ENC_OTHER) {
            return ERR_UNSUPPORTED;
        }
        keep_if_encoded(d, &part, from);
    }
    return OK;
}

void msg_section_decoder_fini(struct msg_section_decoder *d)
{
    mem_free(d->parts);
    d->parts = NULL;
}

bool msg_section_decoder_resumable(const struct msg_section_decoder *d)
{
    if (d->next == d->n_parts || d->place.at <= d->parts[d->next].from) {
        return true;
    }
    return d->place.at >= d->parts[d->next].body_off && d->base64.n == 0 && d->qp.state == MSG_QP_TEXT &&
           d->qp.blanks_n == 0;
}

static enum err put_fields(void *out, struct slice bytes)
{
    return buf_append_slice(out, bytes);
}

/* The new field takes the place of the empty line, with which the picked fields end. */
static enum err decode_header(struct msg_section_decoder *d, struct slice in, struct buf *out)
{
    TRY(msg_pick_feed(&d->header, in, put_fields, out));
    if (d->place.at + in.n < d->parts[d->next].body_off) {
        return OK;
    }
    TRY(msg_pick_finish(&d->header, put_fields, out));
    buf_truncate(out, out->len - strlen("\r\n"));
    return buf_append_str(out, ENCODING_FIELD ": binary\r\n\r\n");
}

static enum err decode_body(struct msg_section_decoder *d, struct slice in, struct buf *out)
{
    const struct msg_encoded_part *p = &d->parts[d->next];
    uint8_t *to;
    TRY(buf_reserve(out, in.n + (size_t)2 * MSG_TRANSFER_SLACK, &to));
    size_t n;
    if (p->encoding == MSG_ENC_BASE64) {
        n = msg_base64_feed(&d->base64, in, to);
    } else {
        n = msg_qp_feed(&d->qp, in, to);
    }
    if (d->place.at + in.n == p->end) { /* the decoder that was not fed gives nothing */
        n += msg_base64_finish(&d->base64, to + n);
        n += msg_qp_finish(&d->qp, to + n);
    }
    buf_commit(out, n);
    return OK;
}

/* Cuts *io_in to the bytes that are treated alike, and takes them. */
static enum err decode_some(struct msg_section_decoder *d, struct slice *io_in, struct buf *out)
{
    if (d->next == d->n_parts) {
        return buf_append_slice(out, *io_in);
    }
    const struct msg_encoded_part *p = &d->parts[d->next];
    uint32_t at = d->place.at;
    if (at < p->from) {
        *io_in = slice_sub(*io_in, 0, p->from - at);
        return buf_append_slice(out, *io_in);
    }
    if (at < p->body_off) {
        *io_in = slice_sub(*io_in, 0, p->body_off - at);
        return decode_header(d, *io_in, out);
    }
    *io_in = slice_sub(*io_in, 0, p->end - at);
    return decode_body(d, *io_in, out);
}

enum err msg_section_decoder_feed(struct msg_section_decoder *d, struct slice in, struct buf *out)
{
    while (in.n > 0) {
        struct slice some = in;
        size_t had = out->len;
        TRY(decode_some(d, &some, out));
        d->place.at += (uint32_t)some.n;
        d->place.decoded += (uint32_t)(out->len - had);
        if (d->next < d->n_parts && d->place.at == d->parts[d->next].end) {
            part_begin(d, d->next + 1);
        }
        in = slice_sub(in, some.n, in.n);
    }
    return OK;
}
