/* The entries of RFC 5464: each is whole and hangs at a folder, and the account's totals are their sum. */
#include "storage/check/check_internal.h"
#include "storage/mailbox/annotation.h"

struct annotation_walk {
    struct check_account *a;
    struct annotation_use sum;
    struct annotation_use totals;
};

static bool name_is_stored_form(struct slice name)
{
    for (size_t i = 0; i < name.n; i++) {
        if (name.p[i] != ascii_lower(name.p[i])) {
            return false;
        }
    }
    return metadata_name_is_valid(name);
}

/* A first piece needs its folder, and a later one needs a full piece before it. */
static enum err piece_has_owner(struct check_account *a, const struct key *prefix, struct slice rest, uint16_t number,
                                bool *out)
{
    struct key k = *prefix;
    struct slice value = {NULL, 0};
    uint32_t node = get_be32(rest.p);
    if (number > 0) {
        key_bytes(&k, rest.p, rest.n - 2);
        key_u16(&k, (uint16_t)(number - 1));
        TRY(check_get(a->run, &k, &value, out));
        *out = *out && value.n == KV_CHUNK_BYTES;
        return OK;
    }
    key_mailbox(&k, &a->run->store, a->id, ACCOUNT_NODES, node);
    TRY(check_get(a->run, &k, &value, out));
    *out = *out || node == 0;
    return OK;
}

static enum err annotation_row(void *ctx, const struct key *prefix, struct slice rest, struct slice value)
{
    struct annotation_walk *w = ctx;
    struct annotation_piece piece;
    bool held = false;
    if (rest.n == 0) {
        return annotation_totals_get(&w->a->run->store, w->a->id, &w->totals);
    }
    if (annotation_piece_decode(slice_sub(rest, 4, rest.n), &piece) != OK || !name_is_stored_form(piece.name)) {
        check_problem_row(w->a->run, prefix, rest, "an IMAP METADATA annotation cannot be read");
        return OK;
    }
    annotation_use_add(&w->sum, &piece, value);
    TRY(piece_has_owner(w->a, prefix, rest, piece.number, &held));
    if (!held) {
        check_problem_row(w->a->run, prefix, rest, "an IMAP METADATA annotation lacks its folder or its first piece");
    }
    return OK;
}

enum err check_annotations(struct check_account *a)
{
    struct key k;
    struct annotation_walk w = {.a = a};
    key_account(&k, &a->run->store, a->id, ACCOUNT_ANNOTATIONS);
    TRY(check_walk(a->run, &k, &w, annotation_row));
    if (w.sum.entries != w.totals.entries || w.sum.bytes != w.totals.bytes) {
        check_problem(a->run, &k, "an account's stored totals of IMAP METADATA annotations are wrong");
    }
    return OK;
}
