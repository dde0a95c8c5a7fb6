#include "storage/apply/delivery/delivery_grant.h"

#include "proto/message/mail_address.h"
#include "storage/apply/delivery/journal_copies.h"
#include "storage/apply/delivery/outcome.h"
#include "storage/apply/delivery/sending.h"

#define MX_FLAGS                                                                                                       \
    (QUEUE_FLAG_MX | QUEUE_FLAG_8BIT | QUEUE_FLAG_UTF8 | QUEUE_FLAG_RET_FULL | QUEUE_FLAG_RET_HEADERS |                \
     QUEUE_FLAG_NO_DSN | QUEUE_FLAG_FORWARDED | QUEUE_FLAG_TLS_OPTIONAL | QUEUE_FLAG_BY_RETURN | QUEUE_FLAG_BY_TRACE | \
     QUEUE_FLAG_EXPENDABLE | QUEUE_FLAG_KEEP | QUEUE_FLAG_REQUIRETLS | QUEUE_FLAG_DSN_LEAVES)
#define SCRIPT_FLAGS                                                                                                   \
    (QUEUE_FLAG_OWNER_TOLD | QUEUE_FLAG_REDIRECTED | QUEUE_FLAG_PENDING | QUEUE_FLAG_UNVERIFIED | QUEUE_FLAG_LOCAL)

#define LIST_FLAGS (QUEUE_FLAG_LOCAL | QUEUE_FLAG_LIST)

static enum err grant_flags(uint32_t flags, uint32_t allowed)
{
    return grant_if((flags & QUEUE_FLAG_MX) != 0 && (flags & ~allowed) == 0);
}

/* --- queued mail --- */

/* A relay goes by the site and the domain, and not by the addresses. */
static enum err grant_parcel(const Pb__QueueParcel *p, bool local)
{
    TRY(grant_if(p->action == PB__QUEUE_ACTION__ACTION_NONE && p->reply == NULL && !p->for_owner && !p->in_doubt));
    TRY(grant_if(!p->inherited));
    TRY(grant_if(p->owner == 0 || p->privacy != PB__FORWARD_PRIVACY__FORWARD_OPEN));
    if (local) {
        return grant_if(p->site == queue_site_of(slice_str(QUEUE_SITE_LOCAL_NAME)));
    }
    for (size_t i = 0; i < p->n_rcpts; i++) {
        TRY(grant_if(strcmp(mail_address_domain(p->rcpts[i]->address), p->domain) == 0));
    }
    return grant_if(!queue_site_is_local(p->site) && !queue_site_is_remote_accounts(p->site));
}

/* A relay checks the author of each reply, and sees all of its header. Nothing else gets a DKIM signature. */
static enum err grant_message(const Pb__QueueMessage *m, bool of_script)
{
    const bool as_reply = m->signing != NULL && m->signing->kind == PB__QUEUE_SIGNING__KIND__REPLY;
    uint32_t allowed = MX_FLAGS | (of_script ? SCRIPT_FLAGS : 0);
    if ((m->flags & LIST_FLAGS) == LIST_FLAGS && !as_reply) {
        allowed |= LIST_FLAGS;
    }
    TRY(grant_flags(m->flags, allowed));
    TRY(grant_if(m->journal == NULL));
    TRY(grant_if(m->list_origin == NULL || m->list_origin->signing_domain[0] == '\0'));
    TRY(grant_if(m->submitter[0] == '\0' && m->mailbox[0] == '\0' && m->kind != PB__QUEUE_KIND__KIND_OWN));
    if (of_script && (m->flags & QUEUE_FLAG_REDIRECTED) == 0) {
        return grant_if(as_reply && m->prefix.len == 0 && (m->flags & QUEUE_FLAG_FORWARDED) == 0);
    }
    return grant_if(!as_reply && (m->flags & QUEUE_FLAG_FORWARDED) != 0);
}

/* A journal copy must have no sender, so that an MX frontend cannot use it to send other mail. Only the copy of a
 * script's reply is signed, after the same checks as that reply. */
static enum err grant_journal_copy(const Pb__QueueMail *mail, bool of_script)
{
    const Pb__QueueMessage *m = mail->message;
    TRY(grant_flags(m->flags, MX_FLAGS | QUEUE_FLAG_JOURNAL | QUEUE_FLAG_LOCAL));
    TRY(grant_if(m->reverse_path[0] == '\0' && m->sender[0] == '\0' && m->originator[0] == '\0'));
    TRY(grant_if(m->signing == NULL || (of_script && m->signing->kind == PB__QUEUE_SIGNING__KIND__REPLY)));
    TRY(grant_if(m->list_origin == NULL && m->submitter[0] == '\0' && m->mailbox[0] == '\0'));
    return grant_if(mail->account == 0 && sending_recipients(mail) == 1 &&
                    ((m->flags & QUEUE_FLAG_LOCAL) != 0) == (m->journal->account != 0));
}

static enum err grant_mail(struct grant_context *g, const Pb__QueueMail *mail, uint64_t script_owner)
{
    TRY(grant_if(mail->release_ms == 0 && mail->limits == NULL && mail->hold_account[0] == '\0' &&
                 mail->queued_bytes_max == 0 && mail->local_recipients == 0));
    if (journal_is_copy(mail)) {
        TRY(grant_journal_copy(mail, script_owner != 0));
    } else {
        TRY(grant_message(mail->message, script_owner != 0));
    }
    if (mail->n_parcels == 0) {
        return grant_if(mail->account == 0);
    }
    for (size_t i = 0; i < mail->n_parcels; i++) {
        TRY(grant_parcel(mail->parcels[i], (mail->message->flags & QUEUE_FLAG_LOCAL) != 0));
    }
    const struct grant_mail listed = {.mail = mail, .script_owner = script_owner, .next = g->mails};
    g->mails = arena_dup(g->arena, &listed, sizeof(listed));
    TRY_ALLOC(g->mails);
    return OK;
}

/* --- recipients --- */

static enum err grant_outcome(struct grant_context *g, const Pb__Recipient *r)
{
    const Pb__Outcome *outcome;
    Pb__QueueMail *mails[OUTCOME_ALL_MAILS_MAX];
    if (!r->has_outcome) {
        return OK;
    }
    TRY(outcome_unpack(g->arena, r, UINT32_MAX, &outcome));
    const size_t n = outcome_mails_of(outcome, NULL, mails);
    TRY(grant_if(n == 0 || r->account != 0));
    for (size_t i = 0; i < n; i++) {
        TRY(grant_mail(g, mails[i], r->account));
    }
    return OK;
}

static enum err grant_recipients(struct grant_context *g, Pb__Recipient *const *all, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        Pb__Recipient fallback;
        TRY(grant_if(!all[i]->notice && !all[i]->inherited));
        TRY(grant_if(all[i]->late_digest.len == 0 || g->caller == RESTRICTED_RELAY));
        TRY(grant_outcome(g, all[i]));
        if (all[i]->post != NULL) {
            TRY(outcome_fallback(g->arena, all[i], &fallback));
            TRY(grant_outcome(g, &fallback));
        }
    }
    return OK;
}

static enum err grant_journal(struct grant_context *g, const Pb__OpDeliver *req)
{
    const Pb__JournalCopies *copies;
    if (req->journal.len == 0) {
        return OK;
    }
    TRY(journal_copies_unpack(g->arena, req, &copies));
    for (size_t i = 0; i < copies->n_mails; i++) {
        TRY(grant_mail(g, copies->mails[i], 0));
    }
    return OK;
}

static enum err grant_delivery(struct grant_context *g, const Pb__OpDeliver *req)
{
    TRY(grant_journal(g, req));
    TRY(grant_if(req->author == NULL || req->author->account == 0));
    for (size_t i = 0; i < req->n_handoffs; i++) {
        TRY(grant_recipients(g, req->handoffs[i]->recipients, req->handoffs[i]->n_recipients));
    }
    return grant_recipients(g, req->recipients, req->n_recipients);
}

/* --- requests --- */

enum err delivery_grant_deliver(struct grant_context *g, const void *request)
{
    const Pb__OpDeliver *req = request;
    TRY(grant_if(!req->handoff && req->attempt == NULL));
    if (g->caller == RESTRICTED_RELAY) {
        return OK;
    }
    if (req->origin != NULL) {
        TRY(grant_flags(req->origin->flags, MX_FLAGS));
        TRY(grant_if(req->origin->login[0] == '\0'));
    }
    return grant_delivery(g, req);
}

enum err delivery_grant_send(struct grant_context *g, const void *request)
{
    const Pb__OpSend *req = request;
    TRY(grant_if(!req->handoff && req->attempt == NULL && req->wait_until_ms == 0 && req->accepted_ms == 0 &&
                 req->sender_account == 0));
    if (g->caller == RESTRICTED_RELAY) {
        return OK;
    }
    TRY(grant_if(req->n_settles == 0 && req->remember_s == 0 && !sending_is_list_step(req)));
    TRY(sending_check(req));
    for (size_t i = 0; i < req->n_mails; i++) {
        TRY(grant_mail(g, req->mails[i], 0));
    }
    const Pb__OpDeliver local = sending_local_delivery(req);
    return grant_delivery(g, &local);
}
