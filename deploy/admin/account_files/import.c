#include "deploy/admin/account_files/import.h"

#include "deploy/admin/account_files/reader.h"
#include "proto/message/mail_address.h"

#define SAMPLE_LINES 200

static const struct {
    const char *name;
    const char *others; /* each followed by a space */
    enum err (*read)(struct import_set *s, struct slice text);
} formats[] = {
    [IMPORT_DETECT] = {"unknown", "", NULL},
    [IMPORT_CSV] = {"csv", "", import_table_read},
    [IMPORT_TSV] = {"tsv", "", import_table_read},
    [IMPORT_JSON] = {"jsonl", "json ndjson ", import_json_read},
    [IMPORT_PASSWD] = {"passwd", "passwd-file ", import_passwd_read},
    [IMPORT_VIRTUAL] = {"virtual", "", import_map_read},
    [IMPORT_ALIASES] = {"aliases", "", import_map_read},
};

#define N_FORMATS (sizeof(formats) / sizeof(formats[0]))

enum err import_format_find(const char *name, enum import_format *out)
{
    for (enum import_format f = IMPORT_CSV; f < N_FORMATS; f++) {
        if (slice_ieq_str(slice_str(name), formats[f].name) || slice_iamong(slice_str(name), formats[f].others)) {
            *out = f;
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

const char *import_format_name(enum import_format format)
{
    return formats[format].name;
}

/* rest: what follows the colon behind a line's first word. */
static enum import_format colon_line_format(struct slice rest)
{
    struct slice value = import_trim(rest);
    if (value.n == 0) {
        return IMPORT_DETECT;
    }
    bool colons = slice_find(value, ':') < value.n && !slice_istarts_with(value, ":include:");
    if (import_find_any(value, "{$*!") == 0 || (colons && value.p == rest.p && import_find_any(value, "|\"") > 0)) {
        return IMPORT_PASSWD;
    }
    if (value.p != rest.p || mail_address_has_at(value)) {
        return IMPORT_ALIASES;
    }
    return IMPORT_DETECT; /* "root:alice" may as well be a password */
}

/* The format that a line speaks for, by what follows its first word. */
static enum import_format line_format(struct slice line)
{
    size_t n = import_find_any(line, " \t:,;|");
    struct slice rest = import_trim(slice_sub(line, n, line.n));
    if (import_trim(line).p[0] == '{' || slice_eq_str(import_trim(line), "[") || slice_istarts_with(line, "[{")) {
        return IMPORT_JSON;
    }
    if (n == 0 || rest.n == 0) {
        return IMPORT_DETECT;
    }
    if (rest.p[0] == ':') {
        return colon_line_format(slice_sub(rest, 1, rest.n));
    }
    if (import_find_any(rest, ",;|{$") == 0) {
        return IMPORT_CSV;
    }
    struct slice target = slice_sub(rest, 0, import_find_any(rest, " \t"));
    if (mail_address_has_at(target)) {
        return IMPORT_VIRTUAL;
    }
    return IMPORT_DETECT;
}

/* The majority of the first lines decides, so that a bad one does not. */
static enum import_format lines_format(struct slice text)
{
    size_t votes[N_FORMATS] = {0};
    struct import_lines lines = {.rest = text};
    struct slice line;
    for (size_t n = 0; n < SAMPLE_LINES && import_line_take(&lines, &line);) {
        if (!import_is_comment(line)) {
            votes[line_format(line)]++;
            n++;
        }
    }
    enum import_format most = IMPORT_DETECT;
    votes[most] = 0;
    for (enum import_format f = IMPORT_CSV; f < N_FORMATS; f++) {
        if (votes[f] > votes[most]) {
            most = f;
        }
    }
    return most;
}

static enum import_format format_detect(struct import_set *s, struct slice text)
{
    enum import_format format = lines_format(text);
    if (s->options.columns != NULL || (format != IMPORT_JSON && import_table_has_header(s, text))) {
        return IMPORT_CSV;
    }
    return format;
}

static enum err file_parse(struct import_set *s, struct buf *io_file)
{
    TRY(import_text_decode(s, io_file));
    if (s->options.format == IMPORT_DETECT) {
        s->options.format = format_detect(s, buf_slice(io_file));
    }
    if (s->options.format == IMPORT_DETECT) {
        TRY(import_table_staff_refuse(s, buf_slice(io_file)));
        return import_bad(s, 0,
                          CODED("import.format_unclear",
                                "the format is not clear: a table needs a header such as address,password,quota, or "
                                "--columns; for other files, use --format passwd, virtual, aliases or jsonl"));
    }
    if (s->options.n_skip_lines + s->options.n_skip_columns > 0 &&
        formats[s->options.format].read != import_table_read) {
        return import_bad(s, 0, CODED("import.skip_format", "rows and columns can be skipped only in CSV and TSV"));
    }
    return formats[s->options.format].read(s, buf_slice(io_file));
}

enum err import_read(struct import_set *s, struct buf *io_file)
{
    enum err e = file_parse(s, io_file);
    s->unreadable = e == ERR_INVAL;
    return import_go_on(e);
}
