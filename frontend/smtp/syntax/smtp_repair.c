#include "frontend/smtp/syntax/smtp_repair.h"

#include "frontend/verify/dkim/dkim_coverage.h"
#include "proto/message/message.h"

/* smtp_head.c handles Message-ID and Bcc. */
static const char *const single_names[] = {"Date", "From",    "Sender",      "Reply-To",  "To",
                                           "Cc",   "Subject", "In-Reply-To", "References"};
#define N_SINGLES (sizeof(single_names) / sizeof(single_names[0]))

struct header_field {
    struct slice name, value, line;
};

/* What is known about the fields of one name. */
struct single {
    size_t count;
    bool repairs;
    bool written;
    struct slice written_value;
};

/* A line that is no field ends the header, as it does in smtp_head.c. */
static bool field_next(struct slice *io_rest, struct header_field *out)
{
    struct slice rest = *io_rest;
    if (!msg_header_next(&rest, &out->name, &out->value, &out->line) || out->name.n == 0) {
        return false;
    }
    out->value = slice_trim(out->value);
    *io_rest = rest;
    return true;
}

static struct single *single_find(struct single all[N_SINGLES], struct slice name)
{
    for (size_t i = 0; i < N_SINGLES; i++) {
        if (slice_ieq_str(name, single_names[i])) {
            return &all[i];
        }
    }
    return NULL;
}

static bool is_empty_date(const struct header_field *f)
{
    return f->value.n == 0 && slice_ieq_str(f->name, "Date");
}

static void find_faults(struct slice text, struct single all[N_SINGLES])
{
    struct header_field f;
    for (struct slice rest = text; field_next(&rest, &f);) {
        struct single *s = single_find(all, f.name);
        if (s != NULL) {
            s->count++;
            s->repairs = s->count > 1 || is_empty_date(&f);
        }
    }
    for (size_t i = 0; i < N_SINGLES; i++) {
        all[i].repairs = all[i].repairs && !dkim_header_covers(text, slice_str(single_names[i]));
    }
}

/* Writes one field with the addresses of `first` and of the fields of the same name in `rest`. */
static enum err write_merged(const struct header_field *first, struct slice rest, struct buf *out)
{
    struct header_field f;
    struct slice last = first->value;
    TRY(buf_append_slice(out, first->name));
    TRY(buf_append_str(out, ": "));
    TRY(buf_append_slice(out, last));
    while (field_next(&rest, &f)) {
        if (!slice_ieq(f.name, first->name) || f.value.n == 0 || slice_eq(f.value, first->value)) {
            continue;
        }
        if (last.n > 0) {
            TRY(buf_append_str(out, last.p[last.n - 1] == ',' ? "\r\n " : ",\r\n "));
        }
        last = f.value;
        TRY(buf_append_slice(out, last));
    }
    return buf_append_str(out, "\r\n");
}

static enum err write_repaired(struct single *s, const struct header_field *f, struct slice rest, struct buf *out)
{
    const bool merges = slice_ieq_str(f->name, "To") || slice_ieq_str(f->name, "Cc");
    if (is_empty_date(f) || (s->written && (merges || slice_eq(f->value, s->written_value)))) {
        return OK;
    }
    s->written = true;
    s->written_value = f->value;
    if (merges) {
        return write_merged(f, rest, out);
    }
    return buf_append_slice(out, f->line);
}

enum err smtp_repair_header(struct slice text, struct buf *out)
{
    struct single all[N_SINGLES] = {{0}};
    struct header_field f;
    find_faults(text, all);
    while (field_next(&text, &f)) {
        struct single *s = single_find(all, f.name);
        TRY(s != NULL && s->repairs ? write_repaired(s, &f, text, out) : buf_append_slice(out, f.line));
    }
    return buf_append_slice(out, text);
}
