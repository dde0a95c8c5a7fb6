#include "frontend/relay/lists/relay_list.h"

#include <stdio.h>

#include "frontend/backend/resolve_pending.h"
#include "frontend/mail/queued/list_origin.h"
#include "frontend/mail/screen/dmarc_setting.h"
#include "frontend/relay/lists/list_expansion.h"
#include "proto/base/scope.h"
#include "proto/mail/queue_forward.h"
#include "proto/mail/queue_kind.h"

#define EXPANSION_ARENA_BYTES (16 * LIST_ANSWER_BYTES_MAX)
/* These flags describe the message or its MAIL command, so they also apply to the members' copies. */
#define INHERITED_FLAGS                                                                                                \
    (QUEUE_FLAG_UTF8 | QUEUE_FLAG_RET_FULL | QUEUE_FLAG_RET_HEADERS | QUEUE_FLAG_TLS_OPTIONAL | QUEUE_FLAG_BY_RETURN | \
     QUEUE_FLAG_BY_TRACE | QUEUE_FLAG_REQUIRETLS | QUEUE_FLAG_MX | QUEUE_FLAG_PENDING)

/* The submitter's address is gone or belongs to somebody else, because that user was renamed or removed. */
static enum err list_find_renamed_submitter(struct list_expansion *x, uint64_t account)
{
    struct account_ref user = {.id = {account}, .shard = {x->work->shard}};
    Pb__ReadAccount read = PB__READ_ACCOUNT__INIT;
    const Pb__ReadAccountResult *found = NULL;
    SCOPED_REPLY(reply);
    read.account = account;
    const enum err e =
        backend_account_call(x->backend, &user, rpc_account(&read, &found), slice_str(""), x->arena, &reply);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    (void)snprintf(user.name, sizeof(user.name), "%s", found->name);
    x->submit.charged = user;
    return OK;
}

/* Finds the user whose limits and hold apply. Another customer's redirect must not get that user held. */
static enum err list_find_submitter(struct list_expansion *x)
{
    const Pb__QueueMessage *m = x->work->message;
    const Pb__ReadResolveResult *r;
    bool same_customer;
    if (m->submitter[0] == '\0') {
        return OK;
    }
    TRY(backend_same_customer(x->backend, m->submitter, m->originator, &same_customer));
    TRY(backend_resolve_queued(x->backend, m->submitter, x->work->accepted_ms, x->arena, &r));
    const bool is_user = r->n_targets == 1 && r->targets[0]->account != 0;
    if (same_customer && m->author != NULL && m->author->account != 0 &&
        (!is_user || r->targets[0]->account != m->author->account)) {
        return list_find_renamed_submitter(x, m->author->account);
    }
    if (!same_customer || !is_user) {
        return OK;
    }
    const Pb__ResolvedTarget *user = r->targets[0];
    x->submit.charged = (struct account_ref){.id = {user->account}, .shard = {user->shard}};
    (void)snprintf(x->submit.charged.name, sizeof(x->submit.charged.name), "%s", user->name);
    return OK;
}

/* The message of a user who was removed meanwhile is passed on as mail from outside is, without our signature. */
static enum err list_restore_session(struct list_expansion *x, const Pb__ListOrigin *origin)
{
    TRY(list_origin_restore(origin, buf_slice(&x->mail.content->header), x->arena, x->content));
    if (x->submit.charged.id.v != 0) {
        x->submit.kind = OUTGOING_SUBMISSION;
        x->mail.login = x->mail.submitter = x->submit.submitter = x->submit.charged.name;
    } else {
        x->content->signing_domain = NULL;
    }
    x->mail.remote_host = origin->client_name;
    x->mail.remote_ip = x->content->client_ip = origin->client_ip;
    x->mail.signing_domain = x->content->signing_domain;
    x->mail.verdicts = x->content->verdicts;
    x->mail.results = x->content->results;
    x->screen.spam = x->submit.junk = origin->spam;
    if (x->mail.verdicts != NULL) { /* The session has already considered the trusted sealers. */
        x->screen.asked = dmarc_disposition_of(x->mail.verdicts, "").policy;
    }
    return OK;
}

/* A redirected message is checked once for all members. The list's domain decides about a refusal. */
static enum err list_check_redirect(struct list_expansion *x)
{
    const Pb__QueueMessage *m = x->work->message;
    struct local_dmarc_outcome outcome;
    if ((m->flags & QUEUE_FLAG_PENDING) != 0) { /* The members may belong to other customers. */
        x->mail.flags |= QUEUE_FLAG_UNVERIFIED;
    }
    const struct local_dmarc_mail mail = {x->mail.content, x->mail.flags, m->originator, x->address};
    TRY(local_dmarc_check(x->backend, &x->mail.cfg->dmarc, &mail, &outcome));
    x->screen.asked = outcome.asked;
    x->submit.junk = (m->flags & QUEUE_FLAG_EXPENDABLE) != 0;
    x->status = outcome.reply.status;
    x->reason = outcome.reply.text;
    if (x->status != NULL) {
        return ERR_AUTH;
    }
    return OK;
}

static void list_describe_message(struct list_expansion *x, struct spooled_message *mail)
{
    const struct relay_config *config = &x->parcel->relay->config;
    const Pb__QueueMessage *m = x->work->message;
    const bool proven = (m->flags & (QUEUE_FLAG_NO_DSN | QUEUE_FLAG_OWNER_TOLD)) == 0;
    const bool user_spam = queue_kind_is_user_spam(m);
    x->screen = (struct screen){
        .cfg = submit_screen_config(config->submit), .spam = user_spam, .login = m->submitter, .address = x->address};
    x->mail = (struct script_mail){.cfg = config->scripts,
                                   .content = mail,
                                   .id = m->id,
                                   .reverse_path = m->reverse_path,
                                   .login = "",
                                   .submitter = m->submitter,
                                   .given = x->given,
                                   .remote_host = "",
                                   .remote_ip = "",
                                   .vouched = proven,
                                   .user_spam = user_spam,
                                   .unproven_authors = m->unproven_authors,
                                   .flags = m->flags};
    x->submit = (struct submit){.cfg = config->submit,
                                .kind = OUTGOING_FORWARD,
                                .content = x->content,
                                .id = m->id,
                                .reverse_path = m->reverse_path,
                                .sender_proven = proven,
                                .user_spam = user_spam,
                                .unproven_authors = m->unproven_authors,
                                .flags = m->flags & INHERITED_FLAGS,
                                .envid = m->envid,
                                .priority = m->priority,
                                .deliver_by_ms = m->deliver_by_ms,
                                .seal_bytes_max = SIZE_MAX};
}

static enum err list_attempt(struct list_expansion *x)
{
    TRY(list_find_submitter(x));
    if (x->work->message->list_origin != NULL) {
        TRY(list_restore_session(x, x->work->message->list_origin));
    } else {
        TRY(list_check_redirect(x));
    }
    x->screen.from =
        (struct sender_claims){x->mail.reverse_path, buf_slice(&x->mail.content->header), x->mail.verdicts};
    x->screen.unset = dmarc_setting_default(buf_slice(&x->mail.content->header));
    if (x->work->parcel->inherited) {
        TRY(spooled_late_digest(x->mail.content, x->arena, &x->late_digest));
    }
    TRY(list_members_read(x));
    TRY(list_mailboxes_serve(x));
    TRY(list_remotes_serve(x));
    return x->deferred;
}

enum err relay_list_expand(struct relay_parcel *p, struct spooled_message *mail, const char **out_status,
                           const char **out_reason)
{
    SCOPED_ARENA(arena, EXPANSION_ARENA_BYTES);
    SCOPED(submit_content_fini) struct submit_content content = {.cfg = NULL};
    submit_content_init(&content, p->relay->config.submit);
    struct list_expansion x = {.parcel = p,
                               .work = p->work,
                               .backend = p->relay->config.backend,
                               .arena = &arena,
                               .address = p->work->parcel->rcpts[0]->address,
                               .content = &content};
    x.given = x.address;
    if (list_is_redirect_target(&x)) {
        x.given = queue_message_given_address(p->work->message);
    }
    list_describe_message(&x, mail);
    const enum err e = list_attempt(&x);
    if (x.status != NULL) {
        *out_status = x.status;
        *out_reason = x.reason;
    }
    return e;
}
