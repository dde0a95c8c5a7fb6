#include "deploy/admin/verbs/accounts/folder_copy.h"

#include <inttypes.h>
#include <stdlib.h>

#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/mailboxes.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "frontend/backend/copy.h"
#include "proto/base/compare.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "proto/base/rng.h"
#include "proto/mail/flags.h"
#include "proto/mail/special_use.h"
#include "proto/message/utf8.h"
#include "proto/schema/cross_copy.pb-c.h"
#include "storage/mailbox/key.h"
#include "storage/mailbox/name.h"
#include "storage/mailbox/pb.h"

#define DIGESTS_BYTES_MAX (128 * 1024 * 1024)
#define UIDS_BYTES_MAX (16 * 1024)
#define TRASH_BYTES_MAX (1024 * 1024)
#define ROUNDS_MAX 20
#define JOINED_BYTES_MAX 110 /* of each of two components that become one */
#define MATCHED UINT64_C(1)  /* the lowest bit of a copy's digest: a message of the source has claimed the copy */

struct copy_run {
    struct verb_folder_copy accounts;
    bool writes;
    uint64_t seed;
    uint32_t copied_uid; /* the highest of the present folder that this run has copied */
    struct buf *owned;   /* the digests of all the new owner's messages, ascending; empty until a round needs them */
    struct verb_folder_counts counts;
    struct verb_progress progress;
};

/* One comparison of a folder with its copy. */
struct folder_round {
    struct copy_run *run;
    uint64_t source;
    const char *name;   /* of the copy */
    uint64_t target;    /* 0: there is no copy */
    uint32_t uidnext;   /* of the copy, as far as this round knows its messages */
    struct buf digests; /* of those messages, ascending */
    uint64_t expunged;  /* from the copy */
    uint64_t moved;     /* those of them that were found in another folder */
    uint64_t messages;
    uint64_t missing;
};

/* --- the copy's folder --- */

static int joined_bytes(struct slice component)
{
    enum utf8_stop stop;
    return (int)utf8_valid_bytes(slice_sub(component, 0, JOINED_BYTES_MAX), &stop);
}

/* A folder of the deepest level cannot go one deeper. It lies beside its parent, and its id keeps its name unique. */
static enum err target_name(struct verb *v, const char *parent, const Pb__MailboxInfo *m, const char **out)
{
    struct name_path path;
    TRY(name_split(slice_str(m->name), &path));
    if (path.n < NAME_DEPTH_MAX) {
        *out = arena_printf(&v->arena, "%s/%s", parent, m->name);
    } else {
        const struct slice a = path.part[path.n - 2];
        const struct slice b = path.part[path.n - 1];
        *out =
            arena_printf(&v->arena, "%s/%.*s%.*s - %.*s (%" PRIu64 ")", parent, (int)((const char *)a.p - m->name),
                         m->name, joined_bytes(a), (const char *)a.p, joined_bytes(b), (const char *)b.p, m->mailbox);
    }
    TRY_ALLOC(*out);
    return OK;
}

static enum err id_take(struct verb *v, const Pb__MailboxInfo *m, void *out_id)
{
    (void)v;
    *(uint64_t *)out_id = m->mailbox;
    return OK;
}

/* It inherits no rights, so the new owner's guests do not see it. It is subscribed to first, since a later run passes
 * over a folder that exists. */
static enum err target_make(struct verb *v, const struct account_ref *to, const char *name)
{
    Pb__OpMailboxSubscribe subscribe = PB__OP_MAILBOX_SUBSCRIBE__INIT;
    Pb__OpMailboxCreate create = PB__OP_MAILBOX_CREATE__INIT;
    subscribe.account = create.account = to->id.v;
    subscribe.name = create.name = (char *)(uintptr_t)name;
    subscribe.subscribed = true;
    create.no_rights = true;
    TRY(verb_call(v, to->shard, to->id, rpc_mailbox_subscribe(&subscribe)));
    const enum err e = verb_call(v, to->shard, to->id, rpc_mailbox_create(&create, NULL));
    if (e == ERR_EXISTS) {
        return OK;
    }
    return e;
}

static enum err target_find(struct verb *v, const struct copy_run *run, const char *name, uint64_t *out_id)
{
    const struct account_ref *to = &run->accounts.to;
    const enum err e = verb_mailboxes(v, to->shard, to->id, name, id_take, out_id);
    if (e != ERR_NOTFOUND || !run->writes) {
        return store_optional(e);
    }
    TRY(target_make(v, to, name));
    return verb_mailboxes(v, to->shard, to->id, name, id_take, out_id);
}

/* --- one round --- */

typedef enum err (*digests_visit)(struct verb *v, const Pb__ReadDigestsResult *page, struct folder_round *r);

static enum err digests_read(struct verb *v, const struct account_ref *account, uint64_t mailbox, digests_visit visit,
                             struct folder_round *r)
{
    Pb__ReadDigests req = PB__READ_DIGESTS__INIT;
    req.account = account->id.v;
    req.mailbox = mailbox;
    req.seed = r->run->seed;
    do {
        VERB_OWN_ARENA(v);
        const Pb__ReadDigestsResult *page = NULL;
        TRY(verb_call(v, account->shard, account->id, rpc_digests(&req, &page)));
        if (page->n_sizes != page->n_uids || page->n_digests != page->n_uids) {
            return ERR_HERE(ERR_PROTOCOL);
        }
        TRY(visit(v, page, r));
        req.from_uid = page->next_uid;
    } while (req.from_uid != 0);
    return OK;
}

static enum err digests_add(struct buf *digests, const Pb__ReadDigestsResult *page)
{
    for (size_t i = 0; i < page->n_digests; i++) {
        const uint64_t digest = page->digests[i] & ~MATCHED;
        TRY(buf_append(digests, &digest, sizeof(digest)));
    }
    return OK;
}

static uint64_t *copies_of(const struct buf *digests)
{
    return (uint64_t *)(uintptr_t)buf_slice(digests).p;
}

static void digests_sort(struct buf *digests)
{
    if (digests->len > 0) {
        qsort(copies_of(digests), digests->len / sizeof(uint64_t), sizeof(uint64_t), compare_u64s);
    }
}

static enum err copies_note(struct verb *v, const Pb__ReadDigestsResult *page, struct folder_round *r)
{
    (void)v;
    r->uidnext = page->uidnext;
    return digests_add(&r->digests, page);
}

static enum err owned_note(struct verb *v, const Pb__ReadDigestsResult *page, struct folder_round *r)
{
    (void)v;
    return digests_add(r->run->owned, page);
}

static bool is_trash_or_junk(uint32_t use)
{
    return use == SPECIAL_USE_TRASH || use == SPECIAL_USE_JUNK;
}

/* Mail programs empty these with all folders below them, so what lies there is no copy. */
static enum err trash_note(struct verb *v, const Pb__MailboxInfo *m, void *names)
{
    (void)v;
    if (!is_trash_or_junk(m->special_use) && !is_trash_or_junk(special_use_of_name(slice_str(m->name)))) {
        return OK;
    }
    return buf_append(names, m->name, strlen(m->name) + 1);
}

struct owned_walk {
    struct folder_round *round;
    struct slice trash; /* names, each with its NUL */
};

static enum err owned_folder_read(struct verb *v, const Pb__MailboxInfo *m, void *walk)
{
    const struct owned_walk *w = walk;
    for (struct slice rest = w->trash; rest.n > 0;) {
        const struct slice top = piece_cut(&rest, '\0');
        if (strncmp(m->name, (const char *)top.p, top.n) == 0 && (m->name[top.n] == '\0' || m->name[top.n] == '/')) {
            return OK;
        }
    }
    return digests_read(v, &w->round->run->accounts.to, m->mailbox, owned_note, w->round);
}

static enum err owned_read(struct verb *v, struct folder_round *r)
{
    const struct account_ref *to = &r->run->accounts.to;
    SCOPED_BUF(trash, TRASH_BYTES_MAX);
    TRY(verb_mailbox_entries(v, to->shard, to->id, trash_note, &trash));
    TRY(verb_mailboxes(v, to->shard, to->id, NULL, owned_folder_read, &(struct owned_walk){r, buf_slice(&trash)}));
    digests_sort(r->run->owned);
    return OK;
}

/* Each round claims them anew. */
static enum err owned_prepare(struct verb *v, struct folder_round *r)
{
    struct buf *owned = r->run->owned;
    if (owned->len == 0) {
        return owned_read(v, r);
    }
    for (size_t i = 0; i < owned->len / sizeof(uint64_t); i++) {
        copies_of(owned)[i] &= ~MATCHED;
    }
    return OK;
}

/* Each copy stands for one message, so equal messages need one each. Marking the last of them keeps the order. */
static bool copy_claim(struct buf *digests, uint64_t digest)
{
    uint64_t *copies = copies_of(digests);
    size_t low = 0;
    digest &= ~MATCHED;
    for (size_t high = digests->len / sizeof(digest); low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (copies[middle] <= digest) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    if (low == 0 || copies[low - 1] != digest) {
        return false;
    }
    copies[low - 1] |= MATCHED;
    return true;
}

/* The new owner may have moved the copy to another folder. Those that have stayed are in both lists. */
static bool copy_find(struct folder_round *r, uint64_t digest)
{
    const bool owned = r->moved < r->expunged && copy_claim(r->run->owned, digest);
    if (copy_claim(&r->digests, digest)) {
        return true;
    }
    r->moved += owned;
    return owned;
}

/* ERR_STALE: the copy has got messages that this round does not know, perhaps by the last step of a dead run.
 * ERR_LOCKED: a copy is gone again. No message is copied twice in one visit, whatever the reason. */
static enum err messages_copy(struct verb *v, struct folder_round *r, const struct uidset *uids)
{
    const Pb__OpCopyResult *result;
    struct backend *backend;
    SCOPED_BUF(packed, UIDS_BYTES_MAX);
    SCOPED_UIDSET(made);
    if (uidset_at(uids, 0) <= r->run->copied_uid) {
        return ERR_LOCKED;
    }
    TRY(uidset_encode(uids, &packed));
    const struct copy_request req = {.from = &r->run->accounts.from,
                                     .mailbox = {r->source},
                                     .uids = pb_bytes(buf_slice(&packed)),
                                     .to = &r->run->accounts.to,
                                     .folder = r->name,
                                     .uidnext = r->uidnext};
    TRY(verb_backend(v, &backend));
    TRY(copy_call(backend, &req, &v->arena, &result));
    TRY(uidset_decode(&made, pb_slice(result->dest_uids), 1));
    r->run->copied_uid = uidset_max(uids);
    r->uidnext += uidset_count(&made);
    verb_progress_add(&r->run->progress, uidset_count(&made));
    return OK;
}

static enum err originals_match(struct verb *v, const Pb__ReadDigestsResult *page, struct folder_round *r)
{
    SCOPED_UIDSET(missing);
    uint64_t bytes = 0;
    for (size_t i = 0; i < page->n_uids; i++) {
        if (!copy_find(r, page->digests[i])) {
            TRY(uidset_add(&missing, page->uids[i]));
            bytes += page->sizes[i];
        }
    }
    if (r->run->writes && missing.n > 0) {
        TRY(messages_copy(v, r, &missing));
    }
    r->messages += page->n_uids;
    r->missing += uidset_count(&missing);
    r->run->counts.missing += uidset_count(&missing);
    r->run->counts.missing_bytes += bytes;
    return OK;
}

static enum err round_compare(struct verb *v, struct folder_round *r)
{
    TRY(target_find(v, r->run, r->name, &r->target));
    if (r->target != 0) {
        TRY(digests_read(v, &r->run->accounts.to, r->target, copies_note, r));
    }
    digests_sort(&r->digests);
    r->expunged = u64_minus(r->uidnext, 1 + r->digests.len / sizeof(uint64_t));
    if (r->expunged > 0) {
        TRY(owned_prepare(v, r));
    }
    return digests_read(v, &r->run->accounts.from, r->source, originals_match, r);
}

/* --- all folders --- */

static enum err folder_rounds(struct verb *v, struct copy_run *run, const Pb__MailboxInfo *m)
{
    const char *name;
    TRY(target_name(v, run->accounts.parent, m, &name));
    run->copied_uid = 0;
    for (int i = 0; i < ROUNDS_MAX; i++) {
        struct folder_round r = {.run = run, .source = m->mailbox, .name = name};
        buf_init(&r.digests, DIGESTS_BYTES_MAX);
        const enum err e = round_compare(v, &r);
        buf_fini(&r.digests);
        if (run->writes && r.moved > 0 && (r.missing > 0 || e == ERR_STALE)) {
            buf_reset(run->owned); /* it lacks the new copies */
        }
        if (e == ERR_STALE) {
            continue;
        }
        TRY(e);
        if (r.missing == 0 || !run->writes) {
            run->counts.folders++;
            run->counts.messages += r.messages;
            return OK;
        }
    }
    return ERR_STALE;
}

static enum err copy_explain(struct verb *v, enum err e, const char *folder)
{
    const struct phrase *why = phrase_of_error(e);
    if (e == OK) {
        return OK;
    }
    verb_code(v, "copy_incomplete");
    if (e == ERR_QUOTA) {
        why = PHRASE("copy.full", "the destination user's mailbox is full");
    } else if (e == ERR_LIMIT) {
        why = PHRASE("copy.limit", "the destination user would have too many folders or keywords");
    } else if (e == ERR_STALE || e == ERR_LOCKED || e == ERR_NOTFOUND) {
        why = PHRASE("copy.changing", "the folder or its copy is being changed");
        e = ERR_LOCKED;
    }
    return verb_fail(
        v, e, NULL,
        CODED("leave_folder folder why",
              "the folder '%s' is not copied yet: %p; no mail was removed, and repeating the request copies the rest"),
        verb_safe(&v->arena, folder), NESTED(why));
}

static enum err folder_visit(struct verb *v, const Pb__MailboxInfo *m, void *run)
{
    VERB_OWN_ARENA(v);
    return copy_explain(v, folder_rounds(v, run, m), m->name);
}

enum err verb_folders_compare(struct verb *v, const struct verb_folder_copy *copy, struct verb_folder_counts *out)
{
    SCOPED_BUF(owned, DIGESTS_BYTES_MAX);
    struct copy_run run = {.accounts = *copy, .owned = &owned, .seed = rng_u64(rng_system())};
    TRY(verb_mailboxes(v, copy->from.shard, copy->from.id, NULL, folder_visit, &run));
    *out = run.counts;
    return OK;
}

enum err verb_folders_copy(struct verb *v, const struct verb_folder_copy *copy, struct verb_folder_counts *out)
{
    SCOPED_BUF(owned, DIGESTS_BYTES_MAX);
    struct copy_run run = {.accounts = *copy, .owned = &owned, .writes = true, .seed = rng_u64(rng_system())};
    const Pb__ReadAccountResult *source;
    uint64_t parent;
    TRY(verb_account_read(v, copy->from.shard, copy->from.id, &source));
    TRY(copy_explain(v, target_find(v, &run, copy->parent, &parent), copy->parent));
    run.progress = verb_progress_begin(v, "messages copied", source->used_messages);
    const enum err e = verb_mailboxes(v, copy->from.shard, copy->from.id, NULL, folder_visit, &run);
    verb_progress_end(&run.progress);
    TRY(e);
    *out = run.counts;
    return OK;
}
