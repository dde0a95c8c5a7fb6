#include "deploy/admin/readers/maildir/format/uidlist.h"

#include "deploy/admin/readers/maildir/format/lines.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define FIELD_BYTES_MAX 300 /* the rest is dropped; no UIDL is that long */

struct uidlist_parser {
    struct uidlist list;
    uint32_t last_uid;
    bool has_fields; /* version 3 */
    bool from_zero;  /* a record has O0 */
};

static struct slice take_field(struct slice *line)
{
    const struct slice field = piece_cut(line, ' ');
    *line = slice_trim(*line);
    return field;
}

static bool parse_uidlist_header(struct uidlist_parser *p, struct slice line)
{
    const struct slice version = take_field(&line);
    if (slice_eq_str(version, "1")) {
        return lines_number(take_field(&line), &p->list.uidvalidity) &&
               lines_number(take_field(&line), &p->list.uidnext);
    }
    p->has_fields = true;
    bool valid = slice_eq_str(version, "3");
    while (valid && line.n > 0) {
        const struct slice field = take_field(&line);
        if (field.p[0] == 'V') {
            valid = lines_number(slice_sub(field, 1, field.n), &p->list.uidvalidity);
        } else if (field.p[0] == 'N') {
            valid = lines_number(slice_sub(field, 1, field.n), &p->list.uidnext);
        }
    }
    return valid;
}

/* Places begin at 1. Dovecot also takes O0, so all are first counted from there; see number_places. */
static void parse_record_fields(struct uidlist_parser *p, struct slice *line, struct uidlist_record *r,
                                bool *out_has_uidl)
{
    while (line->n > 0 && line->p[0] != ':') {
        const struct slice field = take_field(line);
        const struct slice value = slice_sub(field, 1, FIELD_BYTES_MAX);
        uint32_t order;
        if (field.p[0] == 'P') {
            r->uidl = value;
            *out_has_uidl = true;
        } else if (field.p[0] == 'G') {
            r->guid = value;
        } else if (field.p[0] == 'O' && lines_number(value, &order) && order < UINT32_MAX) {
            r->place = order + 1;
            p->from_zero |= order == 0;
        }
    }
    *line = slice_sub(*line, 1, line->n);
}

static bool parse_record(struct uidlist_parser *p, struct slice line, struct uidlist_record *out)
{
    struct uidlist_record r = {0};
    if (slice_find(line, '\0') < line.n || !lines_number(take_field(&line), &r.uid) || r.uid <= p->last_uid ||
        r.uid == UINT32_MAX) {
        return false;
    }
    bool has_uidl = false;
    if (p->has_fields) {
        parse_record_fields(p, &line, &r, &has_uidl);
    }
    r.base = piece_cut(&line, ':');
    if (r.base.n == 0 || slice_find(r.base, '/') < r.base.n) {
        return false;
    }
    if (has_uidl && r.uidl.n == 0) {
        r.uidl = r.base;
    }
    if (r.guid.n == 0) {
        r.guid = r.base;
    }
    p->last_uid = r.uid;
    p->list.uidnext = u32_max(p->list.uidnext, r.uid + 1);
    *out = r;
    return true;
}

static void number_places(struct uidlist_parser *p)
{
    for (size_t i = 0; i < p->list.n && !p->from_zero; i++) {
        if (p->list.records[i].place > 0) {
            p->list.records[i].place--;
        }
    }
}

enum err uidlist_parse(struct slice text, struct arena *arena, struct uidlist *out)
{
    struct uidlist_parser p = {.list.bad_line = lines_first_broken(text)};
    text = lines_begin(text);
    if (!parse_uidlist_header(&p, piece_take(&text, '\n')) || p.list.uidvalidity == 0 || p.list.uidnext == 0) {
        *out = (struct uidlist){.uidnext = 1, .bad_line = 1};
        return OK;
    }
    SCOPED_BUF(records, SIZE_MAX / 2); /* only valid lines cost memory */
    for (size_t number = 2; text.n > 0; number++) {
        const struct slice line = piece_take(&text, '\n');
        struct uidlist_record record;
        if (parse_record(&p, line, &record)) {
            TRY(buf_append(&records, &record, sizeof(record)));
        } else if (line.n > 0) {
            lines_mark_bad(&p.list.bad_line, number);
        }
    }
    p.list.n = records.len / sizeof(*p.list.records);
    p.list.records = arena_dup(arena, buf_slice(&records).p, records.len);
    TRY_ALLOC(p.list.records);
    number_places(&p);
    *out = p.list;
    return OK;
}
