#include "storage/apply/delivery/outcome.h"

#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "storage/apply/context/op_internal.h"
#include "storage/apply/delivery/sending.h"
#include "storage/mailbox/dup_records.h"

/* An outcome with duplicate records drops so many more expired ones than it leaves. */
#define DUP_RECORDS_EXPIRED_EXTRA 2

/* --- the choice --- */

/* Whether all duplicate records of `unless` are there, and other messages have left them. */
static enum err outcome_is_duplicate(struct op_context *ox, struct account_id a, const Pb__Outcome *o, bool *out)
{
    bool marked = o->n_unless > 0 && !planted(PLANT_DUP_RECORDS_UNSEEN);
    for (size_t i = 0; marked && i < o->n_unless; i++) {
        struct dup_record_row dup_record;
        TRY(dup_record_get(&ox->store, a, o->unless[i].data, ox->head.entry_ms, &dup_record));
        marked = dup_record.count > 0 && dup_record.message != o->message;
    }
    *out = marked;
    return OK;
}

/* *out is NULL when nothing is to be done. */
static enum err outcome_choose(struct op_context *ox, struct account_id a, const Pb__Outcome *o,
                               const Pb__Outcome **out)
{
    bool marked;
    TRY(outcome_is_duplicate(ox, a, o, &marked));
    if (marked) {
        o = o->otherwise;
    }
    if (o != NULL && o->count != NULL) {
        struct dup_record_row counter;
        TRY(dup_record_get(&ox->store, a, o->count->key.data, ox->head.entry_ms, &counter));
        if ((uint64_t)counter.count + o->count->add > o->count->max) {
            o = o->beyond;
        }
    }
    *out = o;
    return OK;
}

/* --- duplicate records --- */

static uint64_t dup_record_end_ms(const struct op_context *ox, uint32_t seconds)
{
    return ox->head.entry_ms + seconds * UINT64_C(1000);
}

static enum err outcome_leave_dup_record(struct op_context *ox, struct account_id a, const Pb__Outcome *o,
                                         const Pb__OutcomeDupRecord *dup_record)
{
    struct dup_record_row row;
    TRY(dup_record_get(&ox->store, a, dup_record->key.data, ox->head.entry_ms, &row));
    if (row.count > 0 && !dup_record->renew) {
        return OK;
    }
    if (row.count == 0) {
        row = (struct dup_record_row){.message = o->message, .count = 1};
    }
    row.expires_ms = dup_record_end_ms(ox, dup_record->seconds);
    return dup_record_put(&ox->store, a, dup_record->key.data, &row);
}

static enum err outcome_leave_count(struct op_context *ox, struct account_id a, const Pb__Outcome *o)
{
    struct dup_record_row row;
    if (o->count == NULL || o->count->add == 0) {
        return OK;
    }
    TRY(dup_record_get(&ox->store, a, o->count->key.data, ox->head.entry_ms, &row));
    if (row.count == 0) {
        row = (struct dup_record_row){
            .expires_ms = dup_record_end_ms(ox, o->count->seconds), .message = o->message, .counts = 1};
    }
    row.count += o->count->add; /* it stays within `max`, or this outcome would not have been chosen */
    return dup_record_put(&ox->store, a, o->count->key.data, &row);
}

static enum err outcome_leave_dup_records(struct op_context *ox, struct account_id a, const Pb__Outcome *o)
{
    if (o->n_dup_records == 0 && o->count == NULL) {
        return OK;
    }
    TRY(dup_records_expire(&ox->store, a, ox->head.entry_ms, o->n_dup_records + DUP_RECORDS_EXPIRED_EXTRA));
    TRY(outcome_leave_count(ox, a, o));
    for (size_t i = 0; i < o->n_dup_records; i++) {
        TRY(outcome_leave_dup_record(ox, a, o, o->dup_records[i]));
    }
    return OK;
}

/* --- all of it --- */

enum err outcome_carry_out(struct op_context *ox, struct op_mail *mail, struct op_account *a, const Pb__Outcome *o,
                           Pb__DeliverStatus *status)
{
    const Pb__Outcome *chosen;
    TRY(outcome_choose(ox, a->id, o, &chosen));
    if (chosen != NULL) {
        TRY(outcome_store_copies(ox, mail, a, NULL, chosen, status));
        TRY(sending_forward(ox, mail, a, chosen->mails, chosen->n_mails));
        TRY(outcome_leave_dup_records(ox, a->id, chosen));
    }
    ox->changed = true; /* the recipient has taken the message, even if only to discard it */
    return OK;
}

/* --- a look ahead --- */

size_t outcome_mails_of(const Pb__Outcome *o, const char *originator, Pb__QueueMail *out[OUTCOME_ALL_MAILS_MAX])
{
    const Pb__Outcome *const choices[] = {o, o->beyond, o->otherwise,
                                          o->otherwise != NULL ? o->otherwise->beyond : NULL};
    size_t n = 0;
    for (size_t i = 0; i < sizeof(choices) / sizeof(choices[0]); i++) {
        for (size_t k = 0; choices[i] != NULL && k < choices[i]->n_mails; k++) {
            if (originator == NULL || strcmp(choices[i]->mails[k]->message->originator, originator) == 0) {
                out[n++] = choices[i]->mails[k];
            }
        }
    }
    return n;
}

static enum err outcome_precheck(struct op_context *ox, const Pb__Recipient *r, uint32_t body_bytes)
{
    struct op_account *a;
    const Pb__Outcome *o;
    TRY(op_account(ox, r->account, &a));
    TRY(outcome_unpack(ox->arena, r, body_bytes, &o));
    TRY(outcome_choose(ox, a->id, o, &o));
    if (o == NULL) {
        return OK;
    }
    return outcome_check_copies(ox, a, o, body_bytes);
}

bool outcome_lacks_room(const struct store *s, uint64_t now_ms, const Pb__Recipient *r, uint32_t body_bytes)
{
    const struct entry_head head = {.level = LEVEL_NOW, .entry_ms = now_ms};
    struct op_context ox;
    SCOPED_ARENA(arena, OP_ARENA_BYTES);
    op_context_init(&ox, s->t, s->prefix, &head, &arena);
    enum err e = outcome_precheck(&ox, r, body_bytes);
    op_context_fini(&ox);
    return e == ERR_QUOTA;
}
