/* OpAppend: stores a message, also behind staged ones (MULTIAPPEND) or in the place of another (REPLACE); or only
 * stages it. ERR_NOTFOUND (mailbox, account, reservation of the body), ERR_EXPIRED (a staged message), ERR_EXPUNGED
 * (the replaced message), ERR_QUOTA, ERR_INVAL, ERR_LIMIT. */
#include "proto/base/scope.h"
#include "storage/apply/account/remote_op.h"
#include "storage/apply/account/rows.h"
#include "storage/apply/account/script_event.h"
#include "storage/apply/context/quota.h"

/* What the staged messages of one entry may have together. These bound the time for which it holds up the shard. */
#define STAGED_REQUEST_BYTES_MAX ((size_t)8 * 1024 * 1024)
#define STAGED_KEYWORD_BYTES_MAX ((size_t)128 * 1024) /* each keyword is compared with all different ones before it */
#define KEYWORD_EXTRA_BYTES 8                         /* counted for each, so that short ones are bounded too */

#define FIELD_PACKED 10 /* proto/schema/op.proto */
#define FIELD_STAGE 12

struct message {
    const Pb__OpAppend *req;
    struct op_mail mail;
    uint16_t *keywords; /* for each of req->keywords its place in the plan's; NULL: it gets none */
};

struct append_plan {
    struct op_mailbox *mailbox;
    struct message *messages; /* the staged ones, then the request's own */
    size_t n;
    size_t staged_request_bytes;
    size_t staged_keyword_bytes;
    struct op_keywords keywords; /* of all messages */
    bool stages;
    struct op_mailbox *replaced_in; /* NULL: nothing is replaced */
    struct op_rows replaced;
};

/* Programs of lower levels do not know the field. */
static uint32_t line_end_bytes(const struct op_context *ox, const Pb__OpAppend *req)
{
    return ox->head.level >= LEVEL_LINE_ENDS ? req->line_end_bytes : 0;
}

static enum err plan_staged(struct op_context *ox, uint64_t index, struct append_plan *p, struct message *out)
{
    struct stage_row row;
    ProtobufCMessage *stored;
    SCOPED_BUF(request, SIZE_MAX / 2);
    enum err e = stage_get_own(ox, index, &row);
    if (e == OK) {
        e = row.account == p->mailbox->account->id.v ? stage_mail_get(&ox->store, index, &request) : ERR_NOTFOUND;
    }
    if (e == ERR_NOTFOUND) {
        return ERR_EXPIRED;
    }
    TRY(e);
    p->staged_request_bytes += request.len;
    if (p->staged_request_bytes > STAGED_REQUEST_BYTES_MAX) {
        return ERR_LIMIT;
    }
    TRY(pb_unpack_stored(&pb__op_append__descriptor, buf_slice(&request), ox->arena, &stored));
    out->req = (const Pb__OpAppend *)stored;
    for (size_t k = 0; k < out->req->n_keywords; k++) {
        p->staged_keyword_bytes += strlen(out->req->keywords[k]) + KEYWORD_EXTRA_BYTES;
    }
    if (p->staged_keyword_bytes > STAGED_KEYWORD_BYTES_MAX) {
        return ERR_LIMIT;
    }
    return op_mail_staged(OP_MAIL_REQUEST(out->req), index, &row, &out->mail);
}

/* A frontend stages several messages at once, so their reservations come in any order. */
static bool is_repeated(const uint64_t *staged, size_t at)
{
    for (size_t i = 0; i < at; i++) {
        if (staged[i] == staged[at]) {
            return true;
        }
    }
    return false;
}

static enum err plan_messages(struct op_context *ox, const Pb__OpAppend *req, size_t n_staged, struct append_plan *p)
{
    if (n_staged >= OP_APPEND_MESSAGES_MAX) {
        return ERR_LIMIT;
    }
    p->n = n_staged + 1;
    p->messages = arena_calloc(ox->arena, p->n, sizeof(*p->messages));
    TRY_ALLOC(p->messages);
    p->messages[n_staged].req = req;
    TRY(op_mail_check(ox, OP_MAIL_REQUEST(req), &req->account, 1, &p->messages[n_staged].mail));
    if (line_end_bytes(ox, req) > 2) {
        return ERR_INVAL;
    }
    for (size_t i = 0; i < n_staged; i++) {
        if (is_repeated(req->staged, i)) {
            return ERR_INVAL;
        }
        TRY(plan_staged(ox, req->staged[i], p, &p->messages[i]));
    }
    return OK;
}

/* RFC 8508, 4.1 */
static enum err replace_allowed(const struct op_context *ox, const struct op_mailbox *m)
{
    const uint32_t needed = RIGHT_READ | RIGHT_MARK_DELETED | RIGHT_EXPUNGE;
    uint32_t rights;
    TRY(guest_rights(&ox->store, ox->guest, m->row.node, &rights));
    if ((rights & RIGHTS_VISIBLE) == 0) {
        return ERR_EXPUNGED; /* as for a mailbox that is gone */
    }
    if ((rights & needed) != needed) {
        return ERR_PERM;
    }
    return OK;
}

static enum err plan_replaced(struct op_context *ox, const Pb__OpAppend *req, struct append_plan *p)
{
    struct uidset *uid = op_set(ox);
    enum err e = op_mailbox(ox, p->mailbox->account, req->replace_mailbox, &p->replaced_in);
    if (e == ERR_NOTFOUND || req->replace_uid == 0) {
        return ERR_EXPUNGED;
    }
    TRY(e);
    TRY(replace_allowed(ox, p->replaced_in));
    TRY(uidset_add(uid, req->replace_uid));
    TRY(op_rows_collect(ox, p->replaced_in, uid, &p->replaced));
    if (p->replaced.n == 0) {
        return ERR_EXPUNGED;
    }
    return OK;
}

static enum err check_quota(const struct append_plan *p)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < p->n; i++) {
        bytes += p->messages[i].mail.body.ref.bytes;
    }
    if (p->replaced_in != NULL) {
        return quota_check_replace(p->mailbox->account, op_rows_bytes(&p->replaced), bytes);
    }
    return quota_check(p->mailbox->account, p->n, bytes);
}

/* Adds those of a message's keywords that the messages before it do not have. */
static enum err names_add(struct op_context *ox, struct message *m, struct slice *names, size_t *io_n)
{
    const size_t before = *io_n;
    m->keywords = arena_calloc(ox->arena, m->req->n_keywords + 1, sizeof(*m->keywords));
    TRY_ALLOC(m->keywords);
    for (size_t k = 0; k < m->req->n_keywords; k++) {
        struct slice name = slice_str(m->req->keywords[k]);
        size_t at = 0;
        while (at < before && !slice_ieq(names[at], name)) {
            at++;
        }
        if (at == before) {
            at = (*io_n)++;
            names[at] = name;
        }
        if (*io_n > KEYWORDS_MAX) {
            return ERR_LIMIT;
        }
        m->keywords[k] = (uint16_t)at;
    }
    return OK;
}

static enum err plan_keywords(struct op_context *ox, struct append_plan *p)
{
    size_t total = 0;
    size_t n = 0;
    for (size_t i = 0; i < p->n; i++) {
        total += p->messages[i].req->n_keywords;
    }
    if (total == 0 || (op_rights(ox, 0) & RIGHT_WRITE) == 0) {
        return OK;
    }
    struct slice *names = arena_calloc(ox->arena, total, sizeof(*names));
    TRY_ALLOC(names);
    for (size_t i = 0; i < p->n; i++) {
        TRY(names_add(ox, &p->messages[i], names, &n));
    }
    return op_keywords_plan(ox, p->mailbox, names, n, true, &p->keywords);
}

static enum err append_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpAppend *req = request;
    struct append_plan *p = plan;
    struct op_account *a;
    bool known = ox->head.level >= LEVEL_APPEND; /* programs of lower levels ignore these fields */
    bool replaces = known && req->replace_mailbox != 0;
    size_t n_staged = known ? req->n_staged : 0;
    p->stages = known && req->stage;
    if (p->stages + replaces + (n_staged > 0) > 1) {
        return ERR_INVAL;
    }
    TRY(op_own_account(ox, req->account, &a));
    TRY(remote_op_guard_mail(ox, a));
    TRY(op_mailbox_named(ox, a, req->mailbox, &p->mailbox));
    TRY(plan_messages(ox, req, n_staged, p));
    if (replaces) {
        TRY(plan_replaced(ox, req, p));
    }
    TRY(check_quota(p));
    TRY(op_uid_room(p->mailbox, (uint32_t)p->n));
    if (p->stages) {
        TRY(stage_half_room(ox, req->account, req->body->staged_index == 0 ? req->body->size : 0));
    }
    return plan_keywords(ox, p);
}

static enum err commit_stage(struct op_context *ox, const Pb__OpAppend *req, const struct append_plan *p,
                             struct buf *result)
{
    Pb__OpAppendResult answer = PB__OP_APPEND_RESULT__INIT;
    SCOPED_BUF(request, SIZE_MAX / 2);
    answer.staged_index = req->body->staged_index;
    if (answer.staged_index == 0) {
        answer.staged_index = ox->pos.index;
        TRY(stage_reserve(ox, req->account, p->mailbox->row.node, req->body->size));
        TRY(stage_charge(ox, answer.staged_index, req->body->size));
        ox->body_used = true;
    }
    TRY(pb_pack(&req->base, &request));
    TRY(stage_mail_put(&ox->store, answer.staged_index, buf_slice(&request)));
    ox->changed = true;
    return pb_pack(&answer.base, result);
}

static enum err commit_message(struct op_context *ox, const struct append_plan *p, struct message *m, uint32_t *out_uid,
                               uint8_t out_emailid[16])
{
    const Pb__OpAppend *req = m->req;
    struct flagset flags;
    bool dated = req->has_internal_s || req->internal_s != 0;
    struct message_row row = {.internal_s = dated ? req->internal_s : op_wall_s(ox),
                              .save_s = op_wall_s(ox),
                              .size = m->mail.body.ref.bytes,
                              .line_end_bytes = line_end_bytes(ox, req)};
    struct mailbox_work w = op_work(ox, p->mailbox);
    TRY(op_mail_email(ox, &m->mail, p->mailbox->account, &row.email, out_emailid));
    flagset_init(&flags, req->flags);
    op_mask_flags(op_rights(ox, 0), &flags);
    for (size_t k = 0; m->keywords != NULL && k < req->n_keywords; k++) {
        flagset_add_keyword(&flags, p->keywords.numbers[m->keywords[k]]);
    }
    return message_add(&w, &row, &flags, out_uid);
}

static enum err append_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    struct append_plan *p = plan;
    uint8_t emailid[16];
    Pb__OpAppendResult answer = PB__OP_APPEND_RESULT__INIT;
    if (p->stages) {
        return commit_stage(ox, request, p, result);
    }
    TRY(op_keywords_commit(ox, p->mailbox, &p->keywords));
    for (size_t i = 0; i < p->n; i++) {
        TRY(commit_message(ox, p, &p->messages[i], &answer.uid, emailid));
    }
    if (p->replaced_in != NULL) {
        TRY(op_rows_expunge(ox, p->replaced_in, &p->replaced, ox->head.keep ? OP_DISPOSAL_KEEP : OP_DISPOSAL_DROP));
    }
    TRY(op_script_event(ox, p->mailbox, &answer.event));
    answer.mailbox = p->mailbox->id;
    answer.uidvalidity = (op_rights(ox, 0) & RIGHT_READ) != 0 ? p->mailbox->row.uidvalidity : 0; /* RFC 4315, 3 */
    answer.email_objectid = pb_bytes(slice_make(emailid, sizeof(emailid)));
    return pb_pack(&answer.base, result);
}

static uint8_t append_level(struct slice request)
{
    uint32_t highest = op_highest_field(request);
    if (highest >= FIELD_STAGE) {
        return LEVEL_APPEND;
    }
    return highest >= FIELD_PACKED ? LEVEL_PACKED : LEVEL_FIRST;
}

STORAGE_OP(append) = {
    .method = METHOD_APPEND,
    .grows = true,
    .takes_body = true,
    .level_of = append_level,
    .access = {.needs = {{.name = "mailbox", .all = RIGHT_INSERT}}},
    .plan_bytes = sizeof(struct append_plan),
    .prepare = append_prepare,
    .commit = append_commit,
};
