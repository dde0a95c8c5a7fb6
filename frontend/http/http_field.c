#include "frontend/http/http_field.h"

#include "proto/base/piece.h"

/* token = 1*tchar; tchar is any VCHAR but the delimiters */
bool http_token_valid(struct slice text)
{
    for (size_t i = 0; i < text.n; i++) {
        if (text.p[i] <= ' ' || text.p[i] > '~' || strchr("\"(),/:;<=>?@[\\]{}", text.p[i]) != NULL) {
            return false;
        }
    }
    return text.n > 0;
}

bool http_field_value_valid(struct slice value)
{
    for (size_t i = 0; i < value.n; i++) {
        if ((value.p[i] < ' ' && value.p[i] != '\t') || value.p[i] == 0x7f) {
            return false;
        }
    }
    return true;
}

/* field-line = field-name ":" OWS field-value OWS */
bool http_field_line_valid(struct slice line)
{
    const size_t colon = slice_find(line, ':');
    return colon < line.n && http_token_valid(slice_sub(line, 0, colon)) && http_field_value_valid(line);
}

bool http_field_next(struct slice *io_lines, const char *name, struct slice *out_value)
{
    while (io_lines->n > 0) {
        struct slice line = piece_cut(io_lines, '\n');
        if (slice_ieq_str(piece_take(&line, ':'), name)) {
            *out_value = slice_trim(line);
            return true;
        }
    }
    return false;
}

struct slice http_field_find(struct slice lines, const char *name)
{
    struct slice value = slice_str("");
    (void)http_field_next(&lines, name, &value);
    return value;
}

bool http_field_lists(struct slice lines, const char *name, const char *word)
{
    for (struct slice list; http_field_next(&lines, name, &list);) {
        while (list.n > 0) {
            if (slice_ieq_str(piece_take(&list, ','), word)) {
                return true;
            }
        }
    }
    return false;
}
