#include "frontend/filter/milter_link.h"

#include "proto/base/bytes.h"
#include "proto/base/explain.h"

#define VERSION_OLDEST 2
#define VERSION_WITH_DATA 4
#define VERSION_NEWEST 6
#define UNSENT_BYTES_MAX (32 * 1024)

/* All nine actions are offered, since libmilter hangs up if a milter has declared one that is not, even one that it
 * never uses. A change of the envelope then fails the one message (milter_draft.c). */
#define ALL_ACTIONS 0x1ff

/* What it may ask for, beside the bits in the table. It never sees unknown commands or refused recipients. */
enum {
    NO_UNKNOWN = 0x100,
    MAY_SKIP = 0x400,
    REFUSED_RCPTS = 0x800,
    NO_REPLY_UNKNOWN = 0x20000,
    LEADING_SPACE = 0x100000
};

static const struct {
    char letter;
    uint32_t unwanted;
    uint32_t unanswered;
} steps[] = {
    [MILTER_STEP_CONNECT] = {'C', 0x01, 0x1000},
    [MILTER_STEP_HELO] = {'H', 0x02, 0x2000},
    [MILTER_STEP_MAIL] = {'M', 0x04, 0x4000},
    [MILTER_STEP_RCPT] = {'R', 0x08, 0x8000},
    [MILTER_STEP_DATA] = {'T', 0x200, 0x10000},
    [MILTER_STEP_FIELD] = {'L', 0x20, 0x80},
    [MILTER_STEP_HEADER_END] = {'N', 0x40, 0x40000},
    [MILTER_STEP_BODY] = {'B', 0x10, 0x80000},
    [MILTER_STEP_END] = {'E', 0, 0},
};

/* --- packets --- */

static enum err explain_dial(struct milter_link *l, enum err e)
{
    if (e != OK) {
        return EXPLAIN(l->why, e, "%s", dial_failure(l->call->dial));
    }
    return OK;
}

static enum err link_flush(struct milter_link *l)
{
    if (l->unsent_bytes == 0) {
        return OK;
    }
    l->unsent_bytes = 0;
    return explain_dial(l, dial_flush(l->call->dial, filter_call_left_ms(l->call)));
}

/* Packets that are not answered leave together. */
static enum err link_write(struct milter_link *l, struct slice letters, struct slice data)
{
    uint8_t length[sizeof(uint32_t)];
    put_be32(length, (uint32_t)(letters.n + data.n));
    TRY(dial_write(l->call->dial, slice_make(length, sizeof(length))));
    TRY(dial_write(l->call->dial, letters));
    TRY(dial_write(l->call->dial, data));
    l->unsent_bytes += sizeof(length) + letters.n + data.n;
    if (l->unsent_bytes >= UNSENT_BYTES_MAX) {
        return link_flush(l);
    }
    return OK;
}

static enum err link_take(struct milter_link *l, struct milter_packet *out)
{
    dial_consume(l->call->dial, l->taken_bytes);
    l->taken_bytes = 0;
    struct slice input = dial_peek(l->call->dial);
    struct slice rest = input;
    if (milter_packet_take(&rest, out) != OK) {
        return EXPLAIN(l->why, ERR_HERE(ERR_PROTOCOL), "the reply is not a valid milter packet");
    }
    l->taken_bytes = input.n - rest.n;
    return OK;
}

/* A milter that reports progress without a pause would never meet the time-out of a read. */
static enum err link_fill(struct milter_link *l)
{
    uint64_t left_ms = filter_call_left_ms(l->call);
    if (left_ms == 1) {
        return EXPLAIN(l->why, ERR_TIMEOUT, "%s", err_text(ERR_TIMEOUT));
    }
    return explain_dial(l, dial_read(l->call->dial, left_ms));
}

enum err milter_link_read(struct milter_link *l, struct milter_packet *out)
{
    TRY(link_flush(l));
    do {
        TRY(link_take(l, out));
        if (out->reply == MILTER_INCOMPLETE) {
            TRY(link_fill(l));
        }
    } while (out->reply == MILTER_INCOMPLETE || out->reply == MILTER_PROGRESS);
    return OK;
}

/* --- steps --- */

static uint32_t steps_offered(void)
{
    uint32_t offered = NO_UNKNOWN | MAY_SKIP | REFUSED_RCPTS | NO_REPLY_UNKNOWN | LEADING_SPACE;
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        offered |= steps[i].unwanted | steps[i].unanswered;
    }
    return offered;
}

enum err milter_link_negotiate(struct milter_link *l)
{
    uint8_t offer[3 * sizeof(uint32_t)];
    struct milter_packet p;
    put_be32(offer, VERSION_NEWEST);
    put_be32(offer + 4, ALL_ACTIONS);
    put_be32(offer + 8, steps_offered());
    TRY(link_write(l, slice_str("O"), slice_make(offer, sizeof(offer))));
    enum err e = milter_link_read(l, &p);
    if (e != OK) { /* one that needs other actions hangs up */
        return EXPLAIN(l->why, e, ", before the milter had agreed to the actions that this server offers");
    }
    if (p.reply != MILTER_OPTIONS || p.version < VERSION_OLDEST || p.version > VERSION_NEWEST) {
        return EXPLAIN(l->why, ERR_HERE(ERR_PROTOCOL), "the milter does not support a protocol version from %d to %d",
                       VERSION_OLDEST, VERSION_NEWEST);
    }
    l->steps = p.steps;
    if (p.version < VERSION_WITH_DATA) {
        l->steps |= steps[MILTER_STEP_DATA].unwanted;
    }
    return OK;
}

bool milter_link_wants(const struct milter_link *l, enum milter_step step)
{
    return (l->steps & steps[step].unwanted) == 0;
}

bool milter_link_wants_space(const struct milter_link *l)
{
    return (l->steps & LEADING_SPACE) != 0;
}

enum err milter_link_define(struct milter_link *l, enum milter_step step, struct slice macros)
{
    const char letters[] = {'D', steps[step].letter};
    return link_write(l, slice_make(letters, sizeof(letters)), macros);
}

enum err milter_link_request(struct milter_link *l, enum milter_step step, struct slice data, struct milter_packet *out)
{
    *out = (struct milter_packet){.reply = MILTER_CONTINUE};
    if (!milter_link_wants(l, step)) {
        return OK;
    }
    TRY(link_write(l, slice_make(&steps[step].letter, 1), data));
    if ((l->steps & steps[step].unanswered) != 0) {
        return OK;
    }
    return milter_link_read(l, out);
}

/* The milter has given its verdict, so it does not matter whether it still listens. */
void milter_link_quit(struct milter_link *l)
{
    if (link_write(l, slice_str("Q"), slice_str("")) == OK) {
        (void)!link_flush(l);
    }
}
