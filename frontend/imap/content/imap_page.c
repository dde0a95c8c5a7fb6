#include "frontend/imap/content/imap_page.h"

/* In the order of their bits, in which storage sends the texts of a row. */
static const struct {
    uint32_t column;
    size_t field; /* offset in struct imap_row */
} texts[] = {
    {FETCH_COL_ENVELOPE, offsetof(struct imap_row, envelope)},
    {FETCH_COL_BODY, offsetof(struct imap_row, body)},
    {FETCH_COL_BODYSTRUCTURE, offsetof(struct imap_row, bodystructure)},
    {FETCH_COL_HEADERS, offsetof(struct imap_row, headers)},
    {FETCH_COL_RECORD, offsetof(struct imap_row, record)},
    {FETCH_COL_CONTENT, offsetof(struct imap_row, content)},
    {FETCH_COL_PREVIEW, offsetof(struct imap_row, preview)},
};
#define N_TEXTS (sizeof(texts) / sizeof(texts[0]))

enum err imap_page_init(struct imap_page *p, const Pb__ReadFetchResult *r, struct slice attach, uint32_t columns)
{
    if (!fetch_columns_complete(r, columns) ||
        (r->content_offsets.len != 0 && r->content_offsets.len != r->rows * sizeof(uint32_t))) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *p = (struct imap_page){.r = r, .columns = columns, .attach = attach};
    for (unsigned id = 0; id < FETCH_N_COLUMNS; id++) {
        size_t width = fetch_column_width(id, columns);
        if (width > 0) {
            p->fixed[p->n_fixed].id = id;
            p->fixed[p->n_fixed].width = width;
            p->fixed[p->n_fixed++].values = fetch_column(r, id).data;
        }
    }
    p->overflow.rest = slice_make(r->overflow.data, r->overflow.len);
    p->overflow.more = slice_make(r->overflow_more.data, r->overflow_more.len);
    return OK;
}

/* row->values[FETCH_LENS] has a length for each text that was asked for. */
static enum err take_texts(struct imap_page *p, struct imap_row *row)
{
    const uint8_t *len = row->values[FETCH_LENS];
    for (size_t t = 0; t < N_TEXTS; t++) {
        if ((p->columns & texts[t].column) == 0) {
            continue;
        }
        uint32_t n = get_le32(len);
        if (n > p->attach.n - p->text_at) {
            return ERR_HERE(ERR_CORRUPT);
        }
        struct slice text = slice_make(p->attach.p + p->text_at, n);
        memcpy((char *)row + texts[t].field, &text, sizeof(text));
        p->text_at += n;
        len += fetch_columns[FETCH_LENS].bytes;
    }
    return OK;
}

enum err imap_page_row(struct imap_page *p, uint32_t i, struct imap_row *out)
{
    memset(out, 0, sizeof(*out));
    for (unsigned c = 0; c < p->n_fixed; c++) {
        out->values[p->fixed[c].id] = p->fixed[c].values + i * p->fixed[c].width;
    }
    out->uid = get_le32(out->values[FETCH_UID]);
    if (out->values[FETCH_FLAGS] != NULL) {
        out->flags = get_le64(out->values[FETCH_FLAGS]);
        TRY(imap_overflow_next(&p->overflow, out->flags, &out->overflow));
    }
    if (out->values[FETCH_MODSEQ] != NULL) {
        out->modseq = get_le64(out->values[FETCH_MODSEQ]);
    }
    if (out->values[FETCH_SIZE] != NULL) {
        out->size = get_le32(out->values[FETCH_SIZE]);
    }
    if (p->r->content_offsets.len != 0) {
        out->content_offset = get_le32(p->r->content_offsets.data + i * sizeof(uint32_t));
    }
    if (out->values[FETCH_LENS] != NULL) {
        return take_texts(p, out);
    }
    return OK;
}
