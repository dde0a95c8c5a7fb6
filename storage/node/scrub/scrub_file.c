#include "storage/node/scrub/scrub_file.h"

#include <inttypes.h>

#include "proto/base/hex.h"
#include "proto/base/piece.h"

#define FORMAT 1

static enum err line_put(const char *name, const uint64_t *numbers, size_t n, struct buf *out)
{
    TRY(buf_append_str(out, name));
    for (size_t i = 0; i < n; i++) {
        TRY(buf_printf(out, " %" PRIu64, numbers[i]));
    }
    return buf_append_str(out, "\n");
}

enum err scrub_file_encode(const struct scrub_state *state, const bool *damaged, struct buf *out)
{
    const struct scrub_pass *last = &state->last;
    const struct scrub_pass *pass = &state->pass;
    TRY(line_put("pillarbox-scrub", (uint64_t[]){FORMAT}, 1, out));
    TRY(line_put("since", (uint64_t[]){state->complete_ms, state->since_ms}, 2, out));
    TRY(line_put("last", (uint64_t[]){last->started_ms, last->ended_ms, last->bytes, last->found}, 4, out));
    TRY(line_put("pass", (uint64_t[]){pass->started_ms, state->shard.v, pass->bytes, pass->found, state->skipped}, 5,
                 out));
    for (uint64_t shard = 0; shard <= SHARDS_MAX; shard++) {
        if (damaged[shard]) {
            TRY(line_put("damaged", &shard, 1, out));
        }
    }
    return OK;
}

static enum err line_take(struct slice *io_text, const char *name, size_t n, uint64_t *out_numbers)
{
    struct slice line = piece_cut(io_text, '\n');
    bool good = slice_eq_str(piece_cut(&line, ' '), name);
    for (size_t i = 0; i < n; i++) {
        good = good && slice_u64(piece_cut(&line, ' '), &out_numbers[i]) == OK;
    }
    if (!good || line.n > 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

static enum err damaged_take(struct slice text, bool *out_damaged)
{
    while (text.n > 0) {
        uint64_t shard;
        TRY(line_take(&text, "damaged", 1, &shard));
        if (shard > SHARDS_MAX) {
            return ERR_HERE(ERR_CORRUPT);
        }
        out_damaged[shard] = true;
    }
    return OK;
}

enum err scrub_file_decode(struct slice text, struct scrub_state *out, bool *out_damaged)
{
    uint64_t format;
    uint64_t since[2];
    uint64_t last[4];
    uint64_t pass[5];
    TRY(line_take(&text, "pillarbox-scrub", 1, &format));
    TRY(line_take(&text, "since", 2, since));
    TRY(line_take(&text, "last", 4, last));
    TRY(line_take(&text, "pass", 5, pass));
    if (format != FORMAT || pass[1] > SHARDS_MAX + 1) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(damaged_take(text, out_damaged));
    *out =
        (struct scrub_state){.complete_ms = since[0],
                             .since_ms = since[1],
                             .last = {.started_ms = last[0], .ended_ms = last[1], .bytes = last[2], .found = last[3]},
                             .pass = {.started_ms = pass[0], .bytes = pass[2], .found = pass[3]},
                             .shard = {(uint32_t)pass[1]},
                             .skipped = pass[4] != 0};
    return OK;
}

enum err scrub_position_encode(const struct scrub_position *position, struct buf *out)
{
    char key[2 * sizeof(position->key)];
    const uint64_t numbers[] = {position->started_ms, position->shard.v, position->bytes, position->found};
    hex_encode(slice_make(position->key, position->key_n), key);
    TRY(line_put("pillarbox-scrub-position", (uint64_t[]){FORMAT}, 1, out));
    TRY(line_put("replica", numbers, 4, out));
    TRY(buf_append(out, key, 2 * position->key_n));
    return buf_append_str(out, "\n");
}

enum err scrub_position_decode(struct slice text, struct scrub_position *out)
{
    uint64_t format;
    uint64_t numbers[4];
    TRY(line_take(&text, "pillarbox-scrub-position", 1, &format));
    TRY(line_take(&text, "replica", 4, numbers));
    const bool ends_line = text.n > 0 && text.p[text.n - 1] == '\n';
    const struct slice key = piece_cut(&text, '\n');
    struct scrub_position position = {.started_ms = numbers[0],
                                      .shard = {(uint32_t)numbers[1]},
                                      .bytes = numbers[2],
                                      .found = numbers[3],
                                      .key_n = key.n / 2};
    if (format != FORMAT || numbers[1] > SHARDS_MAX || !ends_line || key.n > 2 * sizeof(position.key) ||
        !hex_decode(key, position.key)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = position;
    return OK;
}
