#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "deploy/program/ctl.h"
#include "deploy/program/ctl_input.h"
#include "deploy/program/ctl_list.h"
#include "deploy/program/ctl_out.h"
#include "deploy/program/ctl_time.h"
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
    struct ctl *ctl;
    const char *user;
    struct shard_id shard;
    struct account_id account;
    const char *mailbox;
    const char *into;
    uint64_t since_ms;
    uint64_t until_ms;
    bool list;
    bool json;
    size_t listed;
    struct buf found; /* struct found each */
    struct buf text;
};

/* --- what there is --- */

static enum err text_decode(struct undelete *u, struct slice raw, bool header)
{
    buf_reset(&u->text);
    if (header) {
        return msg_header_decode(raw, &u->text);
    }
    return buf_append_slice(&u->text, raw);
}

/* A header's value as it may stand in a terminal's line. */
static void print_text(struct undelete *u, struct slice raw, bool header)
{
    if (text_decode(u, raw, header) != OK) {
        return;
    }
    struct slice s = buf_slice(&u->text);
    while (s.n > 0 && (s.p[0] == ' ' || s.p[0] == '\t')) {
        s = slice_sub(s, 1, s.n);
    }
    ctl_put(s, u->json);
}

static void print_row(struct undelete *u, const Pb__ReadKeptResult *r, size_t i, const struct slice texts[3])
{
    char gone[32];
    char date[32];
    uint32_t size = get_le32(r->size.data + 4 * i);
    ctl_time_format((int64_t)(get_le64(r->time_ms.data + 8 * i) / 1000), gone);
    ctl_time_format((int64_t)get_le64(r->internal_s.data + 8 * i), date);
    ctl_json_next(u->json, u->listed++);
    if (u->json) {
        printf("{\"expunged\":\"%s\",\"mailbox\":\"", gone);
        print_text(u, texts[0], false);
        printf("\",\"date\":\"%s\",\"size\":%u,\"from\":\"", date, size);
        print_text(u, texts[1], true);
        fputs("\",\"subject\":\"", stdout);
        print_text(u, texts[2], true);
        fputs("\"}", stdout);
        return;
    }
    printf("%s\t", gone);
    print_text(u, texts[0], false);
    printf("\t%s\t%u\t", date, size);
    print_text(u, texts[1], true);
    putchar('\t');
    print_text(u, texts[2], true);
    putchar('\n');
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
        TRY(buf_append(&u->found, &f, sizeof(f)));
        if (u->list) {
            print_row(u, r, i, texts);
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
        TRY(ctl_call(u->ctl, u->shard, u->account, METHOD_KEPT, &req.base, &reply));
        const Pb__ReadKeptResult *r = (const Pb__ReadKeptResult *)(const void *)reply;
        TRY(take_page(u, r));
        more = r->more;
        req.from_ms = r->next_ms;
        req.from_mailbox = r->next_mailbox;
        req.from_uid = r->next_uid;
        arena_reset(&u->ctl->arena);
    }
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
    TRY(ctl_call(u->ctl, u->shard, u->account, METHOD_UNDELETE, &op.base, &reply));
    *io_done += ((const Pb__OpUndeleteResult *)(const void *)reply)->messages;
    arena_reset(&u->ctl->arena);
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
        return ctl_fail("account undelete", u->user, e);
    }
    return 0;
}

/* --- the command --- */

static bool time_option(const char *text, uint64_t *out_ms)
{
    return text == NULL || ctl_time_option("account undelete", text, out_ms);
}

static int account_undelete_work(struct undelete *u)
{
    enum err e = ctl_account(u->ctl, u->user, &u->shard, &u->account);
    if (e != OK) {
        return ctl_missing("account undelete", u->user, e, CTL_NO_USER);
    }
    e = account_undelete_find(u);
    if (e != OK) {
        return ctl_fail("account undelete", u->user, e);
    }
    ctl_json_end(u->json, u->listed);
    if (u->list) {
        return 0;
    }
    return bring_back_all(u);
}

static int account_undelete_run(struct ctl *c, int argc, char **argv)
{
    struct undelete u = {.ctl = c, .list = ctl_flag(&argc, argv, "--list")};
    u.json = u.list && ctl_out_form(c) == CTL_JSON;
    const char *mailbox = ctl_option(&argc, argv, "--mailbox");
    const char *into = ctl_option(&argc, argv, "--into");
    const char *since = ctl_option(&argc, argv, "--since");
    const char *until = ctl_option(&argc, argv, "--until");
    if (argc != 1 || argv[0][0] == '-') {
        return CTL_USAGE;
    }
    if (!time_option(since, &u.since_ms) || !time_option(until, &u.until_ms)) {
        return CTL_USAGE;
    }
    if (into != NULL && (into[0] == '\0' || name_check_nfc(&c->arena, slice_str(into)) != OK)) {
        fputs("pillarbox ctl: account undelete: a folder's name is UTF-8 in NFC\n", stderr);
        return CTL_USAGE;
    }
    u.user = argv[0];
    u.mailbox = mailbox == NULL ? "" : mailbox;
    u.into = into == NULL ? "" : into;
    buf_init(&u.found, FOUND_BYTES_MAX);
    buf_init(&u.text, SIZE_MAX / 2);
    int rc = account_undelete_work(&u);
    buf_fini(&u.found);
    buf_fini(&u.text);
    return rc;
}

CTL_CMD(account_undelete) = {
    .name = "account undelete",
    .args = "ADDRESS [--list [--json]] [--mailbox NAME] [--since TIME] [--until TIME] [--into FOLDER]",
    .help = "bring back expunged messages, or list them (when, mailbox, date, size, From, Subject)",
    .run = account_undelete_run,
};
