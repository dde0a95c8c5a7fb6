#include "frontend/relay/local/relay_local.h"

#include <stdio.h>

#include "frontend/backend/backend_caches.h"
#include "frontend/backend/folders.h"
#include "frontend/backend/resolve_pending.h"
#include "frontend/mail/forward_owner.h"
#include "frontend/mail/screen/screen.h"
#include "frontend/relay/lists/relay_list.h"
#include "frontend/relay/local/relay_local_limit.h"
#include "frontend/relay/sending/relay_content.h"
#include "frontend/relay/sending/relay_result.h"
#include "frontend/relay/sending/relay_scheduler.h"
#include "frontend/sieve_host/script_deliver.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "proto/mail/queue_forward.h"
#include "proto/mail/queue_kind.h"

#define DELIVERY_ARENA_BYTES (1024 * 1024)
#define RETURN_PATH_BYTES_MAX 2048

struct local_delivery {
    struct relay_parcel *parcel;
    struct arena *arena;
    const Pb__ResolvedTarget *target;
    const char *detail;
    uint32_t flags; /* QUEUE_FLAG_*, as they hold for this recipient */
    Pb__JunkCause junk;
    const char *status; /* not NULL: the recipient does not take it */
    const char *reason;
};

/* The account of a copy that was held as undeliverable. Its address may be an alias. 0: it is not known. */
static uint64_t released_for(const Pb__QueueParcel *parcel)
{
    return parcel->domain[0] == '\0' ? parcel->owner : 0;
}

/* Aliases and forwards were followed when the parcel was queued. The answer is fresh, since an account in another
 * shard that turns out to be gone fails the parcel for good. */
static enum err find_local_user(struct local_delivery *d)
{
    const Pb__ReadResolveResult *found;
    const Pb__QueueWork *work = d->parcel->work;
    TRY(backend_resolve_queued(d->parcel->relay->config.backend, work->parcel->rcpts[0]->address, work->accepted_ms,
                               d->arena, &found));
    for (size_t i = 0; i < found->n_targets; i++) {
        const Pb__ResolvedTarget *t = found->targets[i];
        if (t->account != 0 && t->account == released_for(d->parcel->work->parcel)) {
            d->target = t;
            break;
        }
        if (t->account != 0 && (d->target == NULL || t->alias[0] == '\0')) {
            d->target = t;
        }
    }
    if (d->target != NULL) {
        d->detail = d->target->detail;
        return OK;
    }
    if (found->no_domains) { /* the directory is lost, and may be restored */
        return ERR_UNAVAILABLE;
    }
    d->status = "5.1.1";
    d->reason = "there is no such user";
    return ERR_NOTFOUND;
}

/* Mail that has waited for a remote account lies in that account's queue, whatever its address means by now. */
static enum err find_switched_user(struct local_delivery *d)
{
    const struct relay_parcel *p = d->parcel;
    const Pb__ReadResolveResult *found;
    TRY(backend_resolve_with(p->relay->config.backend, slice_str(p->account_name), RESOLVE_FRESH, d->arena, &found));
    for (size_t i = 0; i < found->n_targets; i++) {
        if (found->targets[i]->account == p->work->ref->account) {
            d->target = found->targets[i];
            d->detail = p->detail + (p->detail[0] != '\0'); /* behind its delimiter */
            return OK;
        }
    }
    return ERR_UNAVAILABLE; /* it is being renamed or removed */
}

/* Finds the target by its account ID, so that a later user with the same address gets no copies. The copy also fails if
 * the account has moved to another tenant. */
static enum err find_journal_target(struct local_delivery *d, const Pb__QueueJournal *journal)
{
    struct backend *b = d->parcel->relay->config.backend;
    Pb__AccountPointer pointer = PB__ACCOUNT_POINTER__INIT;
    Pb__ReadLocate req = PB__READ_LOCATE__INIT;
    const Pb__ReadLocateResult *located;
    const Pb__ReadResolveResult *found;
    SCOPED_REPLY(reply);
    pointer.account = journal->account;
    pointer.address = d->parcel->work->parcel->rcpts[0]->address;
    req.accounts = (Pb__AccountPointer *[]){&pointer};
    req.n_accounts = 1;
    TRY(backend_call(b, &(struct backend_request){.call = rpc_locate(&req, &located)}, d->arena, &reply));
    if (located->n_accounts != 1) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(backend_resolve_with(b, slice_str(located->accounts[0]->address), RESOLVE_FRESH, d->arena, &found));
    if (found->n_targets != 1 || found->targets[0]->account != journal->account ||
        found->targets[0]->tenant != journal->to_tenant) {
        d->status = "4.1.1";
        d->reason = "the journal's mailbox was removed, or belongs to another tenant";
        return ERR_NOTFOUND;
    }
    d->target = found->targets[0];
    d->detail = "";
    return OK;
}

static enum err find_detail_folder(const struct local_delivery *d, struct script_delivery *io_delivery)
{
    const struct script_config *scripts = d->parcel->relay->config.scripts;
    struct folder folder;
    if (!scripts->detail_folders || d->detail[0] == '\0') {
        return OK;
    }
    enum err e = folders_find_for_detail(scripts->backend, &io_delivery->account, d->detail, d->arena, &folder);
    if (e == ERR_NOTFOUND || e == ERR_INVAL) { /* ERR_INVAL: no folder can have such a name */
        return OK;
    }
    TRY(e);
    io_delivery->mailbox = folder.name;
    return OK;
}

static enum err find_junk_folder(const struct local_delivery *d, struct script_delivery *io_delivery)
{
    char *name;
    TRY(folders_name_for_use(d->parcel->relay->config.backend, &io_delivery->account, SPECIAL_USE_JUNK, d->arena,
                             &name));
    io_delivery->mailbox = name;
    io_delivery->junk = d->junk;
    return OK;
}

/* --- the message --- */

static enum err spool_first_fields(const Pb__QueueMessage *info, struct spooled_message *mail)
{
    SCOPED_BUF(return_path, RETURN_PATH_BYTES_MAX);
    if ((info->flags & QUEUE_FLAG_REMOTE) != 0) { /* it was queued as it is to be stored */
        return OK;
    }
    TRY(buf_printf(&return_path, "Return-Path: <%s>\r\n", info->reverse_path));
    TRY(spooled_append(mail, buf_slice(&return_path)));
    return spooled_append(mail, slice_make(info->prefix.data, info->prefix.len));
}

/* --- the delivery --- */

static enum err deliver_spooled(struct local_delivery *d, struct spooled_message *mail)
{
    Pb__QueueWork *work = d->parcel->work;
    struct script_delivery delivery = {
        .id = work->message->id,
        .reverse_path = work->message->reverse_path,
        .address = work->parcel->rcpts[0]->address,
        .flags = d->flags,
        .submitter = work->message->submitter,
        .given = queue_message_given_address(work->message),
        .account = {.id = {d->target->account}, .shard = {d->target->shard}},
        .forward_owner = forward_owner_of_parcel(work->parcel),
        .unproven_authors = work->message->unproven_authors,
        .user_spam = queue_kind_is_user_spam(work->message),
        .inherited = work->parcel->inherited,
        .has_sieve = d->target->has_sieve && work->message->journal == NULL,
        .has_vacation = d->target->has_vacation,
        .mailbox = work->message->mailbox,
        .commit_shard = {.shard = {work->shard}, .account = {work->ref->account}, .stays = true},
        .settles = &work->ref,
        .n_settles = 1,
        .told = work->message,
        /* Success is told by the entry that removes the parcel, so it must not be told again. */
        .notify = queue_notify_without_success(work->parcel->rcpts[0]->notify),
    };
    snprintf(delivery.account.name, sizeof(delivery.account.name), "%s", d->target->name);
    /* A parcel without a domain has the address of the RCPT command, and an ORCPT that the sender chose. */
    const char *orcpt = work->parcel->domain[0] != '\0' ? work->parcel->rcpts[0]->orcpt : "";
    TRY(recipient_fields_choose(d->target, delivery.address, orcpt, d->arena, &delivery.fields));
    /* The forwarding user may have been a Bcc recipient, so X-Original-To names the account itself. */
    if (d->parcel->by_forward) {
        const char *spelled = delivery.fields.delivered_to;
        delivery.fields.original_to = spelled != NULL ? spelled : d->target->name;
    }
    TRY(d->junk != PB__JUNK_CAUSE__JUNK_NONE ? find_junk_folder(d, &delivery) : find_detail_folder(d, &delivery));
    enum err e = script_deliver(d->parcel->relay->config.scripts, &delivery, mail, d->arena, &d->reason);
    if (e == ERR_PERM) {
        d->status = "5.7.1";
    }
    return e;
}

static enum err find_flags(struct local_delivery *d)
{
    const Pb__QueueMessage *m = d->parcel->work->message;
    bool proven = true;
    if ((m->flags & QUEUE_FLAG_PENDING) != 0) {
        TRY(backend_same_customer(d->parcel->relay->config.backend, m->originator, d->target->name, &proven));
    }
    d->flags = m->flags | (proven ? 0 : QUEUE_FLAG_UNVERIFIED);
    return OK;
}

static enum err check_author(struct local_delivery *d, struct spooled_message *content)
{
    const struct script_config *scripts = d->parcel->relay->config.scripts;
    const Pb__QueueMessage *m = d->parcel->work->message;
    const struct local_dmarc_mail mail = {
        .content = content, .flags = d->flags, .originator = m->originator, .recipient = d->target->name};
    struct local_dmarc_outcome outcome;
    TRY(local_dmarc_check(scripts->backend, &scripts->dmarc, &mail, &outcome));
    if ((m->flags & QUEUE_FLAG_EXPENDABLE) != 0 && m->mailbox[0] != '\0') { /* The queue does not keep the cause. */
        d->junk = m->unproven_authors != 0 ? PB__JUNK_CAUSE__JUNK_DMARC : PB__JUNK_CAUSE__JUNK_SPAM;
    } else if (outcome.junk) {
        d->junk = PB__JUNK_CAUSE__JUNK_DMARC;
    }
    if (outcome.reply.status == NULL) {
        return OK;
    }
    d->status = outcome.reply.status;
    d->reason = outcome.reply.text;
    return ERR_AUTH;
}

static enum err check_blocklist(struct local_delivery *d, const struct spooled_message *content)
{
    const Pb__QueueMessage *m = d->parcel->work->message;
    const struct screen screen = {.cfg = submit_screen_config(d->parcel->relay->config.submit),
                                  .from = {m->reverse_path, buf_slice(&content->header), NULL},
                                  .spam = queue_kind_is_user_spam(m),
                                  .login = m->submitter};
    Pb__JunkCause junk;
    /* Older nodes refuse the lists to a restricted relay. */
    if (!backend_has(screen.cfg.backend, FEATURE_LARGE_LISTS)) {
        return OK;
    }
    TRY(screen_user(&screen, d->target, &junk));
    d->junk = screen_graver(d->junk, junk);
    return OK;
}

static enum err spool_for_mailbox(struct relay_parcel *p, struct spooled_message *mail)
{
    TRY(relay_content_sign(p));
    TRY(spool_first_fields(p->work->message, mail));
    return relay_content_spool(p, mail);
}

static enum err try_local_delivery(struct local_delivery *d)
{
    const struct relay_parcel *p = d->parcel;
    SCOPED(spooled_fini) struct spooled_message mail;
    spooled_init(&mail, p->relay->config.scripts->spool);
    if (relay_scheduler_must_release(p)) {
        return ERR_SHUTDOWN;
    }
    if (p->work->parcel->n_rcpts != 1) { /* settling it would lose the others' mail */
        return ERR_HERE(ERR_CORRUPT);
    }
    if (relay_is_list(p->work)) {
        TRY(spool_for_mailbox(d->parcel, &mail));
        return relay_list_expand(d->parcel, &mail, &d->status, &d->reason);
    }
    if (p->work->message->journal != NULL) { /* No script, blocklist or DMARC policy applies. */
        TRY(find_journal_target(d, p->work->message->journal));
        TRY(spool_for_mailbox(d->parcel, &mail));
        return deliver_spooled(d, &mail);
    }
    if (relay_is_source_mail(p->work)) {
        TRY(find_switched_user(d));
    } else {
        TRY(find_local_user(d));
    }
    TRY(find_flags(d));
    TRY(spool_for_mailbox(d->parcel, &mail));
    TRY(check_author(d, &mail));
    TRY(check_blocklist(d, &mail));
    return deliver_spooled(d, &mail);
}

static void end_delivered(struct relay_parcel *p)
{
    Pb__QueueReply *reply = relay_status_reply(&p->arena, "2.0.0", "delivered to a user of this system", "", false);
    relay_status_set(&p->statuses, 0,
                     (struct relay_rcpt_status){.result = RELAY_DELIVERED, .reply = reply, .final = true});
    relay_result_log(p);
    relay_scheduler_settled(p);
}

/* No step removes a list's parcel, so its result is reported. If that report is lost, the next attempt finds that all
 * members are served. */
static void end_expanded(struct relay_parcel *p)
{
    Pb__QueueReply *reply = relay_status_reply(&p->arena, "2.0.0", "passed on to the members of the list", "", false);
    relay_status_set(&p->statuses, 0,
                     (struct relay_rcpt_status){.result = RELAY_DELIVERED, .reply = reply, .final = true});
    relay_scheduler_finish(p);
}

static void end_undelivered(struct relay_parcel *p, const char *status, const char *text)
{
    relay_status_set_all(&p->statuses, status, text, "", false);
    relay_scheduler_finish(p);
}

void relay_local_deliver(struct list *job)
{
    struct relay_parcel *p = LIST_ENTRY(job, struct relay_parcel, node);
    SCOPED_ARENA(arena, DELIVERY_ARENA_BYTES);
    struct local_delivery d = {.parcel = p, .arena = &arena, .reason = "the recipient does not take it"};
    p->route = (struct route){.site = p->work->parcel->site, .site_name = QUEUE_SITE_LOCAL_NAME};
    relay_parcel_dequeue(p);
    if (!relay_local_limit_begin(p)) {
        return;
    }
    enum err e = try_local_delivery(&d);
    relay_local_limit_end(p);
    p->result.passable = e == ERR_CORRUPT;
    if (e == OK && relay_is_list(p->work)) {
        end_expanded(p);
    } else if (e == OK) {
        end_delivered(p);
    } else if (e == ERR_STALE && relay_is_list(p->work)) { /* The lease may still be open. */
        relay_scheduler_release(p, RELAY_TROUBLE_RETRY_MS);
    } else if (e == ERR_STALE) {
        relay_scheduler_settled(p);
    } else if (e == ERR_SHUTDOWN) {
        relay_scheduler_release(p, 0);
    } else if (e == ERR_QUOTA) {
        end_undelivered(p, "4.2.2", "the mailbox is full");
    } else if (d.status != NULL) {
        end_undelivered(p, d.status, d.reason);
    } else {
        end_undelivered(p, "4.3.0", err_text(e));
    }
}
