#include "storage/search/search_internal.h"

#include "storage/mailbox/pb.h"

#define ZONE_S 60
#define COST_FIELD 4
/* A byte of a header block costs about a hundredth of a row. */
#define BYTES_A_ROW 128
/* A key for a header field parses and decodes the header by itself, which costs more than comparing as many bytes. */
#define HEADER_WORK_FACTOR 16

static enum search_answer yes_if(bool b)
{
    return b ? SEARCH_YES : SEARCH_NO;
}

static bool in_range(const struct search_key *k, int64_t t)
{
    return t >= k->pb->from_s && t < k->pb->to_s;
}

static enum err eval_keyword(const struct search *s, const struct search_key *k, const struct search_message *m,
                             enum search_answer *out)
{
    struct flagset flags;
    *out = SEARCH_NO;
    if (k->keyword < 0) {
        return OK;
    }
    TRY(flagset_get(s->store, s->account, s->mailbox, m->uid, m->row->flags, &flags));
    *out = yes_if(flagset_has_keyword(&flags, (uint16_t)k->keyword));
    return OK;
}

/* A value as the cache has it: the seconds of the sent date, or the texts of a field. Empty: the message has none. */
static enum search_answer eval_value(const struct search_key *k, struct slice value)
{
    if (value.n == 0) {
        return SEARCH_NO;
    }
    if (k->op == PB__SEARCH_KEY__OP__SENT) {
        return yes_if(in_range(k, (int64_t)get_le64(value.p)));
    }
    return yes_if(search_contains(value, k->needle));
}

/* RFC 3501: SENTON, SENTBEFORE and SENTSINCE disregard time and zone. They compare the day in the Date: field. */
static enum err eval_sent(struct search *s, const struct search_key *k, struct search_message *m,
                          enum search_answer *out)
{
    TRY(search_unpack(s, m, PACK_NEED_NUMBERS));
    const struct msg_record *r = m->record;
    int64_t local_s = 0;
    uint8_t bytes[sizeof(local_s)];
    bool has =
        r->sent_s != INT64_MIN && !__builtin_add_overflow(r->sent_s, (int64_t)r->sent_zone_min * ZONE_S, &local_s);
    put_le64(bytes, (uint64_t)local_s);
    struct slice value = slice_make(bytes, has ? sizeof(bytes) : 0);
    if (k->cursor != NULL) {
        search_cache_put(k->cursor, m->row->email, value);
    }
    *out = eval_value(k, value);
    return OK;
}

static enum search_answer eval_objectid(const struct search_key *k, const uint8_t id[16])
{
    return yes_if(slice_eq(pb_slice(k->pb->objectid), slice_make(id, 16)));
}

static enum err field_in(struct search *s, const struct search_key *k, struct slice block, enum search_answer *out)
{
    bool found = false;
    TRY(search_field(s, k, block, &found));
    TRY(search_spend(s, COST_FIELD + (unsigned)(block.n / BYTES_A_ROW)));
    *out = yes_if(found);
    return OK;
}

static enum err field_in_record(struct search *s, const struct search_key *k, const struct search_message *m,
                                enum search_answer *out)
{
    struct slice block = m->record->headers;
    if (k->cursor == NULL) {
        return field_in(s, k, block, out);
    }
    buf_reset(&s->mapped);
    enum err e = search_field_texts(s, k, block);
    if (e == ERR_LIMIT) {
        return field_in(s, k, block, out);
    }
    TRY(e);
    search_cache_put(k->cursor, m->row->email, buf_slice(&s->mapped));
    *out = eval_value(k, buf_slice(&s->mapped));
    return search_spend(s, COST_FIELD + (unsigned)(block.n / BYTES_A_ROW));
}

struct field_key {
    struct search *s;
    const struct search_key *k;
    enum search_answer answer;
};

static enum err field_in_block(void *ctx, struct slice block, bool *out_done)
{
    struct field_key *f = ctx;
    TRY(field_in(f->s, f->k, block, &f->answer));
    *out_done = f->answer == SEARCH_YES;
    return OK;
}

static enum err eval_header(struct search *s, const struct search_key *k, struct search_message *m,
                            enum search_level level, enum search_answer *out)
{
    TRY(search_unpack(s, m, k->field == MSG_FIELD_OTHER ? PACK_NEED_NUMBERS : PACK_NEED_HEADERS));
    if (k->field != MSG_FIELD_OTHER && (m->record->headers_cut >> k->field & 1) == 0) {
        return field_in_record(s, k, m, out);
    }
    if (level == SEARCH_RECORD) {
        return OK;
    }
    struct field_key f = {.s = s, .k = k, .answer = SEARCH_NO};
    TRY(search_blocks(s, m, 0, m->record->header_bytes, field_in_block, &f));
    if (++m->counters.header_keys > SEARCH_FREE_KEYS) {
        TRY(search_work_add(s, m, (uint64_t)m->record->header_bytes * HEADER_WORK_FACTOR));
    }
    *out = f.answer;
    return OK;
}

static enum err eval(struct search *s, struct search_key *k, struct search_message *m, enum search_level level,
                     enum search_answer *out);

/* AND: the first NO decides. OR: the first YES. */
static enum err eval_list(struct search *s, const struct search_key *k, struct search_message *m,
                          enum search_level level, enum search_answer decides, enum search_answer otherwise,
                          enum search_answer *out)
{
    enum search_answer all = otherwise;
    for (size_t i = 0; i < k->n_children; i++) {
        enum search_answer child = SEARCH_UNKNOWN;
        TRY(eval(s, &k->children[i], m, level, &child));
        if (child == decides) {
            *out = decides;
            return OK;
        }
        if (child == SEARCH_UNKNOWN) {
            all = SEARCH_UNKNOWN;
        }
    }
    *out = all;
    return OK;
}

static enum err eval_not(struct search *s, const struct search_key *k, struct search_message *m,
                         enum search_level level, enum search_answer *out)
{
    enum search_answer child = SEARCH_UNKNOWN;
    TRY(eval(s, &k->children[0], m, level, &child));
    if (child != SEARCH_UNKNOWN) {
        *out = yes_if(child == SEARCH_NO);
    }
    return OK;
}

static enum err eval_key(struct search *s, const struct search_key *k, struct search_message *m,
                         enum search_level level, enum search_answer *out)
{
    const struct message_row *row = m->row;
    const Pb__SearchKey *pb = k->pb;
    switch (k->op) {
    case PB__SEARCH_KEY__OP__AND:
        return eval_list(s, k, m, level, SEARCH_NO, SEARCH_YES, out);
    case PB__SEARCH_KEY__OP__OR:
        return eval_list(s, k, m, level, SEARCH_YES, SEARCH_NO, out);
    case PB__SEARCH_KEY__OP__NOT:
        return eval_not(s, k, m, level, out);
    case PB__SEARCH_KEY__OP__KEYWORD:
        return eval_keyword(s, k, m, out);
    case PB__SEARCH_KEY__OP__HEADER:
    case PB__SEARCH_KEY__OP__ADDRESS:
        return eval_header(s, k, m, level, out);
    case PB__SEARCH_KEY__OP__BODY:
    case PB__SEARCH_KEY__OP__TEXT:
        *out = level == SEARCH_END ? SEARCH_NO : SEARCH_UNKNOWN; /* search_scan says YES */
        return OK;
    case PB__SEARCH_KEY__OP__ALL:
        *out = SEARCH_YES;
        return OK;
    case PB__SEARCH_KEY__OP__UIDS:
        *out = yes_if(uidset_has(&s->sets[k->set], m->uid));
        return OK;
    case PB__SEARCH_KEY__OP__FLAGS:
        *out = yes_if((row->flags & pb->flags_set) == pb->flags_set && (row->flags & pb->flags_clear) == 0);
        return OK;
    case PB__SEARCH_KEY__OP__LARGER:
        *out = yes_if(row->size > pb->number);
        return OK;
    case PB__SEARCH_KEY__OP__SMALLER:
        *out = yes_if(row->size < pb->number);
        return OK;
    case PB__SEARCH_KEY__OP__INTERNAL:
        *out = yes_if(in_range(k, row->internal_s));
        return OK;
    case PB__SEARCH_KEY__OP__SAVED:
        *out = yes_if(in_range(k, row->save_s));
        return OK;
    case PB__SEARCH_KEY__OP__MODSEQ:
        *out = yes_if(row->modseq >= pb->number);
        return OK;
    case PB__SEARCH_KEY__OP__NEW_SINCE_UID:
        *out = yes_if(m->uid >= pb->number);
        return OK;
    case PB__SEARCH_KEY__OP__SENT:
        return eval_sent(s, k, m, out);
    case PB__SEARCH_KEY__OP__EMAILID:
        *out = eval_objectid(k, m->email->emailid);
        return OK;
    case PB__SEARCH_KEY__OP__THREADID:
        *out = eval_objectid(k, m->email->threadid);
        return OK;
    case _PB__SEARCH_KEY__OP_IS_INT_SIZE:
        break;
    }
    return ERR_INVAL;
}

/* NO when the index says that the message cannot have the key's text. */
static enum err eval_index(struct search *s, const struct search_key *k, struct search_message *m,
                           enum search_answer *out)
{
    bool slow = false;
    if (!m->asked && s->query != NULL) {
        m->answer = text_query_test(s->query, m->row->email, &slow);
        m->asked = true;
    }
    if (search_key_zones(k, m) == 0) {
        s->text->excluded++;
        *out = SEARCH_NO;
    }
    if (slow) {
        TRY(search_spend(s, SEARCH_COST_CLOCK));
    }
    return OK;
}

static enum err eval(struct search *s, struct search_key *k, struct search_message *m, enum search_level level,
                     enum search_answer *out)
{
    enum search_answer answer = SEARCH_UNKNOWN;
    struct slice cached;
    if (k->level > level) {
        *out = SEARCH_UNKNOWN;
        return OK;
    }
    if (search_decided(s, k)) {
        *out = (enum search_answer)k->answer;
        return OK;
    }
    if (k->cursor != NULL && search_cache_get(k->cursor, m->row->email, &cached)) {
        answer = eval_value(k, cached);
        s->spent += (unsigned)(cached.n / BYTES_A_ROW);
    } else if (k->indexed) {
        TRY(eval_index(s, k, m, &answer));
    }
    if (answer == SEARCH_UNKNOWN && k->reads <= level) {
        TRY(eval_key(s, k, m, level, &answer));
    }
    k->serial = s->serial;
    k->answer = (uint8_t)answer;
    *out = answer;
    /* A pause here keeps the key's answer. The row level is too cheap to need one, and the later levels cannot pause
     * here, because they are called from within the scan of the text. */
    if (s->overdue && answer != SEARCH_UNKNOWN && (level == SEARCH_RECORD || level == SEARCH_HEADER)) {
        return search_pause_point(s);
    }
    return OK;
}

enum err search_eval(struct search *s, struct search_message *m, enum search_level level, enum search_answer *out)
{
    return eval(s, s->root, m, level, out);
}
