#include "storage/driver/mover.h"

#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "replication/log/body.h"
#include "storage/driver/mover_load.h"
#include "storage/driver/mover_make.h"
#include "storage/mailbox/secret.h"

void mover_init(struct mover *m, struct shard_id from, struct account_id account, uint32_t shards)
{
    memset(m, 0, sizeof(*m));
    m->from = from;
    m->account = account;
    m->shards = shards;
}

void mover_request_init(struct mover_request *r)
{
    memset(r, 0, sizeof(*r));
    buf_init(&r->op, SIZE_MAX / 2);
    buf_init(&r->body, SIZE_MAX / 2);
}

void mover_request_fini(struct mover_request *r)
{
    buf_fini(&r->op);
    buf_fini(&r->body);
}

/* --- phases: MOVER_SEND with a request, MOVER_WAIT for what is out, MOVER_OVER: this phase is done --- */

typedef enum err phase_fn(struct mover *m, const struct store *s, const struct move_row *row, struct mover_request *out,
                          enum mover_next *next);

/* The next step, once all requests that are out are answered. */
static enum mover_next when_answered(const struct mover *m, enum mover_next then)
{
    if (m->out > 0) {
        return MOVER_WAIT;
    }
    return then;
}

static enum err mover_begin(struct mover *m, const struct move_row *row, struct mover_request *out,
                            enum mover_next *next)
{
    if (m->begun) {
        *next = MOVER_OVER;
        return OK;
    }
    *next = when_answered(m, MOVER_SEND);
    if (*next != MOVER_SEND) {
        return OK;
    }
    return mover_make_begin(m, row, out);
}

/* The first email after the last one sent. ERR_NOTFOUND. */
static enum err next_email(const struct mover *m, const struct store *s, uint64_t *out)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&prefix, s, m->account, ACCOUNT_EMAILS);
    struct key at = prefix;
    key_u64(&at, m->email + 1);
    TRY(scan_open(&sc, s, &prefix));
    TRY(scan_seek(&sc, &at, &rest, &value));
    if (rest.n != 8) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = get_be64(rest.p);
    return OK;
}

static enum err mover_emails(struct mover *m, const struct store *s, const struct move_row *row,
                             struct mover_request *out, enum mover_next *next)
{
    uint64_t email;
    enum err e = next_email(m, s, &email);
    if (e == ERR_NOTFOUND) {
        *next = when_answered(m, MOVER_OVER);
        return OK;
    }
    TRY(e);
    if (email != m->staged_email) { /* the one before is sent, or has died half staged: then its reservation expires */
        m->staged_email = email;
        m->staged_index = 0;
        m->staged = 0;
        m->loaded_staged = MOVER_LOAD_BYTES;
    }
    mover_load_email(m, s, email);
    TRY(mover_make_email(m, s, row, email, out));
    if (out->alone && m->out > 0) {
        *next = MOVER_WAIT; /* large bodies go one at a time */
        return OK;
    }
    *next = MOVER_SEND;
    if (out->method == METHOD_ARRIVE_EMAIL) {
        m->email = email;
    }
    return OK;
}

static enum err mover_keep(struct mover *m, const struct store *s, const struct move_row *row,
                           struct mover_request *out, enum mover_next *next)
{
    if (m->kept) {
        *next = when_answered(m, MOVER_OVER);
        return OK;
    }
    *next = MOVER_SEND;
    return mover_make_keep(m, s, row, out);
}

static enum err mover_rows(struct mover *m, const struct store *s, const struct move_row *row,
                           struct mover_request *out, enum mover_next *next)
{
    if (!m->all_rows) {
        TRY(mover_make_rows(m, s, row, out, &m->all_rows));
    }
    *next = MOVER_SEND;
    if (m->all_rows) {
        *next = when_answered(m, MOVER_OVER);
    }
    return OK;
}

static enum err mover_ready(struct mover *m, const struct store *s, const struct move_row *row,
                            struct mover_request *out, enum mover_next *next)
{
    if (m->ready) {
        *next = MOVER_OVER;
        return OK;
    }
    *next = MOVER_SEND;
    return mover_make_ready(m, s, row, out);
}

/* Runs phases until one has something to do. */
static enum err mover_run(struct mover *m, const struct store *s, const struct move_row *row, phase_fn *const *phases,
                          size_t n, struct mover_request *out, enum mover_next *next)
{
    TRY(mover_begin(m, row, out, next));
    for (size_t i = 0; *next == MOVER_OVER && i < n; i++) {
        TRY(phases[i](m, s, row, out, next));
    }
    return OK;
}

/* --- states --- */

/* Asks the source to bring the move to another state. */
static enum err mover_step(struct mover *m, uint32_t to, struct mover_request *out, enum mover_next *next)
{
    *next = when_answered(m, MOVER_SEND);
    if (*next != MOVER_SEND) {
        return OK;
    }
    return mover_make_step(m, to, false, out);
}

/* The source refuses the fence while uploads run, until MOVER_UPLOADS_MS_MAX are over. */
static enum err mover_fence(struct mover *m, uint64_t now_ms, struct mover_request *out, enum mover_next *next)
{
    bool force = m->locked_ms != 0 && now_ms > m->locked_ms + MOVER_UPLOADS_MS_MAX;
    *next = when_answered(m, MOVER_SEND);
    if (*next != MOVER_SEND) {
        return OK;
    }
    return mover_make_step(m, MOVE_FENCED, force, out);
}

static enum err mover_copying(struct mover *m, const struct store *s, const struct move_row *row, uint64_t now_ms,
                              struct mover_request *out, enum mover_next *next)
{
    static phase_fn *const phases[] = {mover_emails};
    struct account_row account;
    bool nowhere = m->shards != 0 && row->to >= m->shards;
    enum err e = account_get(s, m->account, &account);
    TRY(store_optional(e));
    if (e == ERR_NOTFOUND || account.state != ACCOUNT_LIVE || nowhere) {
        return mover_step(m, MOVE_ABORTING, out, next);
    }
    TRY(mover_run(m, s, row, phases, 1, out, next));
    if (*next != MOVER_OVER) {
        return OK;
    }
    return mover_fence(m, now_ms, out, next);
}

static enum err mover_fenced(struct mover *m, const struct store *s, const struct move_row *row, uint64_t now_ms,
                             struct mover_request *out, enum mover_next *next)
{
    static phase_fn *const phases[] = {mover_emails, mover_keep, mover_rows, mover_ready};
    if (now_ms > row->state_ms + MOVER_FENCE_MS_MAX) {
        return mover_step(m, MOVE_ABORTING, out, next);
    }
    if (m->begun && m->ready) {
        return mover_step(m, MOVE_SEALED, out, next);
    }
    TRY(mover_run(m, s, row, phases, sizeof(phases) / sizeof(phases[0]), out, next));
    if (*next != MOVER_OVER) {
        return OK;
    }
    return mover_step(m, MOVE_SEALED, out, next);
}

static enum err mover_sealed(struct mover *m, const struct store *s, const struct move_row *row,
                             struct mover_request *out, enum mover_next *next)
{
    struct secret secret;
    /* An older program may have purged the account during a long outage, and its name with it. The directory then keeps
     * this shard, which forwards. */
    if (m->activated && (m->named || secret_get(s, m->account, &secret) == ERR_NOTFOUND)) {
        return mover_step(m, MOVE_OVER, out, next);
    }
    *next = when_answered(m, MOVER_SEND);
    if (*next != MOVER_SEND) {
        return OK;
    }
    if (m->activated) {
        return mover_make_name(m, s, row, out);
    }
    return mover_make_end(m, row, PB__OP_ARRIVE_END__HOW__ACTIVATE, out);
}

static enum err mover_aborting(struct mover *m, const struct move_row *row, struct mover_request *out,
                               enum mover_next *next)
{
    if (m->cancelled) {
        return mover_step(m, MOVE_OVER, out, next);
    }
    *next = when_answered(m, MOVER_SEND);
    if (*next != MOVER_SEND) {
        return OK;
    }
    return mover_make_end(m, row, PB__OP_ARRIVE_END__HOW__CANCEL, out);
}

/* Starts over when this is another move than the one driven so far. Requests that are out will still be answered. */
static void mover_meet(struct mover *m, const struct move_row *row)
{
    if (memcmp(m->id, row->id, sizeof(m->id)) == 0) {
        return;
    }
    uint32_t out = m->out;
    bool alone = m->alone;
    mover_init(m, m->from, m->account, m->shards);
    m->out = out;
    m->alone = alone;
    memcpy(m->id, row->id, sizeof(m->id));
}

static enum err mover_drive(struct mover *m, const struct store *s, const struct move_row *row, uint64_t now_ms,
                            struct mover_request *out, enum mover_next *next)
{
    switch (row->state) {
    case MOVE_COPYING:
        return mover_copying(m, s, row, now_ms, out, next);
    case MOVE_FENCED:
        return mover_fenced(m, s, row, now_ms, out, next);
    case MOVE_SEALED:
        return mover_sealed(m, s, row, out, next);
    default:
        return mover_aborting(m, row, out, next);
    }
}

enum err mover_next(struct mover *m, const struct store *source, uint64_t now_ms, struct mover_request *out,
                    enum mover_next *out_next)
{
    struct move_row row;
    enum err e = move_get(source, m->account, &row);
    if (e == ERR_NOTFOUND) {
        *out_next = when_answered(m, MOVER_OVER);
        return OK;
    }
    TRY(e);
    mover_meet(m, &row);
    *out_next = MOVER_WAIT;
    if (m->alone) {
        return OK;
    }
    buf_reset(&out->op);
    buf_reset(&out->body);
    out->staged_index = 0;
    out->staged_raw_bytes = 0;
    out->own_id = false;
    out->alone = true;
    TRY(mover_drive(m, source, &row, now_ms, out, out_next));
    if (*out_next == MOVER_SEND) {
        m->out++;
        m->alone = out->alone;
    }
    return OK;
}

/* --- answers --- */

static bool begin_answered(struct mover *m, struct slice result)
{
    Pb__OpArriveBeginResult *r = pb__op_arrive_begin_result__unpack(NULL, result.n, result.p);
    if (r == NULL) {
        return false;
    }
    m->begun = r->last_email != UINT64_MAX && r->cursor.len <= sizeof(m->cursor);
    if (m->begun) {
        m->email = r->last_email;
        m->ready = r->ready;
        m->kept = m->all_rows = false;
        m->keep = m->emails = m->rows = 0;
        m->crc = 0;
        m->cursor_bytes = (uint32_t)r->cursor.len;
        if (r->cursor.len > 0) {
            memcpy(m->cursor, r->cursor.data, r->cursor.len);
        }
        m->counted = r->cursor.len == 0;
        m->staged_index = m->staged = 0;
    }
    pb__op_arrive_begin_result__free_unpacked(r, NULL);
    return m->begun;
}

static void keep_answered(struct mover *m, struct slice result)
{
    Pb__OpArriveKeepResult *r = pb__op_arrive_keep_result__unpack(NULL, result.n, result.p);
    if (r == NULL || r->more) {
        m->kept = false; /* more is left to drop: repeat the phase, which is harmless */
        m->keep = m->emails = 0;
    }
    if (r != NULL) {
        pb__op_arrive_keep_result__free_unpacked(r, NULL);
    }
}

static bool stage_answered(struct mover *m, struct slice result)
{
    Pb__OpStageBeginResult *r = pb__op_stage_begin_result__unpack(NULL, result.n, result.p);
    if (r == NULL) {
        return false;
    }
    m->staged_index = r->staged_index;
    m->staged = 0;
    pb__op_stage_begin_result__free_unpacked(r, NULL);
    return true;
}

static bool end_answered(struct mover *m, const struct mover_request *r, struct slice result)
{
    Pb__OpArriveEndResult *position = pb__op_arrive_end_result__unpack(NULL, result.n, result.p);
    if (position == NULL) {
        return false;
    }
    m->arrival_shard = position->shard;
    m->arrival_index = position->index;
    pb__op_arrive_end_result__free_unpacked(position, NULL);
    m->ready = m->ready || r->how == PB__OP_ARRIVE_END__HOW__READY;
    m->activated = m->activated || r->how == PB__OP_ARRIVE_END__HOW__ACTIVATE;
    m->cancelled = m->cancelled || r->how == PB__OP_ARRIVE_END__HOW__CANCEL;
    return true;
}

static bool request_answered(struct mover *m, const struct mover_request *r, struct slice result)
{
    switch ((unsigned)r->method) {
    case METHOD_ARRIVE_BEGIN:
        return begin_answered(m, result);
    case METHOD_ARRIVE_KEEP:
        keep_answered(m, result);
        return true;
    case METHOD_STAGE_BEGIN:
        return stage_answered(m, result);
    case METHOD_STAGE_CHUNK:
        m->staged += repl_piece_span((uint32_t)r->body.len, r->staged_raw_bytes);
        return true;
    case METHOD_ARRIVE_END:
        return end_answered(m, r, result);
    case METHOD_DIR_ACCOUNT_MOVE:
        m->named = true;
        return true;
    default:
        return true;
    }
}

bool mover_answered(struct mover *m, const struct mover_request *r, enum err status, struct slice result,
                    uint64_t now_ms)
{
    m->out--;
    m->alone = m->alone && !r->alone;
    if (memcmp(m->id, r->of, sizeof(m->id)) != 0) {
        return true; /* the answer to a request of an earlier move */
    }
    bool no_name = r->method == METHOD_DIR_ACCOUNT_MOVE &&
                   status == ERR_INVAL; /* the directory has no such name: nothing has to follow the account */
    if (status == OK || no_name) {
        return request_answered(m, r, result);
    }
    if (r->method == METHOD_MOVE_STEP) {
        if (status == ERR_LOCKED && m->locked_ms == 0) {
            m->locked_ms = now_ms;
        }
        return status == ERR_STALE; /* a refused step is no failure: the row says what is next */
    }
    m->begun = false; /* ask the destination again how far it is */
    m->ready = false;
    return false;
}
