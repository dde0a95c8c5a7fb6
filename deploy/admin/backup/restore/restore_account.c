#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "deploy/admin/backup/restore/archive_use.h"
#include "deploy/admin/backup/backup.h"
#include "deploy/admin/backup/offline_store.h"
#include "deploy/admin/backup/restore/pack_repair.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/archive/orders.h"
#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/backup/restore/backup_account.h"

#define ARENA_BYTES (64 * 1024 * 1024)

struct account_run {
    struct verb *verb;
    const struct backup_set *set;
    const struct restore_asked *asked;
    struct tmp_store store;
    struct arena arena; /* of replies from the backup */
    struct arena names;
    struct mail_side from;
    struct mail_side to;
    struct archive_window archive;
    struct buf archive_why;
    uint64_t cold;   /* as in mail_counts */
    bool has_shares; /* the cluster has FEATURE_SHARES */
    bool has_verified_packs;
    struct buf why;
};

static enum err restore_account_explain(struct account_run *r, enum err e, const char *what, const char *name)
{
    if (r->why.len == 0) {
        enum err ignored = buf_printf(&r->why, "%s%s%s", what, name[0] != '\0' ? " " : "", name);
        (void)ignored; /* the error is enough */
    }
    return e;
}

/* --- the backup's side --- */

static void store_remove(struct account_run *r)
{
    if (r->from.saved != NULL) {
        kv_abort(r->from.saved);
    }
    tmp_store_remove(&r->store);
}

static enum err from_open(struct account_run *r)
{
    struct backup_account_config cfg = {.set = r->set,
                                        .dir = r->asked->from,
                                        .until_ms = r->asked->until_ms,
                                        .dedupe_ms = r->asked->dedupe_ms,
                                        .keeps_bodies = true};
    struct backup_account found;
    enum err e = backup_account_find(&cfg, slice_str(r->asked->account), &found, &r->why);
    if (e == ERR_NOTFOUND || e == ERR_INVAL) {
        return restore_account_explain(r, e, "no such account in the backup at that time:", r->asked->account);
    }
    TRY(e);
    TRY(tmp_store_open(r->asked->tmp, r->asked->map_bytes, &r->store, &r->why));
    cfg.kv = r->store.kv;
    e = backup_account_fill(&cfg, &found, &r->why);
    if (e == ERR_NOTFOUND) {
        return restore_account_explain(
            r, e, "the account was being created or removed at the time to restore:", r->asked->account);
    }
    TRY(e);
    r->from.account = found.account;
    r->from.shard = found.shard;
    memcpy(r->from.prefix, found.prefix, sizeof(found.prefix));
    return kv_begin(r->store.kv, false, &r->from.saved);
}

/* --- folders --- */

struct folder {
    char *name;
    uint64_t mailbox;
    bool subscribed;
};

struct folders {
    struct folder *list; /* mem_free; names lie in the run's arena */
    size_t n;
};

static enum err folder_add(struct account_run *r, struct folders *all, const Pb__MailboxInfo *m)
{
    if (m->noselect || m->nonexistent) {
        return OK;
    }
    struct folder *more = mem_realloc(all->list, (all->n + 1) * sizeof(*more));
    TRY_ALLOC(more);
    all->list = more;
    more[all->n] = (struct folder){
        .name = arena_dup(&r->names, m->name, strlen(m->name) + 1), .mailbox = m->mailbox, .subscribed = m->subscribed};
    if (more[all->n++].name == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

static enum err folders_page(struct account_run *r, Pb__ReadMailboxes *req, struct folders *all)
{
    const Pb__ReadMailboxesResult *page = NULL;
    arena_reset(&r->arena);
    TRY(mail_side_call(&r->from, rpc_mailboxes(req, &page), slice_str(""), NULL));
    for (size_t i = 0; i < page->n_mailboxes; i++) {
        TRY(folder_add(r, all, page->mailboxes[i]));
    }
    req->from = page->next;
    req->after.data = arena_dup(&r->names, page->last.data, page->last.len);
    req->after.len = req->after.data == NULL ? 0 : page->last.len; /* `from` alone will do */
    return OK;
}

static enum err folders_list(struct account_run *r, struct folders *all)
{
    Pb__ReadMailboxes req = PB__READ_MAILBOXES__INIT;
    req.account = r->from.account.v;
    do {
        enum err e = folders_page(r, &req, all);
        if (e == ERR_NOTFOUND) {
            return restore_account_explain(
                r, e, "the account was being created or removed at the time to restore:", r->asked->account);
        }
        if (e != OK) {
            return e;
        }
    } while (req.from != 0);
    return OK;
}

static bool restore_account_wanted(const struct account_run *r, const struct folder *f)
{
    const char *only = r->asked->mailbox;
    return only == NULL || strcmp(f->name, only) == 0 ||
           (strcasecmp(f->name, "INBOX") == 0 && strcasecmp(only, "INBOX") == 0);
}

/* The folder may have been private, so it does not get its parent's rights. */
static enum err folder_make(struct account_run *r, const struct folder *f, const char *name)
{
    Pb__OpMailboxCreate create = PB__OP_MAILBOX_CREATE__INIT;
    Pb__OpMailboxSubscribe subscribe = PB__OP_MAILBOX_SUBSCRIBE__INIT;
    create.account = r->to.account.v;
    create.name = (char *)(uintptr_t)name;
    create.no_rights = r->has_shares;
    verb_audit(r->verb, r->to.user, "", arena_printf(&r->names, "mailbox=%s", name));
    enum err e = mail_side_call(&r->to, rpc_mailbox_create(&create, NULL), slice_str(""), NULL);
    if (e == ERR_EXISTS) {
        e = OK;
    }
    if (e != OK) {
        return e;
    }
    if (f->subscribed) {
        subscribe.account = r->to.account.v;
        subscribe.name = create.name;
        subscribe.subscribed = true;
        e = mail_side_call(&r->to, rpc_mailbox_subscribe(&subscribe), slice_str(""), NULL);
    }
    return e;
}

static enum err entries_restore(struct account_run *r, const char *from_name, const char *to_name)
{
    enum err e = restore_metadata(&r->from, from_name, &r->to, to_name);
    if (e != OK) {
        return restore_account_explain(r, e, "cannot restore the METADATA entries", to_name);
    }
    return OK;
}

/* The cluster may not know yet that a pack is lost, so its leader checks the account's packs first. */
static enum err packs_verify_and_repair(struct account_run *r)
{
    Pb__ReadArchiveOrder order = verb_archive_order_of(PB__READ_ARCHIVE_ORDER__KIND__VERIFY);
    const Pb__ReadArchiveOrderResult *result;
    struct pack_repair_counts counts;
    r->has_verified_packs = true;
    order.account = r->to.account.v;
    order.read = true;
    if (verb_archive_order(r->verb, r->to.shard, order, 0, &result) != OK || result->missing + result->damaged == 0) {
        return ERR_COLD;
    }
    const bool is_conclusive = result->failures == 0;
    TRY(pack_repair(r->verb, r->asked, &r->to, &counts));
    r->to.has_lost_mail = is_conclusive && counts.left > 0;
    return OK;
}

static enum err messages_restore(struct account_run *r, const struct folder *f, const char *name,
                                 struct mail_counts *io)
{
    enum err e = restore_mail(&r->from, f->mailbox, &r->to, name, io, &r->why);
    if (e != ERR_COLD || r->has_verified_packs) {
        return e;
    }
    TRY(packs_verify_and_repair(r));
    buf_reset(&r->why);
    const uint64_t appended = io->messages;
    io->there = io->cold = 0;
    e = restore_mail(&r->from, f->mailbox, &r->to, name, io, &r->why);
    io->there = u64_minus(io->there, appended); /* The second pass finds the messages of the first. */
    return e;
}

static enum err folder_restore(struct account_run *r, const struct folder *f)
{
    struct mail_counts counts = {0};
    const char *prefix = r->asked->prefix;
    char *name = arena_printf(&r->names, "%s%s%s", prefix, prefix[0] != '\0' ? "/" : "", f->name);
    TRY_ALLOC(name);
    enum err e = folder_make(r, f, name);
    if (e != OK) {
        return restore_account_explain(r, e, "cannot create the folder:", name);
    }
    e = messages_restore(r, f, name, &counts);
    r->cold += counts.cold;
    verb_say(r->verb, "%s\t%llu restored\t%llu already there\t%llu bytes", verb_safe(&r->names, name),
             (unsigned long long)counts.messages, (unsigned long long)counts.there, (unsigned long long)counts.bytes);
    verb_flush(r->verb);
    if (e != OK) {
        return restore_account_explain(r, e, "in", name);
    }
    return entries_restore(r, f->name, name);
}

static void folders_fini(struct folders *all)
{
    mem_free(all->list);
}

static enum err folders_restore(struct account_run *r)
{
    SCOPED(folders_fini) struct folders all = {0};
    size_t n = 0;
    TRY(folders_list(r, &all));
    for (size_t i = 0; i < all.n; i++) {
        if (restore_account_wanted(r, &all.list[i])) {
            TRY(folder_restore(r, &all.list[i]));
            n++;
        }
    }
    if (n == 0) {
        return restore_account_explain(r, ERR_NOTFOUND, "no such mailbox in the backup at that time:",
                                       r->asked->mailbox == NULL ? "" : r->asked->mailbox);
    }
    if (r->asked->mailbox == NULL) {
        return entries_restore(r, "", "");
    }
    return OK;
}

/* --- the whole --- */

static enum err encoder_open(struct mail_side *to)
{
    enum err e = verb_require(to->verb, FEATURE_PACKED);
    if (e == ERR_UNSUPPORTED) {
        return OK;
    }
    TRY(e);
    return pack_encoder_new(&to->encoder);
}

static enum err shares_find(struct account_run *r)
{
    enum err e = verb_require(r->verb, FEATURE_SHARES);
    r->has_shares = e == OK;
    if (e == ERR_UNSUPPORTED) {
        return OK;
    }
    return e;
}

static enum err restore_account_run(struct account_run *r)
{
    enum err e = verb_account(r->verb, r->asked->to, &r->to.shard, &r->to.account);
    if (e != OK) {
        return restore_account_explain(
            r, e,
            e == ERR_NOTFOUND ? "there is no such account to restore to (create it, or name another one with --to):"
                              : "cannot look up the account to restore to:",
            r->asked->to);
    }
    TRY(from_open(r));
    TRY(encoder_open(&r->to));
    TRY(shares_find(r));
    if (r->asked->prefix[0] == '\0' && r->from.account.v == r->to.account.v) {
        TRY(pack_repair(r->verb, r->asked, &r->to, &(struct pack_repair_counts){0}));
    }
    TRY(folders_restore(r));
    if (r->asked->mailbox != NULL) {
        return OK;
    }
    e = restore_scripts(&r->from, &r->to);
    if (e != OK) {
        return restore_account_explain(r, e, "the mail is restored, but not all Sieve scripts could be restored", "");
    }
    return OK;
}

/* All attachments have been read, so the backup's age matters only if some were not there. */
static enum err cold_check(struct account_run *r)
{
    uint64_t keep_ms = r->asked->keep_ms;
    if (r->cold == 0) {
        return OK;
    }
    (void)!archive_use_keep(r->verb, &keep_ms); /* else ctl's own counts */
    archive_use_warn_age(r->verb, u64_min(r->asked->until_ms, backup_set_reach_ms(r->set)), keep_ms);
    return EXPLAIN(&r->why, ERR_COLD,
                   "%llu of the messages could not be restored, because their archived attachments cannot be read; "
                   "everything else was restored",
                   (unsigned long long)r->cold);
}

enum err restore_account(struct verb *v, const struct backup_set *set, const struct restore_asked *a)
{
    struct account_run r = {.verb = v, .set = set, .asked = a};
    r.from.verb = r.to.verb = v;
    r.from.user = a->account;
    r.to.user = a->to;
    r.from.arena = &r.arena;
    r.from.archive = &r.archive;
    r.from.archive_why = &r.archive_why;
    archive_window_init(&r.archive, a->archive);
    buf_init(&r.archive_why, 4096);
    buf_init(&r.why, 8192);
    arena_init(&r.arena, ARENA_BYTES);
    arena_init(&r.names, ARENA_BYTES);
    enum err e = restore_account_run(&r);
    if (e == OK) {
        e = cold_check(&r);
    }
    if (e != OK) {
        backup_fail(v, e, &r.why);
    }
    store_remove(&r);
    pack_encoder_free(r.to.encoder);
    arena_fini(&r.arena);
    arena_fini(&r.names);
    archive_window_fini(&r.archive);
    buf_fini(&r.archive_why);
    buf_fini(&r.why);
    return e;
}
