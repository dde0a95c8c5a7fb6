#include "frontend/source/source_busy.h"

#include "proto/base/piece.h"

#define BACKOFF_WORDS "backoff time:"

static const struct {
    const char *words;
    enum source_busy_kind kind;
} phrases[] = {
    {"throttled", SOURCE_THROTTLES},
    {"bandwidth limits", SOURCE_THROTTLES},
    {"too many simultaneous connections", SOURCE_THROTTLES},
    {"authenticated but not connected", SOURCE_DISCONNECTED},
    {"server unavailable", SOURCE_DISCONNECTED},
};

/* The text from these words on. Empty: it lacks them. */
static struct slice text_from(struct slice text, const char *words)
{
    while (text.n > 0 && !slice_istarts_with(text, words)) {
        text = slice_sub(text, 1, text.n);
    }
    return text;
}

/* "Request is throttled. Suggested Backoff Time: 299961 milliseconds" */
static uint64_t backoff_ms_of(struct slice text)
{
    uint64_t ms = 0;
    struct slice rest = slice_trim(slice_sub(text_from(text, BACKOFF_WORDS), strlen(BACKOFF_WORDS), text.n));
    return slice_u64(piece_cut(&rest, ' '), &ms) == OK ? ms : 0;
}

struct source_busy source_busy_of(struct slice text)
{
    for (size_t i = 0; i < sizeof(phrases) / sizeof(phrases[0]); i++) {
        if (text_from(text, phrases[i].words).n > 0) {
            return (struct source_busy){phrases[i].kind, backoff_ms_of(text)};
        }
    }
    return (struct source_busy){SOURCE_NOT_BUSY, 0};
}
