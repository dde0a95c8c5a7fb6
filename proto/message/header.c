#include "proto/message/field.h"
#include "proto/message/field_names.h"
#include "proto/message/lex.h"
#include "proto/message/message.h"

#include "proto/base/mem.h"

/* End of the field that starts at p: after the line end that no white space follows. */
static const uint8_t *field_end(const uint8_t *p, const uint8_t *end)
{
    for (;;) {
        const uint8_t *lf = memchr(p, '\n', (size_t)(end - p));
        if (lf == NULL) {
            return end;
        }
        p = lf + 1;
        if (p == end || (*p != ' ' && *p != '\t')) {
            return p;
        }
    }
}

/* field-name = 1*ftext ; ftext = %d33-57 / %d59-126, and the white space before ":" of RFC 5322, 4.5. Gives the
 * position of the colon, or 0 when the line is no field. */
static size_t find_colon(struct slice line, size_t *out_name_bytes)
{
    size_t i = 0;
    while (i < line.n && line.p[i] > ' ' && line.p[i] != ':' && line.p[i] != 127) {
        i++;
    }
    *out_name_bytes = i;
    while (i < line.n && (line.p[i] == ' ' || line.p[i] == '\t')) {
        i++;
    }
    if (*out_name_bytes > 0 && i < line.n && line.p[i] == ':') {
        return i;
    }
    return 0;
}

static size_t line_end_bytes(struct slice line)
{
    if (line.n == 0 || line.p[line.n - 1] != '\n') {
        return 0;
    }
    if (line.n > 1 && line.p[line.n - 2] == '\r') {
        return 2;
    }
    return 1;
}

static bool at_empty_line(struct slice s)
{
    return s.n == 0 || s.p[0] == '\n' || (s.p[0] == '\r' && s.n > 1 && s.p[1] == '\n');
}

bool msg_header_next(struct slice *io_rest, struct slice *out_name, struct slice *out_value, struct slice *out_line)
{
    if (at_empty_line(*io_rest)) {
        return false;
    }
    const uint8_t *end = io_rest->p + io_rest->n;
    const uint8_t *next = field_end(io_rest->p, end);
    struct slice line = slice_make(io_rest->p, (size_t)(next - io_rest->p));
    size_t name_bytes;
    size_t colon = find_colon(line, &name_bytes);
    size_t eol = line_end_bytes(line);
    *out_line = line;
    if (colon == 0) {
        *out_name = slice_make(line.p, 0);
        *out_value = slice_sub(line, 0, line.n - eol);
    } else {
        *out_name = slice_sub(line, 0, name_bytes);
        *out_value = slice_sub(line, colon + 1, line.n - eol);
    }
    *io_rest = slice_make(next, (size_t)(end - next));
    return true;
}

/* Orders names by length, then by letters without case. It serves the search only. */
void msg_fields_read(struct msg_fields *f, struct slice block)
{
    memset(f, 0, sizeof(*f));
    f->block = block;
    struct slice name;
    struct slice value;
    struct slice line;
    while (msg_header_next(&block, &name, &value, &line)) {
        enum msg_field id = msg_field_find(name);
        if (id == MSG_FIELD_OTHER) {
            continue;
        }
        if (f->value[id].p == NULL) {
            f->value[id] = value;
        } else {
            f->repeated |= UINT64_C(1) << id;
        }
    }
}

/* The names are prepared for msg_field_names_contain. A FETCH calls this for each message of a mailbox, so it does not
 * look for values, and appends adjacent fields together. */
static enum err select_fields(struct slice block, const struct slice *names, size_t n, bool not_listed, struct buf *out)
{
    struct slice run = {block.p, 0}; /* The selected fields that are not appended yet. */
    while (!at_empty_line(block)) {
        const struct slice line = {block.p, (size_t)(field_end(block.p, block.p + block.n) - block.p)};
        struct slice name = {line.p, 0};
        const bool listed = find_colon(line, &name.n) != 0 && msg_field_names_contain(names, n, name);
        block = (struct slice){block.p + line.n, block.n - line.n};
        if (listed != not_listed) {
            run.n += line.n;
            continue;
        }
        if (run.n > 0) {
            TRY(buf_append_slice(out, run));
        }
        run = (struct slice){block.p, 0};
    }
    TRY(buf_append_slice(out, run));
    /* The last line of a cut or header-only message may lack its end, and the empty line must not take its place. */
    const bool lacks_end = run.n > 0 && line_end_bytes(run) == 0;
    return buf_append_str(out, lacks_end ? "\r\n\r\n" : "\r\n");
}

enum err msg_headers_select(struct slice header_block, const struct slice *names, size_t n, bool not_listed,
                            struct buf *out)
{
    size_t before = out->len;
    struct slice *sorted = NULL;
    if (n > MSG_FIELD_NAMES_FEW) {
        sorted = mem_dup(names, n * sizeof(*sorted));
        TRY_ALLOC(sorted);
        n = msg_field_names_prepare(sorted, n);
    }
    enum err e = select_fields(header_block, sorted != NULL ? sorted : names, n, not_listed, out);
    if (e != OK) {
        buf_truncate(out, before);
    }
    mem_free(sorted);
    return e;
}

bool msg_headers_kept(const struct slice *names, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (msg_field_find(names[i]) == MSG_FIELD_OTHER) {
            return false;
        }
    }
    return true;
}

bool msg_headers_cached(const struct msg_record *r, const struct slice *names, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        enum msg_field f = msg_field_find(names[i]);
        if (f == MSG_FIELD_OTHER || (r->headers_cut >> f & 1) != 0) {
            return false;
        }
    }
    return true;
}
