/* The texts of a message, decoded, canonical and casemapped: for the matcher (search_scan.c) and for the index. */
#include "storage/search/search_text.h"

#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/message/view.h"
#include "storage/search/search_internal.h"

#define RANGE_BYTES ((uint32_t)8 * 1024) /* read at a time */
#define STEP_BYTES ((size_t)2 * 1024)    /* casemapped at a time */
#define GATHER_BYTES ((size_t)512)       /* short texts are handed over together */
#define SOURCE_COST_MAX ((uint64_t)1024 * SEARCH_COST_CLOCK)

/* --- text, in pieces --- */

static enum err hand_over(struct search_pass *p, size_t bytes_min)
{
    struct buf *mapped = &p->s->mapped;
    if (p->done || mapped->len < p->s->at.pass.kept + bytes_min) {
        return OK;
    }
    TRY(p->take(p));
    p->s->at.pass.kept = mapped->len;
    return OK;
}

/* Bytes of the next step, which does not cut a character. */
static size_t step_bytes(struct slice utf8)
{
    size_t n = STEP_BYTES;
    if (utf8.n <= n) {
        return utf8.n;
    }
    while (n > STEP_BYTES - 4 && (utf8.p[n] & 0xc0) == 0x80) {
        n--;
    }
    return n;
}

/* The kept bytes are searched again with the new ones. Waiting for as many new bytes keeps the cost of a long needle
 * linear. */
static enum err hand_over_gathered(struct search_pass *p)
{
    return hand_over(p, size_max(GATHER_BYTES, p->s->at.pass.kept));
}

static enum err put_text(void *ctx, struct slice utf8)
{
    struct search_pass *p = ctx;
    while (utf8.n > 0 && !p->done) {
        size_t n = step_bytes(utf8);
        TRY(search_map(p->s, &p->s->at.pass.canon, slice_sub(utf8, 0, n)));
        TRY(hand_over_gathered(p));
        utf8 = slice_sub(utf8, n, utf8.n);
    }
    return OK;
}

/* Text has been added to search.mapped. */
static enum err put_mapped(void *ctx)
{
    return hand_over_gathered(ctx);
}

/* Takes the text's last piece. */
static enum err end_text(struct search_pass *p, struct slice utf8)
{
    if (utf8.n > STEP_BYTES) {
        TRY(put_text(p, utf8));
        utf8.n = 0;
    }
    TRY(search_map_last(p->s, &p->s->at.pass.canon, utf8));
    TRY(buf_append_u8(&p->s->mapped, SEARCH_TEXT_END));
    return hand_over_gathered(p);
}

/* --- header blocks --- */

/* The decoded name of an attachment, if it is encoded by RFC 2231: then the parameter has a "*". */
static enum err put_file_name(struct search_pass *p, struct slice field, struct slice value)
{
    enum msg_field f = msg_field_find(field);
    bool named = f == MSG_FIELD_CONTENT_TYPE || f == MSG_FIELD_CONTENT_DISPOSITION;
    if (!named || slice_find(value, '*') == value.n) {
        return OK;
    }
    buf_reset(&p->s->decoded);
    TRY(msg_param_text(value, f == MSG_FIELD_CONTENT_TYPE ? "name" : "filename", &p->s->decoded));
    return end_text(p, buf_slice(&p->s->decoded));
}

/* The field's name, a colon and its decoded value; of a line that is no field, the line. */
static enum err put_field_text(struct search_pass *p, struct slice field, struct slice value)
{
    if (field.n > 0 && value.p == field.p + field.n + 1 && search_value_is_plain(value)) {
        return end_text(p, slice_make(field.p, field.n + 1 + value.n));
    }
    if (field.n > 0) {
        TRY(put_text(p, field));
        TRY(put_text(p, slice_str(":")));
    }
    TRY(search_value_text(p->s, value, put_text, p));
    return end_text(p, slice_str(""));
}

static enum err put_field(struct search_pass *p, struct slice field, struct slice value)
{
    TRY(put_field_text(p, field, value));
    TRY(put_file_name(p, field, value));
    if (p->addresses && search_is_address(field)) {
        TRY(search_field_text(p->s, value, true, put_mapped, p));
        TRY(end_text(p, slice_str("")));
    }
    return search_spend(p->s, 1 + (unsigned)(value.n / 16));
}

static enum err put_block(void *ctx, struct slice block, bool *out_done)
{
    struct search_pass *p = ctx;
    struct slice field;
    struct slice value;
    struct slice line;
    while (!p->done && msg_header_next(&block, &field, &value, &line)) {
        TRY(put_field(p, field, value));
    }
    *out_done = p->done;
    return OK;
}

/* --- bytes of the message --- */

static enum err pass_pause_point(const struct search_pass *p)
{
    if (p->done) {
        return OK;
    }
    return search_pause_point(p->s);
}

static enum err put_view(struct search_pass *p, const struct msg_part *part, enum msg_view_kind kind)
{
    struct search *s = p->s;
    struct search_pass_position *at = &s->at.pass;
    if (at->view.decoder == NULL) {
        TRY(msg_view_open(&at->view, kind, part->encoding, part->charset));
        at->view_bytes = 0;
    }
    while (at->view_bytes < part->body_bytes && !p->done) {
        uint32_t n = u32_min(part->body_bytes - at->view_bytes, RANGE_BYTES);
        buf_reset(&s->raw);
        buf_reset(&s->decoded);
        TRY(search_read(s, p->m, part->body_off + at->view_bytes, n, &s->raw));
        TRY(msg_view_feed(&at->view, buf_slice(&s->raw), &s->decoded));
        TRY(put_text(p, buf_slice(&s->decoded)));
        at->view_bytes += n;
        TRY(search_spend(s, SEARCH_COST_CLOCK));
        TRY(pass_pause_point(p));
    }
    buf_reset(&s->decoded);
    TRY(msg_view_finish(&at->view, &s->decoded));
    msg_view_close(&at->view);
    return end_text(p, buf_slice(&s->decoded));
}

struct kind_search {
    bool is_text;
    enum msg_view_kind kind;
};

static enum err kind_in_block(void *ctx, struct slice block, bool *out_done)
{
    struct kind_search *k = ctx;
    struct slice value;
    *out_done = search_field_next(&block, slice_str("Content-Type"), &value);
    if (*out_done) {
        k->kind = msg_view_kind_of(k->is_text, value);
    }
    return OK;
}

static enum err kind_by_header(struct search_pass *p, const struct msg_part *part, enum msg_view_kind *out)
{
    struct kind_search k = {.is_text = part->is_text, .kind = part->is_text ? MSG_VIEW_PLAIN : MSG_VIEW_NONE};
    bool found = false;
    if (part->index == 0) {
        TRY(kind_in_block(&k, p->m->record->headers, &found));
    }
    if (!found) {
        TRY(search_blocks(p->s, p->m, part->header_off, part->body_off, kind_in_block, &k));
    }
    *out = k.kind;
    return OK;
}

/* The source of HTML is a second text: it has the addresses of links, for one. */
static enum err put_leaf(struct search_pass *p, const struct msg_part *part, struct msg_view_hints hints)
{
    struct search_pass_position *at = &p->s->at.pass;
    if (at->stage == SEARCH_STAGE_KIND) {
        if (!msg_view_kind_by_hints(hints, part, &at->kind)) {
            TRY(kind_by_header(p, part, &at->kind));
        }
        at->stage = SEARCH_STAGE_VIEW;
    }
    if (at->stage == SEARCH_STAGE_VIEW && at->kind != MSG_VIEW_NONE) {
        TRY(put_view(p, part, at->kind));
        at->stage = SEARCH_STAGE_SOURCE;
    }
    if (at->kind == MSG_VIEW_HTML && !p->done) {
        TRY(put_view(p, part, MSG_VIEW_PLAIN));
    }
    return OK;
}

static enum err put_header(struct search_pass *p, uint32_t off, uint32_t bytes)
{
    return search_blocks(p->s, p->m, off, off + bytes, put_block, p);
}

static enum err put_part(struct search_pass *p, uint32_t index, struct msg_view_hints hints)
{
    struct msg_part part;
    struct msg_part parent;
    TRY(msg_part_at(p->m->record, index, &part));
    if (p->s->at.pass.stage == SEARCH_STAGE_HEADER) {
        if (index > 0) {
            TRY(msg_part_at(p->m->record, part.parent, &parent));
        }
        if (index > 0 && parent.kind == MSG_PART_MESSAGE) {
            TRY(put_header(p, part.header_off, part.header_bytes)); /* text of the outer message's body */
        }
        p->s->at.pass.stage = SEARCH_STAGE_KIND;
    }
    if (part.kind == MSG_PART_LEAF && !p->done) {
        TRY(put_leaf(p, &part, hints));
    }
    return search_spend(p->s, 1);
}

/* The MIME header of a part in a multipart, which only TEXT searches. put_header_zone and put_part do other headers. */
static enum err put_mime_header(struct search_pass *p, uint32_t index)
{
    struct msg_part part;
    struct msg_part parent;
    TRY(msg_part_at(p->m->record, index, &part));
    TRY(msg_part_at(p->m->record, part.parent, &parent));
    if (parent.kind != MSG_PART_MULTIPART) {
        return OK;
    }
    return put_header(p, part.header_off, part.header_bytes);
}

/* --- zones --- */

static enum err next_part(const struct search_pass *p)
{
    p->s->at.pass.part++;
    p->s->at.pass.stage = SEARCH_STAGE_HEADER;
    return pass_pause_point(p);
}

static enum err put_header_zone(struct search_pass *p)
{
    const struct search_pass_position *at = &p->s->at.pass;
    if (at->part == 0) {
        TRY(put_header(p, 0, p->m->record->header_bytes));
        TRY(hand_over(p, 1)); /* a match saves parsing the message */
        TRY(next_part(p));
    }
    if (!p->done) {
        TRY(search_load_parts(p->s, p->m));
    }
    while (!p->done && at->part < p->m->record->n_parts) {
        TRY(put_mime_header(p, at->part));
        TRY(next_part(p));
    }
    return OK;
}

static enum err put_body_zone(struct search_pass *p)
{
    TRY(search_load_parts(p->s, p->m));
    const struct msg_record *r = p->m->record;
    struct msg_view_hints hints = msg_view_hints_of(r);
    while (!p->done && p->s->at.pass.part < r->n_parts) {
        TRY(put_part(p, p->s->at.pass.part, hints));
        TRY(next_part(p));
    }
    /* Parts that even a new record lacks: the body is searched undecoded. */
    if (!p->done && msg_record_lacks(r, MSG_LACKS_PARTS) && r->header_bytes < r->size_bytes) {
        struct msg_part body = {.body_off = r->header_bytes,
                                .body_bytes = r->size_bytes - r->header_bytes,
                                .encoding = MSG_ENC_8BIT,
                                .charset = "utf-8"};
        TRY(put_view(p, &body, MSG_VIEW_PLAIN));
    }
    return OK;
}

enum err search_pass_run(struct search_pass *p, enum text_zone zone)
{
    if (!p->s->at.pass.begun) {
        buf_reset(&p->s->mapped);
        p->s->at.pass.begun = true;
    }
    TRY(zone == TEXT_ZONE_HEADER ? put_header_zone(p) : put_body_zone(p));
    TRY(hand_over(p, 1));
    search_position_reset(&p->s->at);
    return OK;
}

/* --- for the index --- */

struct search_source {
    struct search_pass pass; /* first: source_take gets its address */
    struct search search;    /* without keys and clock */
    search_text_fn fn;
    void *ctx;
};

enum err search_source_new(const struct store *store, struct search_source **out)
{
    struct search_source *source = mem_zalloc(sizeof(*source));
    TRY_ALLOC(source);
    source->search.store = store;
    search_init(&source->search);
    *out = source;
    return OK;
}

void search_source_free(struct search_source *source)
{
    if (source != NULL) {
        search_fini(&source->search);
        mem_free(source);
    }
}

static enum err source_take(struct search_pass *p)
{
    struct search_source *source = (struct search_source *)p;
    TRY(source->fn(source->ctx, buf_slice(&p->s->mapped)));
    buf_reset(&p->s->mapped);
    return OK;
}

enum err search_source_read(struct search_source *source, const struct email_row *email, struct slice record,
                            enum text_zone zone, search_text_fn fn, void *ctx)
{
    struct msg_record decoded;
    struct search_message m = {.email = email, .record = &decoded};
    TRY(msg_record_decode(record, &decoded));
    search_position_reset(&source->search.at); /* The previous read may have failed. */
    source->fn = fn;
    source->ctx = ctx;
    source->search.cost_left = SOURCE_COST_MAX;
    source->pass =
        (struct search_pass){.s = &source->search, .m = &m, .take = source_take, .addresses = zone == TEXT_ZONE_HEADER};
    return search_pass_run(&source->pass, zone);
}
