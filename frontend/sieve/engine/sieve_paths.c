/* Finds the actions that a program can reach, for any message. Jumps only go forward, so one pass follows all paths. */
#include "frontend/sieve/engine/sieve_program.h"
#include "proto/base/scope.h"

/* What a path that has stored nothing has done. A set of such paths has a bit for each of the four combinations. */
#define PATH_REDIRECTS 1u
#define PATH_CANCELS_KEEP 2u
#define PATH_BOTH (PATH_REDIRECTS | PATH_CANCELS_KEEP)

struct paths {
    struct reader code;
    uint8_t *jumped; /* the sets that arrive by jumps, by the number of bytes that are left behind their target */
    uint8_t here;
    uint8_t ended;
};

static uint8_t paths_after(uint8_t set, unsigned effects)
{
    unsigned after = 0;
    for (unsigned path = 0; path <= PATH_BOTH; path++) {
        after |= ((unsigned)set >> path & 1u) << (path | effects);
    }
    return (uint8_t)after;
}

static void paths_take_command(struct paths *p, struct slice name, bool copy)
{
    if (slice_ieq_str(name, "keep") || slice_ieq_str(name, "fileinto")) {
        p->here = 0;
    } else if (slice_ieq_str(name, "redirect")) {
        p->here = paths_after(p->here, copy ? PATH_REDIRECTS : PATH_BOTH);
    } else if (slice_ieq_str(name, "discard")) {
        p->here = paths_after(p->here, PATH_CANCELS_KEEP);
    } else if (slice_ieq_str(name, "include")) {
        p->ended |= paths_after(p->here, PATH_BOTH);
    } else if (slice_ieq_str(name, "stop") || slice_ieq_str(name, "return") || slice_ieq_str(name, "break")) {
        p->ended |= p->here;
        p->here = 0;
    }
}

/* A block may be passed over, so it counts as a jump to its end. */
static enum err paths_take_operation(struct paths *p)
{
    uint8_t operation = reader_u8(&p->code);
    if (operation <= SIEVE_OP_BLOCK) {
        const struct sieve_skipped_call call = sieve_program_skip_call(&p->code, "copy");
        paths_take_command(p, call.name, call.tagged);
    }
    if (operation == SIEVE_OP_BLOCK || operation >= SIEVE_OP_JUMP) {
        uint32_t distance = reader_le32(&p->code);
        if (distance > reader_left(&p->code)) {
            return ERR_HERE(ERR_CORRUPT);
        }
        p->jumped[reader_left(&p->code) - distance] |= p->here;
    }
    if (operation == SIEVE_OP_JUMP) {
        p->here = 0;
    }
    if (p->code.failed) {
        return ERR_HERE(ERR_CORRUPT);
    }
    p->here |= p->jumped[reader_left(&p->code)];
    return OK;
}

enum err sieve_program_may_only_redirect(struct slice program, bool *out)
{
    SCOPED_ARENA(arena, SIEVE_ARENA_BYTES);
    struct paths p = {.code = reader_make(slice_sub(program, SIEVE_PROGRAM_HEAD_BYTES, program.n)),
                      .jumped = arena_zalloc(&arena, program.n + 1),
                      .here = 1};
    TRY_ALLOC(p.jumped);
    while (reader_left(&p.code) > 0) {
        TRY(paths_take_operation(&p));
    }
    *out = ((p.here | p.ended) >> PATH_BOTH & 1) != 0;
    return OK;
}
