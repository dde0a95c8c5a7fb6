#include "proto/message/delimiter.h"
#include "proto/message/field.h"
#include "proto/message/lex.h"
#include "proto/message/message.h"
#include "proto/message/record.h"
#include "proto/message/thread.h"
#include "proto/message/tree.h"

#include "proto/base/mem.h"
#include "proto/base/minmax.h"

#define DEPTH_MAX 1024
#define HEADER_BYTES_MIN 1024
#define RECORD_BYTES_MIN 8192
#define RECORD_BYTES_MAX (64u << 20)
#define STRING_BYTES_MIN 256

const struct msg_limits msg_limits_default = {
    .depth_max = 100,
    .parts_max = 256,
    .header_bytes_max = 256 * 1024,
    .string_bytes_max = 4 * 1024,
    .cached_bytes_max = 8 * 1024,
    .record_bytes_max = 32 * 1024,
};
const struct msg_limits msg_limits_whole = {
    .depth_max = 100,
    .parts_max = 10000 + 100,
    .header_bytes_max = 8 << 20,
    .string_bytes_max = 64 * 1024,
    .cached_bytes_max = 0,
    .record_bytes_max = 48 << 20,
    .whole = true,
    .rev1 = true,
};

/* Where in its line the next byte is. */
enum line {
    LINE_START,
    LINE_CR,        /* in a header: behind a CR that began the line */
    LINE_IN,        /* inside, and it is no delimiter */
    LINE_CANDIDATE, /* inside of what may become a delimiter */
};

struct open_part {
    uint32_t index;
    uint32_t boundary_off; /* in boundaries */
    uint32_t boundary_bytes;
    bool active; /* a multipart whose close-delimiter has not come */
    bool ended;  /* its last part holds the rest, so further delimiters are content */
};

struct msg_parser {
    struct msg_limits limits;
    uint64_t pos;  /* of the chunk being fed */
    uint64_t work; /* see msg_outline_work */
    uint32_t lines;
    uint8_t last[2]; /* the two bytes in front of the chunk */
    enum line line;
    bool in_header; /* of the innermost open part */
    bool failed;    /* or finished: good for reset and free only */
    uint32_t n_open;
    uint32_t n_active;
    struct open_part *open; /* depth_max + 2 */
    struct buf boundaries;  /* of the open parts, a stack */
    struct buf header;      /* the block being read */
    uint64_t fields_cut;    /* the known fields of which something was removed, a bit each */
    struct buf cached;
    struct msg_summary summary;
    struct msg_tree tree;
    struct msg_fields fields;   /* scratch, big for a stack */
    struct msg_content content; /* scratch */
    uint32_t delimiter_off;     /* the candidate's first byte in the message */
    uint32_t delimiter_eol;     /* bytes of the line end in front of it */
    size_t delimiter_bytes;     /* how much of it is in `delimiter`; 0 while the chunk still has it */
    uint8_t delimiter[MSG_DELIMITER_BYTES_MAX];
};

static uint32_t clamp(uint32_t v, uint32_t lo, uint32_t hi)
{
    if (v < lo) {
        return lo;
    }
    if (v > hi) {
        return hi;
    }
    return v;
}

static struct msg_limits clamp_limits(const struct msg_limits *from)
{
    struct msg_limits l = *from;
    l.depth_max = clamp(l.depth_max, 1, DEPTH_MAX);
    l.header_bytes_max = clamp(l.header_bytes_max, HEADER_BYTES_MIN, UINT32_MAX);
    l.string_bytes_max = clamp(l.string_bytes_max, STRING_BYTES_MIN, UINT16_MAX + 1);
    l.record_bytes_max = clamp(l.record_bytes_max, RECORD_BYTES_MIN, RECORD_BYTES_MAX);
    uint32_t rows_max = l.record_bytes_max / 4 / RECORD_PART_BYTES;
    l.parts_max = clamp(l.parts_max, 1, u32_min(rows_max, UINT16_MAX));
    l.cached_bytes_max = clamp(l.cached_bytes_max, 0, l.record_bytes_max / 4);
    return l;
}

uint32_t msg_parser_at(const struct msg_parser *p)
{
    return (uint32_t)p->pos;
}

bool msg_parser_has_header(const struct msg_parser *p)
{
    return p->n_open > 1 || (p->n_open == 1 && !p->in_header);
}

enum err msg_parser_new(const struct msg_limits *limits, struct msg_parser **out)
{
    struct msg_limits l = clamp_limits(limits);
    struct msg_parser *p = mem_alloc(sizeof(*p) + MSG_TREE_TEXTS * (size_t)l.string_bytes_max);
    TRY_ALLOC(p);
    memset(p, 0, sizeof(*p));
    p->limits = l;
    p->open = mem_calloc(p->limits.depth_max + 2, sizeof(*p->open));
    if (p->open == NULL) {
        mem_free(p);
        return ERR_NOMEM;
    }
    buf_init(&p->boundaries, SIZE_MAX / 4);
    buf_init(&p->header, p->limits.header_bytes_max);
    buf_init(&p->cached, p->limits.cached_bytes_max);
    msg_tree_init(&p->tree, &p->limits, (uint8_t *)(p + 1));
    /* The table of parts has its room from the start. */
    p->tree.left_bytes = p->limits.record_bytes_max - p->limits.parts_max * RECORD_PART_BYTES;
    p->summary.sent_s = INT64_MIN;
    p->line = LINE_START;
    p->in_header = true;
    *out = p;
    return OK;
}

void msg_parser_free(struct msg_parser *p)
{
    if (p == NULL) {
        return;
    }
    msg_tree_fini(&p->tree);
    buf_fini(&p->cached);
    buf_fini(&p->header);
    buf_fini(&p->boundaries);
    mem_free(p->open);
    mem_free(p);
}

/* --- parts --- */

static enum err part_open(struct msg_parser *p, uint32_t parent, uint32_t at)
{
    struct open_part *o = &p->open[p->n_open];
    TRY(msg_tree_add(&p->tree, parent, at, &o->index));
    o->boundary_off = (uint32_t)p->boundaries.len;
    o->boundary_bytes = 0;
    o->active = false;
    o->ended = false;
    p->n_open++;
    p->in_header = true;
    p->fields_cut = 0;
    buf_reset(&p->header);
    return OK;
}

static enum err part_close(struct msg_parser *p, uint32_t end, uint32_t lines)
{
    struct open_part *o = &p->open[p->n_open - 1];
    if (o->active) {
        p->n_active--;
    }
    buf_truncate(&p->boundaries, o->boundary_off);
    p->n_open--;
    return msg_tree_close(&p->tree, o->index, end, lines);
}

static enum err boundary_open(struct msg_parser *p, struct open_part *o, const struct msg_content *c)
{
    TRY(buf_append(&p->boundaries, c->boundary, c->boundary_bytes));
    o->boundary_bytes = (uint32_t)c->boundary_bytes;
    o->active = true;
    p->n_active++;
    return OK;
}

/* Keeps the lines of the cached set; a field for which there is no room leaves its bit. */
static enum err cache_headers(struct msg_parser *p, struct slice block)
{
    struct slice name;
    struct slice value;
    struct slice line;
    while (msg_header_next(&block, &name, &value, &line)) {
        enum msg_field f = msg_field_find(name);
        if (f == MSG_FIELD_OTHER) {
            continue;
        }
        enum err e = buf_append_slice(&p->cached, line);
        if (e == ERR_LIMIT) {
            p->summary.headers_cut |= UINT64_C(1) << f;
        } else if (e != OK) {
            return e;
        }
    }
    return OK;
}

static void read_date(struct msg_parser *p)
{
    struct slice date = p->fields.value[MSG_FIELD_DATE];
    if (date.p == NULL || msg_date_parse_zone(date, &p->summary.sent_s, &p->summary.sent_zone_min) != OK) {
        p->summary.sent_s = INT64_MIN;
        p->summary.sent_zone_min = 0;
    }
}

static enum err summarize(struct msg_parser *p)
{
    struct msg_summary *s = &p->summary;
    s->message_id = msg_id_hash(p->fields.value[MSG_FIELD_MESSAGE_ID]);
    s->n_references = msg_references(&p->fields, s->references);
    read_date(p);
    s->headers_cut = p->fields_cut;
    TRY(msg_subject_hash(p->fields.value[MSG_FIELD_SUBJECT], &s->base_subject));
    TRY(cache_headers(p, p->fields.block));
    TRY(msg_tree_envelope(&p->tree, &p->fields, p->limits.record_bytes_max / 4, &s->envelope, &s->envelope_cut));
    s->envelope_cut = s->envelope_cut || (p->fields_cut & MSG_FIELDS_OF_ENVELOPE) != 0;
    p->tree.left_bytes -= RECORD_FIXED_BYTES + 8 * s->n_references + p->cached.len + s->envelope.n;
    return OK;
}

/* The header of a message, the outer one or an encapsulated one, has an envelope. */
static enum err describe_message(struct msg_parser *p, const struct open_part *o)
{
    if (p->tree.outline) {
        return OK;
    }
    if (o->index == 0) {
        return summarize(p);
    }
    uint32_t parent = p->tree.nodes[o->index].parent;
    bool is_message = p->tree.nodes[parent].kind == MSG_PART_MESSAGE;
    if (is_message) {
        return msg_tree_nested_envelope(&p->tree, parent, &p->fields);
    }
    return OK;
}

/* The innermost part's header ended; its body begins at `at`. */
static enum err header_end(struct msg_parser *p, uint32_t at)
{
    struct open_part *o = &p->open[p->n_open - 1];
    struct msg_node *node = &p->tree.nodes[o->index];
    p->in_header = false;
    node->body_off = at;
    node->lines_before = p->lines;
    msg_fields_read(&p->fields, buf_slice(&p->header));
    TRY(describe_message(p, o));
    bool may_nest = p->n_open <= p->limits.depth_max && msg_tree_has_room(&p->tree, p->n_open - 1);
    TRY(msg_tree_describe(&p->tree, o->index, &p->fields, may_nest, &p->content));
    p->tree.cut = p->tree.cut || (p->fields_cut & MSG_FIELDS_OF_CONTENT) != 0;
    p->tree.parts_cut = p->tree.parts_cut || (p->fields_cut & MSG_FIELDS_OF_CONTENT) != 0;
    if (p->content.kind == MSG_PART_MULTIPART) {
        return boundary_open(p, o, &p->content);
    }
    if (p->content.kind == MSG_PART_MESSAGE) {
        return part_open(p, o->index, at);
    }
    return OK;
}

/* Everything from `level` of the stack on ends before the line at `at`. The line end in front of it belongs to the
 * delimiter (RFC 2046, 5.1.1), unless it is a header's last. */
static enum err close_from(struct msg_parser *p, uint32_t level, uint32_t at, uint32_t eol)
{
    if (p->in_header || p->tree.nodes[p->open[p->n_open - 1].index].body_off == at) {
        eol = 0;
    }
    while (p->in_header) {
        TRY(header_end(p, at));
    }
    while (p->n_open > level) {
        TRY(part_close(p, at - eol, p->lines - (eol > 0)));
    }
    return OK;
}

/* --- delimiter lines --- */

/* The innermost open multipart of which this line is a delimiter; n_open when there is none. */
static uint32_t find_delimiter(const struct msg_parser *p, struct slice line, bool *out_closing)
{
    if (!msg_delimiter_possible(line)) {
        return p->n_open;
    }
    for (uint32_t level = p->n_open; level-- > 0;) {
        const struct open_part *o = &p->open[level];
        if (!o->active) {
            continue;
        }
        struct slice boundary = slice_make(buf_slice(&p->boundaries).p + o->boundary_off, o->boundary_bytes);
        if (msg_delimiter_matches(line, boundary, out_closing)) {
            if (*out_closing || !o->ended) {
                return level;
            }
            return p->n_open;
        }
    }
    return p->n_open;
}

/* Past the limit of parts, the rest of a multipart is one part without a header: its bytes as they are. */
static enum err rest_open(struct msg_parser *p, struct open_part *o, uint32_t at)
{
    o->ended = true;
    TRY(part_open(p, o->index, at));
    uint32_t index = p->open[p->n_open - 1].index;
    p->in_header = false;
    p->tree.nodes[index].lines_before = p->lines + 1; /* the delimiter's */
    return msg_tree_describe_rest(&p->tree, index);
}

/* line_end: offset of what follows the delimiter line. */
static enum err delimiter_found(struct msg_parser *p, uint32_t level, bool closing, uint32_t line_end)
{
    struct open_part *o = &p->open[level];
    TRY(close_from(p, level + 1, p->delimiter_off, p->delimiter_eol));
    struct msg_node *node = &p->tree.nodes[o->index];
    if (node->preamble_end == 0) {
        node->preamble_end = p->delimiter_off - p->delimiter_eol;
    }
    if (closing) {
        node->epilogue_off = line_end;
        o->active = false;
        p->n_active--;
        return OK;
    }
    bool room = msg_tree_has_room(&p->tree, p->n_open);
    if (room) {
        return part_open(p, o->index, line_end);
    }
    return rest_open(p, o, line_end);
}

/* Length of the line end in front of b[i]. */
static uint32_t eol_before(const struct msg_parser *p, const uint8_t *b, size_t i)
{
    uint64_t at = p->pos + i;
    uint8_t c = i >= 2 ? b[i - 2] : p->last[i];
    if (at == 0) {
        return 0;
    }
    if (at >= 2 && c == '\r') {
        return 2;
    }
    return 1;
}

static void candidate_start(struct msg_parser *p, const uint8_t *b, size_t i)
{
    p->line = LINE_CANDIDATE;
    p->delimiter_off = (uint32_t)(p->pos + i);
    p->delimiter_eol = eol_before(p, b, i);
    p->delimiter_bytes = 0;
}

/* A block that grows past the limit is thinned out as it comes. */
static enum err header_keep(struct msg_parser *p, const uint8_t *b, size_t n)
{
    size_t room = p->limits.header_bytes_max - p->header.len;
    p->work += n;
    while (n > room) {
        TRY(buf_append(&p->header, b, room));
        msg_header_thin(&p->header, p->limits.header_bytes_max, &p->fields_cut);
        b += room;
        n -= room;
        room = p->limits.header_bytes_max - p->header.len;
    }
    return buf_append(&p->header, b, n);
}

/* The line is no delimiter, so the bytes kept between chunks are content. */
static enum err candidate_drop(struct msg_parser *p)
{
    p->line = LINE_IN;
    if (p->in_header) {
        return header_keep(p, p->delimiter, p->delimiter_bytes);
    }
    return OK;
}

static enum err candidate_feed(struct msg_parser *p, const uint8_t *b, size_t n, size_t *io_i)
{
    const uint8_t *from = b + *io_i;
    size_t left = n - *io_i;
    const uint8_t *lf = memchr(from, '\n', left);
    size_t take = lf == NULL ? left : (size_t)(lf - from);
    struct slice line = slice_make(from, take);
    if (p->delimiter_bytes > 0 || lf == NULL) {
        if (take > MSG_DELIMITER_BYTES_MAX - p->delimiter_bytes) {
            return candidate_drop(p);
        }
        memcpy(p->delimiter + p->delimiter_bytes, from, take);
        line = slice_make(p->delimiter, p->delimiter_bytes + take);
    }
    if (lf == NULL) {
        p->delimiter_bytes += take;
        *io_i = n;
        return OK;
    }
    bool closing;
    uint32_t level = find_delimiter(p, line, &closing);
    p->work += p->n_active;
    if (level == p->n_open) {
        return candidate_drop(p);
    }
    *io_i += take + 1;
    enum err e = delimiter_found(p, level, closing, (uint32_t)(p->pos + *io_i));
    p->lines++;
    p->line = LINE_START;
    return e;
}

/* --- lines --- */

static bool is_empty_line(enum line at, const uint8_t *from, const uint8_t *lf)
{
    return (at == LINE_CR && lf == from) || (at == LINE_START && (lf == from || (lf == from + 1 && *from == '\r')));
}

static enum line line_state_after(enum line at, const uint8_t *from, size_t n)
{
    if (n == 0) {
        return at;
    }
    if (at == LINE_START && n == 1 && *from == '\r') {
        return LINE_CR;
    }
    return LINE_IN;
}

/* Reads header lines from b[*io_i] on, up to the end of the header, a candidate or the end of the chunk. */
static enum err header_feed(struct msg_parser *p, const uint8_t *b, size_t n, size_t *io_i)
{
    size_t from = *io_i;
    size_t i = from;
    while (i < n) {
        if (p->line == LINE_START && p->n_active > 0 && b[i] == '-') {
            candidate_start(p, b, i);
            break;
        }
        const uint8_t *lf = memchr(b + i, '\n', n - i);
        if (lf == NULL) {
            p->line = line_state_after(p->line, b + i, n - i);
            i = n;
            break;
        }
        bool empty = is_empty_line(p->line, b + i, lf);
        uint8_t blank_bytes = (uint8_t)(1 + (p->line == LINE_CR || lf != b + i));
        i = (size_t)(lf - b) + 1;
        p->lines++;
        p->line = LINE_START;
        if (empty) {
            p->tree.nodes[p->open[p->n_open - 1].index].blank_bytes = blank_bytes;
            enum err e = header_keep(p, b + from, i - from);
            *io_i = i;
            if (e != OK) {
                return e;
            }
            return header_end(p, (uint32_t)(p->pos + i));
        }
    }
    *io_i = i;
    return header_keep(p, b + from, i - from);
}

/* The hot loop: finds line ends, counts them, and looks at the first byte behind each. */
static void body_feed(struct msg_parser *p, const uint8_t *b, size_t n, size_t *io_i)
{
    const uint8_t *at = b + *io_i;
    const uint8_t *const end = b + n;
    const bool watch = p->n_active > 0;
    uint32_t lines = 0;
    if (p->line == LINE_START && watch && *at == '-') {
        candidate_start(p, b, *io_i);
        return;
    }
    p->line = LINE_START;
    while (at < end) {
        const uint8_t *lf = memchr(at, '\n', (size_t)(end - at));
        if (lf == NULL) {
            p->line = LINE_IN;
            at = end;
            break;
        }
        lines++;
        at = lf + 1;
        if (at < end && *at == '-' && watch) {
            candidate_start(p, b, (size_t)(at - b));
            break;
        }
    }
    p->lines += lines;
    *io_i = (size_t)(at - b);
}

static enum err feed_some(struct msg_parser *p, const uint8_t *b, size_t n, size_t *io_i)
{
    if (p->line == LINE_CANDIDATE) {
        return candidate_feed(p, b, n, io_i);
    }
    if (p->in_header) {
        return header_feed(p, b, n, io_i);
    }
    body_feed(p, b, n, io_i);
    return OK;
}

static enum err root_open(struct msg_parser *p)
{
    if (p->n_open == 0) {
        return part_open(p, 0, 0);
    }
    return OK;
}

static enum err feed_bytes(struct msg_parser *p, const uint8_t *bytes, size_t n)
{
    TRY(root_open(p));
    for (size_t i = 0; i < n;) {
        TRY(feed_some(p, bytes, n, &i));
    }
    return OK;
}

enum err msg_parser_feed(struct msg_parser *p, struct slice bytes)
{
    /* Offsets are 32-bit: what is behind 4 GiB is not counted, and no limit of any protocol lets it come. */
    size_t n = size_min(bytes.n, UINT32_MAX - p->pos);
    if (p->failed) {
        return ERR_NOMEM;
    }
    if (n == 0) {
        return OK;
    }
    p->failed = feed_bytes(p, bytes.p, n) != OK;
    p->last[0] = p->last[1];
    if (n > 1) {
        p->last[0] = bytes.p[n - 2];
    }
    p->last[1] = bytes.p[n - 1];
    p->pos += n;
    if (p->failed) {
        return ERR_NOMEM;
    }
    return OK;
}

/* The last line may lack its end and still be a delimiter. */
static enum err finish_candidate(struct msg_parser *p)
{
    bool closing;
    uint32_t level = find_delimiter(p, slice_make(p->delimiter, p->delimiter_bytes), &closing);
    if (level == p->n_open) {
        return candidate_drop(p);
    }
    p->line = LINE_START;
    return delimiter_found(p, level, closing, (uint32_t)p->pos);
}

static enum err parser_finish(struct msg_parser *p)
{
    TRY(root_open(p));
    if (p->line == LINE_CANDIDATE) {
        TRY(finish_candidate(p));
    }
    return close_from(p, 0, (uint32_t)p->pos, 0);
}

enum err msg_parser_finish(struct msg_parser *p, struct buf *out_record)
{
    enum err e = p->failed ? ERR_NOMEM : parser_finish(p);
    p->failed = true; /* nothing may follow */
    if (e != OK) {
        return ERR_NOMEM;
    }
    const struct msg_node *root = &p->tree.nodes[0];
    p->summary.size_bytes = (uint32_t)p->pos;
    p->summary.header_bytes = root->body_off;
    p->summary.lines = p->lines;
    p->summary.headers = buf_slice(&p->cached);
    return msg_record_encode(&p->summary, &p->tree, out_record);
}

/* --- outlines --- */

enum err msg_outline_parser_new(struct msg_parser **out)
{
    struct msg_limits limits = msg_limits_default;
    limits.parts_max = msg_limits_whole.parts_max;
    limits.record_bytes_max = msg_limits_whole.record_bytes_max;
    TRY(msg_parser_new(&limits, out));
    (*out)->tree.outline = true;
    return OK;
}

uint64_t msg_outline_work(const struct msg_parser *p)
{
    return p->work;
}

enum err msg_outline_finish(struct msg_parser *p, struct arena *arena, struct msg_outline *out)
{
    if (p->failed) {
        return ERR_NOMEM;
    }
    p->failed = true; /* nothing may follow */
    TRY(parser_finish(p));
    return msg_tree_outline(&p->tree, arena, out);
}
