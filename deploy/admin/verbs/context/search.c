#include "deploy/admin/verbs/context/search.h"

#include <ctype.h>

#include "deploy/admin/verbs/context/note.h"
#include "deploy/admin/verbs/context/param.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/idn.h"
#include "proto/message/normal.h"
#include "proto/message/utf8.h"

#define SEARCH_WORDS_BYTES_MAX 1000
#define SEARCH_SCRATCH_BYTES (64 * 1024 * 1024)
#define SEARCH_LABELS_MAX 50 /* Decoding is expensive, so a text's further labels are compared only as written. */
#define SEARCH_LABEL_START "xn--"

/* A text that is not UTF-8 stays as it is. */
static enum err search_fold(struct arena *arena, struct slice text, struct slice *out)
{
    const enum err e = normal_casefold(arena, text, out);
    if (e == ERR_INVAL) {
        *out = text;
        return OK;
    }
    return e;
}

static enum err search_label_append(struct arena *arena, struct slice label, struct buf *out)
{
    struct slice decoded;
    const enum err e = idn_to_unicode(arena, label, &decoded);
    if (e == ERR_INVAL) {
        return buf_append_slice(out, label);
    }
    TRY(e);
    TRY(search_fold(arena, decoded, &decoded));
    return buf_append_slice(out, decoded);
}

static enum err search_labels_decode(struct arena *arena, struct slice rest, struct buf *out)
{
    for (size_t labels = 0; labels < SEARCH_LABELS_MAX; labels++) {
        const uint8_t *label = memmem(rest.p, rest.n, SEARCH_LABEL_START, strlen(SEARCH_LABEL_START));
        if (label == NULL) {
            break;
        }
        const size_t start = (size_t)(label - rest.p);
        size_t end = start;
        while (end < rest.n && (rest.p[end] == '-' || isalnum(rest.p[end]))) {
            end++;
        }
        TRY(buf_append(out, rest.p, start));
        TRY(search_label_append(arena, slice_make(label, end - start), out));
        rest = slice_sub(rest, end, rest.n);
    }
    return buf_append_slice(out, rest);
}

static enum err search_prepare(struct arena *arena, struct slice text, struct verb_search *out)
{
    SCOPED_BUF(decoded, SEARCH_SCRATCH_BYTES);
    struct slice folded = {.n = 0};
    if (text.n > 0) {
        TRY(search_fold(arena, text, &folded));
    }
    if (folded.n == 0) {
        *out = (struct verb_search){slice_str(""), slice_str("")};
        return OK;
    }
    TRY(search_labels_decode(arena, folded, &decoded));
    const void *kept = arena_dup(arena, buf_slice(&decoded).p, decoded.len);
    TRY_ALLOC(kept);
    *out = (struct verb_search){folded, slice_make(kept, decoded.len)};
    return OK;
}

enum err verb_search_take(struct verb *v, struct arena *arena, struct verb_search *out)
{
    const struct slice given = slice_trim(slice_str(verb_text_or(v, "search", "")));
    enum utf8_stop stop;
    if (given.n > SEARCH_WORDS_BYTES_MAX || utf8_valid_bytes(given, &stop) < given.n) {
        return verb_refuse(
            v, "search",
            CODED("deleted.bad_search", "the words to search for must be valid UTF-8 of at most 1000 bytes"));
    }
    return search_prepare(arena, given, out);
}

static bool search_has_words(struct slice text, struct slice words)
{
    while (words.n > 0) {
        const struct slice word = piece_cut(&words, ' ');
        if (memmem(text.p, text.n, word.p, word.n) == NULL) {
            return false;
        }
    }
    return true;
}

enum err verb_search_matches(const struct verb_search *words, struct slice text, bool *out)
{
    SCOPED_ARENA(scratch, SEARCH_SCRATCH_BYTES);
    struct verb_search in;
    TRY(search_prepare(&scratch, text, &in));
    *out = search_has_words(in.as_written, words->as_written) || search_has_words(in.in_unicode, words->in_unicode);
    return OK;
}
