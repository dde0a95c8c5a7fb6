#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "deploy/program/verbs/verb.h"
#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/input.h"
#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/ctl/ctl_text.h"
#include "deploy/program/local_time.h"
#include "proto/base/bytes.h"
#include "proto/message/message.h"
#include "proto/rpc/flags.h"
#include "storage/mailbox/name.h"

#define ROW_BYTES 12 /* OpUndelete.rows: le64 ms, le32 UID */
#define FOUND_BYTES_MAX ((size_t)1 << 30)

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
static void print_row(struct verb *v, const Pb__ReadKeptResult *r, size_t i, const struct slice texts[3])
{
    char gone[32];
    char date[32];
    local_time_format((int64_t)(get_le64(r->time_ms.data + 8 * i) / 1000), gone);
    local_time_format((int64_t)get_le64(r->internal_s.data + 8 * i), date);
    CTL_ROW(v, {CTL_TEXT("expunged", gone)}, {CTL_TEXT("mailbox", arena_slice_str(&v->arena, texts[0]))},
            {CTL_TEXT("date", date)}, {CTL_BYTES("size", get_le32(r->size.data + 4 * i))},
            {CTL_TEXT("from", verb_text_of(&v->arena, header_describe, &texts[1]))},
            {CTL_TEXT("subject", verb_text_of(&v->arena, header_describe, &texts[2]))});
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
            print_row(u->verb, r, i, texts);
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
    ctl_out_list(u->verb, NULL);
    TRY(account_undelete_find(u));
    ctl_out_end(u->verb);
    return OK;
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
    uint8_t rows[OP_UIDS_MAX * ROW_BYTES];
    Pb__OpUndelete op = PB__OP_UNDELETE__INIT;
    ProtobufCMessage *reply = NULL;
    for (size_t i = 0; i < n; i++) {
        put_le64(rows + i * ROW_BYTES, list[i].ms);
        put_le32(rows + i * ROW_BYTES + 8, list[i].uid);
    }
    op.account = u->account.v;
    op.mailbox = list[0].mailbox;
    op.rows.data = rows;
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

static int bring_back_all(struct undelete *u)
{
    struct found *all = (struct found *)(void *)(uintptr_t)buf_slice(&u->found).p; /* allocated, so aligned */
    size_t n = u->found.len / sizeof(*all);
    uint64_t done = 0;
    if (n > 0) {
        qsort(all, n, sizeof(*all), by_mailbox_and_uid);
    }
    enum err e = bring_back_groups(u, all, n, &done);
    printf("%llu of %zu messages are back\n", (unsigned long long)done, n);
    if (e != OK) {
        return old_fail("account undelete", u->user, e);
    }
    return done < n;
}

/* --- the command --- */

static bool time_option(const char *text, uint64_t *out_ms)
{
    return text == NULL || old_time_option("account undelete", text, out_ms);
}

static int account_undelete_work(struct undelete *u)
{
    enum err e = verb_account(u->verb, u->user, &u->shard, &u->account);
    if (e != OK) {
        return old_missing("account undelete", u->user, e, VERB_NO_USER);
    }
    if (u->list) {
        e = account_undelete_list(u);
    } else {
        e = account_undelete_find(u);
    }
    if (e != OK) {
        return old_fail("account undelete", u->user, e);
    }
    if (u->list) {
        return 0;
    }
    return bring_back_all(u);
}

static int account_undelete_run(struct verb *v, int argc, char **argv)
{
    struct undelete u = {.verb = v, .list = ctl_flag(&argc, argv, "--list")};
    const char *mailbox = ctl_option(&argc, argv, "--mailbox");
    const char *into = ctl_option(&argc, argv, "--into");
    const char *since = ctl_option(&argc, argv, "--since");
    const char *until = ctl_option(&argc, argv, "--until");
    if (argc != 1 || (!u.list && ctl_out_form(v) == CTL_JSON)) {
        return CTL_USAGE;
    }
    if (!time_option(since, &u.since_ms) || !time_option(until, &u.until_ms)) {
        return CTL_USAGE;
    }
    struct name_path path;
    if (into != NULL && name_split(slice_str(into), &path) == ERR_INVAL) {
        fputs("pillarbox ctl: account undelete: a folder's name is UTF-8, without control characters or empty parts\n",
              stderr);
        return CTL_USAGE;
    }
    u.user = argv[0];
    u.mailbox = mailbox == NULL ? "" : mailbox;
    u.into = into == NULL ? "" : into;
    buf_init(&u.found, FOUND_BYTES_MAX);
    int rc = account_undelete_work(&u);
    buf_fini(&u.found);
    return rc;
}

VERB(account_undelete) = {
    .name = "account undelete",
    .old_args = "ADDRESS [--list [--json]] [--mailbox NAME] [--since TIME] [--until TIME] [--into FOLDER]",
    .help = "bring back expunged messages, or list them (when, mailbox, date, size, From, Subject)",
    .old_run = account_undelete_run,
};
