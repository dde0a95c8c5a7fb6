/* Reads a list's members from the directory, and leaves out those that the message has served. */
#include <stdlib.h>

#include "frontend/backend/backend_node.h"
#include "frontend/backend/recipient_fields.h"
#include "frontend/backend/resolve_pending.h"
#include "frontend/net/fiber.h"
#include "frontend/relay/lists/list_expansion.h"
#include "proto/base/bytes.h"
#include "proto/base/compare.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "proto/message/message.h"

#define CALL_ARENA_BYTES 8192
#define SERVED_BYTES_MAX (512 * 1024 * 1024) /* This is more than the largest lists of one message can serve. */
#define RESTARTS_MAX 8
#define MEMBERS_PER_YIELD 256

/* --- the directory's answer --- */

/* ERR_STALE: the list has changed since the first range. */
static enum err list_answer_fetch(const struct list_expansion *x, char *name, struct buf *out)
{
    Pb__ReadListMembers read = PB__READ_LIST_MEMBERS__INIT;
    uint64_t digest = 0;
    read.address = name;
    buf_reset(out);
    for (size_t size = 1; out->len < size; read.offset = (uint32_t)out->len) {
        SCOPED_ARENA(arena, CALL_ARENA_BYTES);
        const Pb__ReadListMembersResult *range = NULL;
        SCOPED_REPLY(reply);
        TRY(backend_call(x->backend, &(struct backend_request){.call = rpc_list_members(&read, &range)}, &arena,
                         &reply));
        if ((read.offset > 0 && range->digest != digest) || (reply.attach.n == 0 && range->size > 0)) {
            return ERR_STALE;
        }
        size = range->size;
        digest = range->digest;
        TRY(buf_append_slice(out, reply.attach));
    }
    return OK;
}

/* The first look-up finds the list's present domain, which differs if the domain has gone to another customer. */
static enum err list_answer_read(struct list_expansion *x)
{
    ProtobufCMessage *answer;
    struct submit_rcpt list;
    SCOPED_BUF(packed, LIST_ANSWER_BYTES_MAX);
    TRY(backend_resolve_queued(x->backend, x->address, x->work->accepted_ms, x->arena, &x->answer));
    x->domain = x->answer->domain;
    if (x->answer->kind != PB__READ_RESOLVE_RESULT__KIND__LOCAL) {
        return OK;
    }
    TRY(submit_rcpt_list(x->address, x->domain, x->arena, &list));
    enum err e = ERR_STALE;
    for (int i = 0; i < RESTARTS_MAX && e == ERR_STALE; i++) {
        e = list_answer_fetch(x, list.address, &packed);
    }
    TRY(e);
    TRY(backend_message_unpack(&pb__read_resolve_result__descriptor, buf_slice(&packed), x->arena, &answer));
    x->answer = (const void *)answer;
    return OK;
}

static enum err list_answer_check(struct list_expansion *x)
{
    if (x->answer->no_domains) { /* The directory is lost, and may be restored. */
        return ERR_UNAVAILABLE;
    }
    if (x->answer->list) {
        x->status = "5.2.4";
        x->reason = "the list leads to too many addresses";
        return ERR_LIMIT;
    }
    if (x->answer->n_targets == 0) {
        x->status = "5.1.1";
        x->reason = "the list was removed or has no members, so some or all of them did not get the message";
        return ERR_NOTFOUND;
    }
    return OK;
}

/* --- the progress --- */

/* Fills `out` with a sorted array of uint64_t. */
static enum err list_served_read(struct list_expansion *x, struct buf *out)
{
    struct account_ref owner = {.id = {x->work->ref->account}, .shard = {x->work->shard}};
    Pb__ReadListProgress read = PB__READ_LIST_PROGRESS__INIT;
    const uint64_t nobody = 0; /* This keeps the array from being NULL. */
    read.account = x->work->ref->account;
    read.email = x->work->ref->email;
    TRY(buf_append(out, &nobody, sizeof(nobody)));
    for (bool more = true; more;) {
        SCOPED_ARENA(arena, CALL_ARENA_BYTES);
        const Pb__ReadListProgressResult *page = NULL;
        SCOPED_REPLY(reply);
        TRY(backend_account_call(x->backend, &owner, rpc_list_progress(&read, &page), slice_str(""), &arena, &reply));
        for (size_t at = 0; at + 8 <= reply.attach.n; at += 8) {
            const uint64_t member = get_le64(reply.attach.p + at);
            TRY(buf_append(out, &member, sizeof(member)));
        }
        x->next_step = read.step = page->next_step;
        more = page->more;
    }
    qsort((void *)(uintptr_t)buf_slice(out).p, out->len / 8, 8, compare_u64s);
    return OK;
}

/* --- members --- */

static void list_member_add(struct list_expansion *x, const struct list_member *m, struct slice served)
{
    if (bsearch(&m->key, served.p, served.n / 8, 8, compare_u64s) != NULL) {
        return;
    }
    if (m->rcpt.address != NULL) {
        x->remotes[x->n_remotes++] = *m;
    } else {
        x->mailboxes[x->n_mailboxes++] = *m;
    }
}

static enum err list_member_fail(const struct list_expansion *x, const char *address, const char *status,
                                 const char *text, struct list_member *out)
{
    static const Pb__ResolvedTarget no_target = PB__RESOLVED_TARGET__INIT;
    Pb__Failure *failure = arena_alloc(x->arena, sizeof(*failure));
    TRY_ALLOC(failure);
    pb__failure__init(failure);
    failure->status = (char *)(uintptr_t)status;
    failure->text = (char *)(uintptr_t)text;
    *out = (struct list_member){.key = queue_member_of(address), .target = &no_target, .failure = failure};
    return OK;
}

static enum err list_member_of_target(const struct list_expansion *x, Pb__ResolvedTarget *t, struct list_member *out)
{
    const size_t length = strlen(t->remote_address);
    *out = (struct list_member){.key = t->account ^ x->account_salt, .target = t};
    if (t->account != 0) {
        return OK;
    }
    if (length > 0 && t->remote_address[length - 1] == '.') { /* Older programs stored a dot after the domain. */
        t->remote_address[length - 1] = '\0';
    }
    const enum err e = submit_rcpt_remote(t->remote_address, x->arena, &out->rcpt);
    if (e == ERR_INVAL || !x->mail.cfg->relay_accept) {
        return list_member_fail(x, x->address, "5.4.4", "no mail can be sent to some members of this list", out);
    }
    TRY(e);
    out->key = queue_member_of(out->rcpt.address);
    return OK;
}

/* A member who forwards without a copy is no target, but the member's journals must get the message too. */
static void list_forwarders_collect(struct list_expansion *x, struct slice served)
{
    const size_t n_targets = x->n_mailboxes;
    _Static_assert(offsetof(struct list_member, key) == 0, "compare_u64s compares the keys");
    qsort(x->mailboxes, n_targets, sizeof(*x->mailboxes), compare_u64s);
    for (size_t i = 0; i < x->answer->n_forwarders; i++) {
        const Pb__ResolvedTarget *t = x->answer->forwarders[i];
        const struct list_member m = {.key = t->account ^ x->account_salt, .target = t, .journal_only = true};
        if ((t->has_journal || t->domain_has_journal) &&
            bsearch(&m.key, x->mailboxes, n_targets, sizeof(m), compare_u64s) == NULL) {
            list_member_add(x, &m, served);
        }
    }
}

static void list_journal_addresses_collect(struct list_expansion *x, struct slice served)
{
    static const Pb__ResolvedTarget no_user = PB__RESOLVED_TARGET__INIT;
    for (size_t i = 0; i < x->answer->n_journal_addresses; i++) {
        const char *address = x->answer->journal_addresses[i];
        /* A relayed address is also a member at another server, so this key must differ from that one. */
        const struct list_member m = {
            .key = queue_member_of(address) ^ 1, .target = &no_user, .journal_only = true, .journal_address = address};
        list_member_add(x, &m, served);
    }
}

static enum err list_members_collect(struct list_expansion *x, struct slice served)
{
    const Pb__ReadResolveResult *r = x->answer;
    struct list_member m;
    bool failed = false;
    if (recipient_fields_is_caught(r)) {
        x->account_salt = queue_member_of(x->address);
    }
    x->mailboxes =
        arena_calloc(x->arena, r->n_targets + r->n_nobody + r->n_forwarders + r->n_journal_addresses, sizeof(m));
    x->remotes = arena_calloc(x->arena, r->n_targets, sizeof(m));
    TRY_ALLOC(x->mailboxes);
    TRY_ALLOC(x->remotes);
    for (size_t i = 0; i < r->n_targets; i++) {
        TRY(list_member_of_target(x, r->targets[i], &m));
        if (m.failure == NULL || !failed) { /* A failure names only the list, so one stands for all. */
            list_member_add(x, &m, served);
        }
        failed = failed || m.failure != NULL;
        if (i % MEMBERS_PER_YIELD == 0) {
            fiber_yield();
        }
    }
    for (size_t i = 0; i < r->n_nobody; i++) {
        TRY(list_member_fail(x, r->nobody[i], "5.1.1", "there is no such user", &m));
        m.failure->skipped = r->nobody[i];
        list_member_add(x, &m, served);
    }
    list_forwarders_collect(x, served);
    list_journal_addresses_collect(x, served);
    return OK;
}

/* A message that the list has passed on before would come back again, so it goes only to the mailboxes. */
static enum err list_loop_check(struct list_expansion *x)
{
    struct slice rest = x->screen.from.header;
    struct slice name, value, field;
    bool loops = false;
    bool resent = false; /* A Delivered-To directly below X-Original-To or an older Return-Path was stored. */
    while (!loops && msg_header_next(&rest, &name, &value, &field)) {
        SCOPED_ARENA(arena, CALL_ARENA_BYTES);
        loops = !resent && slice_ieq_str(name, "Delivered-To") &&
                mail_address_same(&arena, slice_trim(value), slice_str(x->address));
        resent = slice_ieq_str(name, "X-Original-To") ||
                 (slice_ieq_str(name, "Return-Path") && field.p != x->screen.from.header.p);
    }
    if (!loops) {
        return OK;
    }
    x->n_remotes = 0;
    for (size_t i = 0; i < x->answer->n_targets; i++) {
        if (x->answer->targets[i]->account != 0) {
            return OK;
        }
    }
    x->status = "5.4.6";
    x->reason = "this address has forwarded the message before";
    return ERR_PERM;
}

enum err list_members_read(struct list_expansion *x)
{
    SCOPED_BUF(served, SERVED_BYTES_MAX);
    TRY(list_answer_read(x));
    TRY(list_answer_check(x));
    x->screen.stops_leaving = !x->mail.cfg->relay_accept;
    TRY(screen_forwards(&x->screen, x->arena, &x->answer));
    TRY(list_served_read(x, &served));
    TRY(list_members_collect(x, buf_slice(&served)));
    return list_loop_check(x);
}
