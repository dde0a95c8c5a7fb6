/* ReadFolderChanges: the events of the folder log after a position, and then the mailboxes that have changed. A pass
 * over the mailboxes may take several pages, each from its own snapshot. It leaves the caller at the MODSEQ of its
 * first page, so what changes meanwhile comes with the next pass. ERR_NOTFOUND. */
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/ahead.h"
#include "storage/mailbox/folder_log.h"
#include "storage/mailbox/guest_event.h"
#include "storage/mailbox/guest_info.h"
#include "storage/mailbox/secret.h"
#include "storage/method/read.h"

#define PAGE_ITEMS_MAX 128
/* A page that has reached this size takes no further mailbox, and no further entry's events. */
#define PAGE_BYTES (96 * 1024)
#define EVENTS_MAX (FOLDER_LOG_BYTES_MAX / FOLDER_LOG_ROW_BYTES)

struct folder_changes_page {
    struct read_context *rc;
    struct store store;
    struct account_id account;
    const Pb__ReadFolderChanges *req;
    Pb__FolderPosition at;
    Pb__ReadFolderChangesResult answer;
    size_t bytes;
    /* Nodes whose mailboxes are placed after at.modseq. */
    struct uidset renamed; /* and all below them */
    struct uidset opened;
};

static void page_fini(struct folder_changes_page *p)
{
    uidset_fini(&p->renamed);
    uidset_fini(&p->opened);
}

static bool page_is_full(const struct folder_changes_page *p)
{
    size_t items = p->answer.n_events + p->answer.n_mailboxes;
    return p->bytes >= PAGE_BYTES || items >= PAGE_ITEMS_MAX || (p->req->max_items != 0 && items >= p->req->max_items);
}

static bool is_readable(uint32_t rights)
{
    return (rights & RIGHTS_VISIBLE) == RIGHTS_VISIBLE;
}

/* --- events --- */

static bool guest_sees(const struct guest *g, Pb__FolderEvent *io)
{
    Pb__Actor actor = *g->actor;
    actor.anyone = g->anyone_counts;
    return guest_event_mask(&actor, io);
}

/* *out is NULL for an event that is not for the caller. */
static enum err event_unpack(const struct folder_changes_page *p, struct slice packed, Pb__FolderEvent **out)
{
    ProtobufCMessage *message;
    TRY(pb_unpack_stored(&pb__folder_event__descriptor, packed, p->rc->arena, &message));
    Pb__FolderEvent *e = (Pb__FolderEvent *)(void *)message;
    if (e->folder == NULL) {
        return ERR_HERE(ERR_CORRUPT);
    }
    e->folder->rights = e->old_rights = RIGHTS_ALL;
    bool told = p->rc->guest == NULL ? e->kind != PB__FOLDER_EVENT__KIND__RIGHTS : guest_sees(p->rc->guest, e);
    if (e->kind == PB__FOLDER_EVENT__KIND__CHILD) {
        e->kind = PB__FOLDER_EVENT__KIND__NAME;
    }
    *out = told ? e : NULL;
    return OK;
}

static enum err event_note(struct folder_changes_page *p, const Pb__FolderEvent *e)
{
    if (e->kind == PB__FOLDER_EVENT__KIND__RENAME && e->node != 0) {
        return uidset_add(&p->renamed, e->node);
    }
    if (e->kind == PB__FOLDER_EVENT__KIND__RIGHTS && e->node != 0 && is_readable(e->folder->rights)) {
        return uidset_add(&p->opened, e->node);
    }
    return OK;
}

static enum err event_add(struct folder_changes_page *p, Pb__FolderEvent *e)
{
    if (p->answer.events == NULL) {
        p->answer.events = arena_calloc(p->rc->arena, EVENTS_MAX, sizeof(Pb__FolderEvent *));
    }
    TRY_ALLOC(p->answer.events);
    if (p->answer.n_events == EVENTS_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    e->node = 0;
    e->n_grants = e->n_grants_below = 0;
    e->replaced = NULL;
    p->bytes += protobuf_c_message_get_packed_size(&e->base) + 4;
    p->answer.events[p->answer.n_events++] = e;
    return OK;
}

/* Events that the caller has had are read too, as far as they place mailboxes that it has not had. */
static enum err read_events(struct folder_changes_page *p, uint64_t since)
{
    const uint64_t told = p->at.events_modseq;
    SCOPED_BUF(packed, FOLDER_LOG_BYTES_MAX);
    SCOPED(folder_log_walk_close) struct folder_log_walk w = {.store = NULL};
    uint64_t modseq;
    enum err e;
    TRY(folder_log_walk_open(&w, &p->store, p->account, since));
    for (; (e = folder_log_walk_next(&w, &modseq, &packed)) == OK; buf_reset(&packed)) {
        Pb__FolderEvent *event;
        if (modseq > p->at.events_modseq && page_is_full(p)) {
            p->answer.more = true;
            return OK;
        }
        TRY(event_unpack(p, buf_slice(&packed), &event));
        if (event != NULL) {
            TRY(event_note(p, event));
        }
        if (event != NULL && modseq > told) {
            TRY(event_add(p, event));
            p->at.events_modseq = modseq;
        }
    }
    return store_optional(e);
}

/* --- mailboxes --- */

static enum err is_placed(const struct folder_changes_page *p, const struct mailbox_row *row, bool *out)
{
    uint32_t node = row->node;
    *out = row->created_modseq > p->at.modseq || uidset_has(&p->opened, node);
    for (size_t up = 0; p->renamed.n > 0 && !*out && node != 0 && up < NAME_DEPTH_MAX; up++) {
        *out = uidset_has(&p->renamed, node);
        TRY(tree_parent(&p->store, p->account, node, &node));
    }
    return OK;
}

/* The last row of a mailbox in one of its tables. ERR_NOTFOUND. */
static enum err last_row(const struct folder_changes_page *p, enum account_table table, uint32_t mailbox,
                         struct slice *out_rest, struct slice *out_value)
{
    struct key prefix;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_mailbox(&prefix, &p->store, p->account, table, mailbox);
    TRY(scan_open(&sc, &p->store, &prefix));
    return scan_prev(&sc, out_rest, out_value);
}

/* The newest expunge is always in the history, and the newest message is the last one unless it was expunged. */
static enum err messages_changed(const struct folder_changes_page *p, uint32_t mailbox, uint64_t since, bool *out)
{
    struct slice rest;
    struct slice value;
    struct message_row last = {.created_modseq = 0};
    uint32_t uid;
    enum err e = last_row(p, ACCOUNT_MESSAGES, mailbox, &rest, &value);
    if (e == OK) {
        TRY(message_decode(rest, value, &uid, &last));
    }
    TRY(store_optional(e));
    e = last_row(p, ACCOUNT_EXPUNGED, mailbox, &rest, &value);
    *out = last.created_modseq > since || (e == OK && rest.n >= 8 && get_be64(rest.p) > since);
    return store_optional(e);
}

struct reported {
    Pb__MailboxChange change;
    Pb__MailboxInfo info;
    struct mailbox_row row; /* the info points into it */
};

static enum err mailbox_add(struct folder_changes_page *p, uint32_t mailbox, const struct mailbox_row *row,
                            uint32_t rights, Pb__MailboxChange **out)
{
    struct reported *x = arena_alloc(p->rc->arena, sizeof(*x));
    TRY_ALLOC(x);
    pb__mailbox_change__init(&x->change);
    pb__mailbox_info__init(&x->info);
    x->change.info = &x->info;
    x->row = *row;
    TRY(info_fill(&p->store, p->account, mailbox, &x->row, p->rc->arena, &x->info));
    x->info.rights = rights;
    if (p->rc->guest != NULL) {
        guest_info_mask(rights, &x->info);
    }
    p->bytes += protobuf_c_message_get_packed_size(&x->info.base) + 12;
    *out = p->answer.mailboxes[p->answer.n_mailboxes++] = &x->change;
    return OK;
}

static enum err read_mailbox(struct folder_changes_page *p, uint32_t mailbox, const struct mailbox_row *row)
{
    const uint64_t since = mailbox == p->req->left_mailbox ? p->req->left_modseq : p->at.modseq;
    Pb__MailboxChange *change;
    uint32_t rights;
    bool placed;
    bool messages = false;
    TRY(is_placed(p, row, &placed));
    if (!placed && row->modseq <= since) {
        return OK;
    }
    TRY(guest_rights(&p->store, p->rc->guest, row->node, &rights));
    if (!is_readable(rights) && (p->at.modseq != 0 || (rights & RIGHT_LOOKUP) == 0)) {
        return OK;
    }
    if (!placed) {
        TRY(messages_changed(p, mailbox, since, &messages));
    }
    TRY(mailbox_add(p, mailbox, row, rights, &change));
    change->placed = placed;
    change->messages = messages;
    return OK;
}

static enum err read_mailboxes(struct folder_changes_page *p)
{
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    p->answer.mailboxes = arena_calloc(p->rc->arena, PAGE_ITEMS_MAX, sizeof(Pb__MailboxChange *));
    TRY_ALLOC(p->answer.mailboxes);
    key_account(&k, &p->store, p->account, ACCOUNT_MAILBOXES);
    TRY(scan_open(&sc, &p->store, &k));
    key_u32(&k, p->at.mailbox);
    enum err e = scan_seek(&sc, &k, &rest, &value);
    for (; e == OK; e = scan_next(&sc, &rest, &value)) {
        struct mailbox_row row = {.summarized = 0};
        if (rest.n != 4 || value.n < MAILBOX_ROW_SHORT_BYTES) {
            return ERR_HERE(ERR_CORRUPT);
        }
        if (page_is_full(p)) {
            p->at.mailbox = get_be32(rest.p);
            p->answer.more = true;
            return OK;
        }
        memcpy(&row, value.p, MAILBOX_ROW_SHORT_BYTES);
        if (row.state == MAILBOX_LIVE) {
            TRY(read_mailbox(p, get_be32(rest.p), &row));
        }
    }
    return store_optional(e);
}

/* --- the page --- */

static uint64_t callers_floor(const struct folder_changes_page *p, const struct folder_log_head *head)
{
    if (p->rc->guest == NULL) {
        return folder_log_floor(head, p->account.v);
    }
    const struct guest *g = p->rc->guest;
    return u64_max(folder_log_floor(head, g->actor->account),
                   g->anyone_counts ? folder_log_floor(head, GRANTEE_ANYONE) : 0);
}

static enum err folder_changes_read_page(struct folder_changes_page *p, uint64_t now)
{
    struct folder_log_head head;
    const uint64_t since = p->at.modseq != 0 ? p->at.modseq : p->at.events_modseq;
    TRY(folder_log_head_get(&p->store, p->account, &head));
    const bool restored = ahead_between(since, now) || p->at.events_modseq > now;
    if (restored || since < callers_floor(p, &head)) {
        return ERR_STALE;
    }
    TRY(read_events(p, since));
    if (p->bytes > REPLY_BYTES_MAX - 2 * NAME_BYTES_MAX) { /* the events of one entry */
        return ERR_STALE;
    }
    if (p->answer.more) {
        return OK;
    }
    p->at.events_modseq = now;
    if (p->at.mailbox == 0 || planted(PLANT_PASS_END)) {
        p->at.pass_modseq = now;
    }
    TRY(read_mailboxes(p));
    if (!p->answer.more) {
        p->at.modseq = p->at.pass_modseq;
        p->at.mailbox = 0;
    }
    return OK;
}

/* A guest whose last right has gone must still hear of that, but not of the owner's later addresses. One of another
 * domain hears nothing. */
static enum err owner_name(struct folder_changes_page *p)
{
    struct secret secret;
    TRY(store_required(secret_get(&p->store, p->account, &secret)));
    if (!p->rc->guest->in_domain) {
        return ERR_NOTFOUND;
    }
    if (!p->rc->guest->by_name && !p->rc->guest->as_anyone) {
        return OK;
    }
    p->answer.owner = arena_slice_str(p->rc->arena, secret.name);
    TRY_ALLOC(p->answer.owner);
    return OK;
}

static enum err folder_changes_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                   struct buf *attach)
{
    const Pb__ReadFolderChanges *req = (const Pb__ReadFolderChanges *)request;
    struct account_row acct;
    SCOPED(page_fini)
    struct folder_changes_page p = {.rc = rc, .store = method_store(rc), .account = {req->account}, .req = req};
    (void)attach;
    pb__folder_position__init(&p.at);
    pb__read_folder_changes_result__init(&p.answer);
    TRY(account_get_live(&p.store, p.account, &acct));
    if (rc->guest != NULL) {
        TRY(owner_name(&p));
    }
    p.at.modseq = req->all ? 0 : acct.modseq;
    p.at.events_modseq = acct.modseq;
    if (req->position != NULL) {
        p.at = *req->position;
    }
    p.answer.position = &p.at;
    enum err e = folder_changes_read_page(&p, acct.modseq);
    if (e == ERR_STALE) {
        pb__read_folder_changes_result__init(&p.answer);
        p.answer.overflow = true;
    } else {
        TRY(e);
    }
    return pb_pack(&p.answer.base, meta);
}

STORAGE_METHOD(folder_changes) = {
    .method = METHOD_FOLDER_CHANGES,
    .access = {.filters = true, .strangers = true},
    .run = folder_changes_run,
};
