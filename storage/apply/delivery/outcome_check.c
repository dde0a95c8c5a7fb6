#include "storage/apply/delivery/journal_copies.h"
#include "storage/apply/delivery/outcome.h"
#include "storage/apply/delivery/sending.h"

/* Of the message Outcome. */
#define OUTCOME_FIELD_MESSAGE 4
#define OUTCOME_FIELD_OTHERWISE 6
#define OUTCOME_FIELD_BEYOND 8
#define OUTCOME_FIELD_PENDING_COPIES 9
#define OUTCOME_DEPTH_MAX 2 /* the `beyond` of an `otherwise` */

#define WIRE_VARINT 0
#define WIRE_FIXED64 1
#define WIRE_BYTES 2

/* --- before it is unpacked --- */

/* Reads one field of a packed outcome. */
static enum err outcome_field_next(struct reader *r, unsigned *out_field, struct slice *out_value)
{
    uint64_t tag = reader_varint(r);
    uint64_t field = tag >> 3;
    if (tag == (OUTCOME_FIELD_MESSAGE << 3 | WIRE_FIXED64)) {
        *out_value = reader_bytes(r, 8);
    } else if (tag == (OUTCOME_FIELD_PENDING_COPIES << 3 | WIRE_VARINT)) {
        (void)reader_varint(r);
        *out_value = slice_str("");
    } else if ((tag & 7) == WIRE_BYTES && field <= OUTCOME_FIELD_BEYOND) {
        *out_value = reader_bytes(r, reader_varint(r));
    } else {
        return ERR_INVAL;
    }
    if (r->failed) {
        return ERR_INVAL;
    }
    *out_field = (unsigned)field;
    return OK;
}

/* protobuf-c follows nested messages to any depth on the stack. It also merges a message that comes twice, at a cost
 * that grows with the square of their number. So both are refused first. */
static enum err check_outcome_nesting(struct slice packed, unsigned depth)
{
    struct reader r = reader_make(packed);
    bool seen[OUTCOME_FIELD_BEYOND + 1] = {false};
    while (reader_left(&r) > 0) {
        unsigned field;
        struct slice value;
        TRY(outcome_field_next(&r, &field, &value));
        if (field != OUTCOME_FIELD_OTHERWISE && field != OUTCOME_FIELD_BEYOND) {
            continue;
        }
        if (seen[field] || depth == OUTCOME_DEPTH_MAX) {
            return ERR_INVAL;
        }
        seen[field] = true;
        TRY(check_outcome_nesting(value, depth + 1));
    }
    return OK;
}

/* --- one outcome --- */

static enum err check_outcome_keys(const Pb__Outcome *o)
{
    bool fit = o->count == NULL || o->count->key.len == OUTCOME_KEY_BYTES;
    for (size_t i = 0; i < o->n_dup_records; i++) {
        fit = fit && o->dup_records[i]->key.len == OUTCOME_KEY_BYTES;
    }
    for (size_t i = 0; i < o->n_unless; i++) {
        fit = fit && o->unless[i].len == OUTCOME_KEY_BYTES;
    }
    if (!fit) {
        return ERR_INVAL;
    }
    return OK;
}

static enum err check_outcome_mails(const Pb__Outcome *o, uint32_t body_bytes)
{
    size_t parcels = 0;
    for (size_t i = 0; i < o->n_mails; i++) {
        if (o->mails[i]->n_parcels == 0) {
            return ERR_INVAL;
        }
        TRY(sending_check_mail(o->mails[i], body_bytes));
        parcels += o->mails[i]->n_parcels - journal_is_copy(o->mails[i]);
    }
    if (o->n_mails > OUTCOME_MAILS_MAX || parcels > OUTCOME_PARCELS_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

/* Checks what an outcome does itself. Bad names of mailboxes and keywords are no reason to refuse mail: INBOX stands in
 * for the first, and the second are left out. */
static enum err check_outcome_actions(const Pb__Outcome *o, uint32_t body_bytes)
{
    if (o->n_copies > OUTCOME_COPIES_MAX || o->n_dup_records > OUTCOME_DUP_RECORDS_MAX ||
        o->n_unless > OUTCOME_DUP_RECORDS_MAX) {
        return ERR_LIMIT;
    }
    for (size_t i = 0; i < o->n_copies; i++) {
        if (o->copies[i]->special_use > SPECIAL_USE_TRASH) {
            return ERR_INVAL;
        }
    }
    TRY(check_outcome_keys(o));
    return check_outcome_mails(o, body_bytes);
}

/* An outcome and its `beyond`. */
static enum err check_counted_outcome(const Pb__Outcome *o, uint32_t body_bytes)
{
    TRY(check_outcome_actions(o, body_bytes));
    if (o->beyond == NULL) {
        return OK;
    }
    if (o->beyond->n_unless > 0 || o->beyond->otherwise != NULL || o->beyond->count != NULL ||
        o->beyond->beyond != NULL) {
        return ERR_INVAL;
    }
    return check_outcome_actions(o->beyond, body_bytes);
}

static enum err check_whole_outcome(const Pb__Outcome *o, uint32_t body_bytes)
{
    TRY(check_counted_outcome(o, body_bytes));
    if (o->otherwise == NULL) {
        return OK;
    }
    if (o->otherwise->n_unless > 0 || o->otherwise->otherwise != NULL) {
        return ERR_INVAL;
    }
    return check_counted_outcome(o->otherwise, body_bytes);
}

enum err outcome_unpack(struct arena *arena, const Pb__Recipient *r, uint32_t body_bytes, const Pb__Outcome **out)
{
    ProtobufCMessage *m;
    TRY(check_outcome_nesting(pb_slice(r->outcome), 0));
    TRY(pb_unpack(&pb__outcome__descriptor, pb_slice(r->outcome), arena, &m));
    TRY(check_whole_outcome((const Pb__Outcome *)m, body_bytes));
    *out = (const Pb__Outcome *)m;
    return OK;
}

/* --- a request --- */

struct outcome_reading {
    struct arena *arena;
    uint32_t body_bytes;
    size_t load; /* of the outcomes so far */
};

enum err outcome_fallback(struct arena *arena, const Pb__Recipient *r, Pb__Recipient *out)
{
    ProtobufCMessage *actor;
    TRY(pb_unpack(&pb__actor__descriptor, pb_slice(r->post->actor), arena, &actor));
    if (!r->has_outcome || r->post->shard == 0 || r->post->shard > SHARDS_MAX || ((Pb__Actor *)actor)->account == 0) {
        return ERR_INVAL;
    }
    Pb__Recipient fallback = *r;
    fallback.account = ((Pb__Actor *)actor)->account;
    fallback.outcome = r->post->fallback;
    fallback.post = NULL;
    *out = fallback;
    return OK;
}

static enum err check_fallback(const struct outcome_reading *rd, const Pb__Recipient *r)
{
    Pb__Recipient fallback;
    const Pb__Outcome *unused;
    TRY(outcome_fallback(rd->arena, r, &fallback));
    return outcome_unpack(rd->arena, &fallback, rd->body_bytes, &unused);
}

static enum err outcome_read(struct outcome_reading *rd, const Pb__Recipient *r, const Pb__Outcome **out)
{
    if (r->post != NULL) {
        TRY(check_fallback(rd, r));
    }
    if (!r->has_outcome) {
        return OK;
    }
    TRY(outcome_unpack(rd->arena, r, rd->body_bytes, out));
    rd->load += outcome_load(*out);
    return OK;
}

static enum err outcomes_read_handoff(struct outcome_reading *rd, const Pb__Handoff *h)
{
    for (size_t i = 0; i < h->n_recipients; i++) {
        const Pb__Outcome *unused;
        TRY(outcome_read(rd, h->recipients[i], &unused));
    }
    return OK;
}

enum err outcomes_unpack(struct op_context *ox, const Pb__OpDeliver *req, const Pb__Outcome ***out)
{
    struct outcome_reading rd = {.arena = ox->arena, .body_bytes = req->body->size};
    const Pb__Outcome **outcomes = arena_calloc(ox->arena, req->n_recipients + 1, sizeof(*outcomes));
    TRY_ALLOC(outcomes);
    for (size_t i = 0; i < req->n_recipients; i++) {
        TRY(outcome_read(&rd, req->recipients[i], &outcomes[i]));
    }
    for (size_t i = 0; i < req->n_handoffs; i++) {
        TRY(outcomes_read_handoff(&rd, req->handoffs[i]));
    }
    if (rd.load > OUTCOME_REQUEST_LOAD_MAX) { /* a handoff has some of these recipients, so it is within the bound */
        return ERR_LIMIT;
    }
    *out = outcomes;
    return OK;
}
