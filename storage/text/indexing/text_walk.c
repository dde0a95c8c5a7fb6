#include "storage/text/indexing/text_walk.h"

enum err text_walk_open(struct text_walk *w, const struct store *shard, struct account_id a, uint32_t first,
                        uint32_t last)
{
    struct key prefix;
    key_account(&prefix, shard, a, ACCOUNT_EMAILS);
    w->first = first;
    w->last = last;
    return scan_open(&w->scan, shard, &prefix);
}

static enum err next_row(struct text_walk *w, struct slice *out_rest)
{
    struct slice value;
    if (w->scan.positioned) {
        return scan_next(&w->scan, out_rest, &value);
    }
    struct key k = w->scan.prefix;
    key_u64(&k, w->first);
    return scan_seek(&w->scan, &k, out_rest, &value);
}

enum err text_walk_next(struct text_walk *w, uint32_t *out_email)
{
    struct slice rest;
    do {
        TRY(next_row(w, &rest));
    } while (rest.n != sizeof(uint64_t)); /* a further piece of a long record */
    if (get_be64(rest.p) > w->last) {
        return ERR_NOTFOUND;
    }
    *out_email = (uint32_t)get_be64(rest.p);
    return OK;
}

void text_walk_close(struct text_walk *w)
{
    scan_close(&w->scan);
}
