#include <inttypes.h>
#include <stdlib.h>

#include "deploy/program/local_time.h"
#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/users/account.h"
#include "deploy/program/verbs/verb.h"
#include "proto/base/bytes.h"
#include "proto/base/scope.h"
#include "proto/message/message.h"
#include "proto/rpc/flags.h"
#include "storage/mailbox/name.h"

#define ROW_BYTES 12 /* OpUndelete.rows: le64 ms, le32 UID */
#define FOUND_BYTES_MAX ((size_t)1 << 30)

static enum err folder_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    struct name_path path;
    (void)out;
    if (name_split(slice_str(text), &path) == ERR_INVAL) {
        return verb_refuse(v, p->name, "a folder's name is UTF-8, without control characters or empty parts");
    }
    return OK;
}

static const struct verb_param params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "the user"},
    {"list", PARAM_FLAG, PARAM_OPTION, "only list the messages"},
    {"mailbox", PARAM_TEXT, PARAM_OPTION, "only those that were in this one", .label = "NAME", .otherwise = ""},
    {"since", PARAM_TIME, PARAM_OPTION, "only those that were expunged then or later", .label = "TIME"},
    {"until", PARAM_TIME, PARAM_OPTION, "only those that were expunged until then", .label = "TIME"},
    {"into", PARAM_TEXT, PARAM_OPTION, "put them there, not where they were", .label = "FOLDER", .otherwise = "",
     .check = folder_check},
    {NULL},
};

/* Of `list`. */
static const struct verb_cell rows[] = {
    {"expunged", CELL_TEXT, "when, in local time"},
    {"mailbox", CELL_TEXT, "where it was"},
    {"date", CELL_TEXT, "its internal date, in local time"},
    {"size", CELL_BYTES, "of the message"},
    {"from", CELL_TEXT, "its From field, decoded"},
    {"subject", CELL_TEXT, "its Subject field, decoded"},
    {NULL},
};

static const struct verb_cell fields[] = {
    {"found", CELL_NUMBER, "expunged messages that were chosen", .only = FORM_DATA},
    {"restored", CELL_NUMBER, "those of them that are back", .only = FORM_DATA},
    {NULL},
};

/* A message that can come back. */
struct found {
    uint64_t ms;
    uint32_t mailbox;
    uint32_t uid;
};

struct undelete {
    struct verb *verb;
    const char *user;
    struct shard_id shard;
    struct account_id account;
    const char *mailbox;
    const char *into;
    uint64_t since_ms;
    uint64_t until_ms;
    bool list;
    struct buf found; /* struct found each */
};

/* --- what there is --- */

static enum err header_describe(const void *of, struct buf *out)
{
    const struct slice *raw = of;
    TRY(msg_header_decode(*raw, out));
    uint8_t *p = (uint8_t *)(uintptr_t)buf_slice(out).p;
    for (size_t i = 0; i < out->len; i++) {
        if (p[i] == '\0') { /* would end the text */
            p[i] = '?';
        }
    }
    return OK;
}

/* texts: the mailbox's name, From and Subject. */
static void kept_row(struct verb *v, const Pb__ReadKeptResult *r, size_t i, const struct slice texts[3])
{
    char gone[32];
    char date[32];
    local_time_format((int64_t)(get_le64(r->time_ms.data + 8 * i) / 1000), gone);
    local_time_format((int64_t)get_le64(r->internal_s.data + 8 * i), date);
    VERB_ROW(v, {"expunged", .text = gone}, {"mailbox", .text = arena_slice_str(&v->arena, texts[0])},
             {"date", .text = date}, {"size", .number = get_le32(r->size.data + 4 * i)},
             {"from", .text = verb_text_of(&v->arena, header_describe, &texts[1])},
             {"subject", .text = verb_text_of(&v->arena, header_describe, &texts[2])});
}

static bool page_sound(const Pb__ReadKeptResult *r)
{
    size_t n = r->rows;
    return r->time_ms.len == 8 * n && r->mailbox.len == 4 * n && r->uid.len == 4 * n && r->internal_s.len == 8 * n &&
           r->size.len == 4 * n && r->lens.len == 12 * n;
}

static enum err take_page(struct undelete *u, const Pb__ReadKeptResult *r)
{
    size_t at = 0;
    if (!page_sound(r)) {
        return ERR_CORRUPT;
    }
    for (size_t i = 0; i < r->rows; i++) {
        struct found f = {get_le64(r->time_ms.data + 8 * i), get_le32(r->mailbox.data + 4 * i),
                          get_le32(r->uid.data + 4 * i)};
        struct slice texts[3];
        for (size_t t = 0; t < 3; t++) {
            size_t n = get_le32(r->lens.data + 12 * i + 4 * t);
            texts[t] = slice_sub(slice_make(r->texts.data, r->texts.len), at, at + n);
            at += n;
        }
        if (u->list) {
            kept_row(u->verb, r, i, texts);
        } else {
            TRY(buf_append(&u->found, &f, sizeof(f)));
        }
    }
    return OK;
}

static enum err account_undelete_find(struct undelete *u)
{
    Pb__ReadKept req = PB__READ_KEPT__INIT;
    req.account = u->account.v;
    req.name = (char *)(uintptr_t)u->mailbox;
    req.since_ms = u->since_ms;
    req.until_ms = u->until_ms;
    for (bool more = true; more;) {
        ProtobufCMessage *reply = NULL;
        TRY(verb_call(u->verb, u->shard, u->account, METHOD_KEPT, &req.base, &reply));
        const Pb__ReadKeptResult *r = (const Pb__ReadKeptResult *)(const void *)reply;
        TRY(take_page(u, r));
        more = r->more;
        req.from_ms = r->next_ms;
        req.from_mailbox = r->next_mailbox;
        req.from_uid = r->next_uid;
        arena_reset(&u->verb->arena);
    }
    return OK;
}

/* Senders and subjects are the user's own business, so looking at them is on record. */
static enum err account_undelete_list(struct undelete *u)
{
    TRY(verb_audit_access(u->verb, u->user, "read=expunged"));
    verb_list(u->verb, NULL);
    return account_undelete_find(u);
}

/* --- bringing it back --- */

static int by_mailbox_and_uid(const void *a, const void *b)
{
    const struct found *x = a;
    const struct found *y = b;
    if (x->mailbox != y->mailbox) {
        return (x->mailbox > y->mailbox) - (x->mailbox < y->mailbox);
    }
    return (x->uid > y->uid) - (x->uid < y->uid);
}

/* Up to 1,000 of one mailbox. */
static enum err bring_back(struct undelete *u, const struct found *list, size_t n, uint64_t *io_done)
{
    uint8_t packed[OP_UIDS_MAX * ROW_BYTES];
    Pb__OpUndelete op = PB__OP_UNDELETE__INIT;
    ProtobufCMessage *reply = NULL;
    for (size_t i = 0; i < n; i++) {
        put_le64(packed + i * ROW_BYTES, list[i].ms);
        put_le32(packed + i * ROW_BYTES + 8, list[i].uid);
    }
    op.account = u->account.v;
    op.mailbox = list[0].mailbox;
    op.rows.data = packed;
    op.rows.len = n * ROW_BYTES;
    op.into = (char *)(uintptr_t)u->into;
    verb_audit(u->verb, u->user, arena_printf(&u->verb->arena, "expunged=%zu", n),
               arena_printf(&u->verb->arena, "back=%zu%s%s", n, u->into[0] != '\0' ? " into=" : "", u->into));
    TRY(verb_call(u->verb, u->shard, u->account, METHOD_UNDELETE, &op.base, &reply));
    *io_done += ((const Pb__OpUndeleteResult *)(const void *)reply)->messages;
    arena_reset(&u->verb->arena);
    return OK;
}

/* In groups of one mailbox. */
static enum err bring_back_groups(struct undelete *u, const struct found *all, size_t n, uint64_t *io_done)
{
    for (size_t from = 0, to; from < n; from = to) {
        to = from + 1;
        while (to < n && to - from < OP_UIDS_MAX && all[to].mailbox == all[from].mailbox) {
            to++;
        }
        TRY(bring_back(u, all + from, to - from, io_done));
    }
    return OK;
}

static enum err bring_back_all(struct undelete *u)
{
    struct found *all = (struct found *)(void *)(uintptr_t)buf_slice(&u->found).p; /* allocated, so aligned */
    size_t n = u->found.len / sizeof(*all);
    uint64_t done = 0;
    if (n > 0) {
        qsort(all, n, sizeof(*all), by_mailbox_and_uid);
    }
    enum err e = bring_back_groups(u, all, n, &done);
    VERB_FIELDS(u->verb, {"found", .number = n}, {"restored", .number = done});
    verb_end(u->verb);
    verb_say(u->verb, "%" PRIu64 " of %zu messages are back", done, n);
    TRY(e);
    if (done < n) {
        return verb_fail_quietly(u->verb, ERR_STALE);
    }
    return OK;
}

/* --- the verb --- */

static void undelete_fini(struct undelete *u)
{
    buf_fini(&u->found);
}

static enum err account_undelete_run(struct verb *v)
{
    SCOPED(undelete_fini)
    struct undelete u = {.verb = v,
                         .user = verb_text(v, "address"),
                         .mailbox = verb_text(v, "mailbox"),
                         .into = verb_text(v, "into"),
                         .since_ms = verb_number(v, "since"),
                         .until_ms = verb_number(v, "until"),
                         .list = verb_given(v, "list")};
    buf_init(&u.found, FOUND_BYTES_MAX);
    if (!u.list && verb_form(v) == FORM_JSON) {
        return verb_misuse(v, "list", "only the list is given as JSON");
    }
    TRY(verb_missing(v, verb_account(v, u.user, &u.shard, &u.account), u.user, VERB_NO_USER));
    if (u.list) {
        return account_undelete_list(&u);
    }
    TRY(account_undelete_find(&u));
    return bring_back_all(&u);
}

VERB(account_undelete) = {
    .name = "account undelete",
    .help = "bring back expunged messages, or list them (when, mailbox, date, size, From, Subject)",
    .params = params,
    .usage = "ADDRESS [--list [--json]] [--mailbox NAME] [--since TIME] [--until TIME] [--into FOLDER]",
    .rows = rows,
    .fields = fields,
    .forms = FORMS_ALL,
    .run = account_undelete_run,
};
