#include "deploy/admin/account_files/csv.h"

static struct slice spaces_skip(struct slice text, uint8_t separator)
{
    while (text.n > 0 && text.p[0] != separator && (text.p[0] == ' ' || text.p[0] == '\t')) {
        text = slice_sub(text, 1, text.n);
    }
    return text;
}

/* The position of the quote that closes a cell, in the text behind the opening one; text.n if there is none. */
static size_t closing_quote(struct slice text)
{
    size_t i = slice_find(text, '"');
    while (i + 1 < text.n && text.p[i + 1] == '"') {
        i += 2 + slice_find(slice_sub(text, i + 2, text.n), '"');
    }
    return i;
}

static enum err quotes_undouble(struct slice text, struct arena *a, struct slice *out)
{
    uint8_t *to = arena_alloc(a, text.n + 1);
    size_t n = 0;
    TRY_ALLOC(to);
    for (size_t i = 0; i < text.n; i++) {
        to[n++] = text.p[i];
        i += text.p[i] == '"';
    }
    *out = slice_make(to, n);
    return OK;
}

/* Leaves the text at the separator or line end behind the cell. ERR_INVAL: its quotes are wrong, and the text is left
 * where that was found. */
static enum err cell_take(struct slice *io_text, uint8_t separator, struct arena *a, struct csv_cell *out)
{
    struct slice text = spaces_skip(*io_text, separator);
    if (text.n == 0 || text.p[0] != '"') {
        const char ends[] = {(char)separator, '\n', '\0'};
        *out = (struct csv_cell){.text = slice_sub(*io_text, 0, import_find_any(*io_text, ends))};
        *io_text = slice_sub(*io_text, out->text.n, io_text->n);
        return OK;
    }
    text = slice_sub(text, 1, text.n);
    size_t end = closing_quote(text);
    struct slice rest = spaces_skip(slice_sub(text, end + 1, text.n), separator);
    *io_text = rest;
    if (end == text.n || (rest.n > 0 && rest.p[0] != separator && rest.p[0] != '\n')) {
        return ERR_INVAL;
    }
    out->quoted = true;
    return quotes_undouble(slice_sub(text, 0, end), a, &out->text);
}

static enum err cells_take(struct slice *io_text, uint8_t separator, struct arena *a, struct csv_record *out)
{
    for (size_t i = 0;; i++) {
        struct csv_cell cell;
        TRY(cell_take(io_text, separator, a, &cell));
        if (i < CSV_CELLS_MAX) {
            out->cells[i] = cell;
        }
        if (import_trim(cell.text).n > 0) {
            if (i >= CSV_CELLS_MAX) {
                return ERR_LIMIT;
            }
            out->n = i + 1;
        }
        bool last = io_text->n == 0 || io_text->p[0] == '\n';
        *io_text = slice_sub(*io_text, 1, io_text->n);
        if (last) {
            return OK;
        }
    }
}

enum err csv_take(struct import_lines *lines, uint8_t separator, struct arena *a, struct csv_record *out)
{
    struct slice rest = lines->rest;
    struct slice line;
    out->line = lines->number + 1;
    out->problem = NULL;
    out->n = 0;
    enum err e = cells_take(&rest, separator, a, out);
    out->scanned_bytes = lines->rest.n - rest.n;
    if (e == ERR_LIMIT) {
        out->problem = PHRASE("import.row_cells", "the row has too many cells");
    } else if (e == ERR_INVAL) {
        out->problem = PHRASE(
            "import.quote",
            "a quote is not closed, or text follows the closing quote; inside quotes, write a quote character twice");
    }
    if (out->problem != NULL) {
        import_line_take(lines, &line);
        return OK;
    }
    TRY(e);
    while (lines->rest.n > rest.n) {
        import_line_take(lines, &line);
    }
    return OK;
}
