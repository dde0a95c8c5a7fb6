/* foreverypart [:name <name>] <block> (RFC 5703, 3) */
#include "frontend/sieve/calls/mail_call.h"

/* Each loop within another multiplies the work. */
#define LOOPS_MAX 4
#define ROUND_STEPS 50

static const struct sieve_tag foreverypart_tags[] = {
    {.name = "name", .type = SIEVE_CONSTANT},
    {.name = NULL},
};

static enum err loop_depth_check(struct sieve_call *call, uint32_t loops_around)
{
    if (loops_around >= LOOPS_MAX) {
        return sieve_fail(call, "loops cannot be nested more than %d deep", LOOPS_MAX);
    }
    return OK;
}

static enum err foreverypart_check(struct sieve_call *call)
{
    return loop_depth_check(call, sieve_call_loops_around(call));
}

/* The outermost loop begins with the message itself. One inside it walks what is inside of the outer loop's part. */
static enum err foreverypart_walk(struct sieve_call *call, struct sieve_loop outer, struct sieve_loop *loop)
{
    struct sieve_mail *mail;
    uint32_t end;
    TRY(sieve_call_mail(call, &mail));
    TRY(sieve_mail_part_end(mail, outer.part, &end));
    bool go_on = true;
    for (uint32_t part = outer.part + (outer.depth > 0); part < end && go_on; part++) {
        *loop = (struct sieve_loop){.depth = outer.depth + 1, .part = part};
        TRY(sieve_charge(call, ROUND_STEPS));
        TRY(sieve_block_run(call, &go_on));
    }
    return OK;
}

static enum err foreverypart_run(struct sieve_call *call)
{
    struct sieve_loop *loop;
    TRY(sieve_call_loop(call, &loop));
    TRY(loop_depth_check(call, loop->depth));
    struct sieve_loop outer = *loop;
    enum err err = foreverypart_walk(call, outer, loop);
    *loop = outer;
    return err;
}

SIEVE_COMMAND(foreverypart) = {
    .name = "foreverypart",
    .extension = SIEVE_EXT_FOREVERYPART,
    .tags = {foreverypart_tags},
    .block = SIEVE_LOOP,
    .check = foreverypart_check,
    .run = foreverypart_run,
};
