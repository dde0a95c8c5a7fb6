#include "frontend/sieve_host/script_queue.h"

#include "frontend/mail/journal/journal_rows.h"
#include "frontend/mail/local_count.h"
#include "frontend/mail/screen/screen.h"
#include "frontend/mail/submit.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "proto/message/mail_address.h"

#define OUTCOME_JOURNAL_COPIES_MAX 20 /* The other mails of an outcome fit beside these. */

static uint32_t notify_bits(const char *notify)
{
    static const char *const words[] = {"NEVER", "SUCCESS", "FAILURE", "DELAY"}; /* in the order of QUEUE_NOTIFY_* */
    uint32_t bits = 0;
    for (struct slice rest = slice_str(notify); rest.n > 0;) {
        struct slice word = piece_take(&rest, ',');
        for (uint32_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
            bits |= (uint32_t)slice_ieq_str(word, words[i]) << i;
        }
    }
    return bits;
}

/* The script's owner sends the message, so the owner's journals list all its recipients. */
static enum err script_journals_begin(const struct script_plan *p, struct submit_rcpts *io)
{
    const struct script_host *h = p->host;
    const struct journals empty = {.cfg = p->mail->cfg->submit,
                                   .arena = h->arena,
                                   .reverse_path = "",
                                   .copies_max = OUTCOME_JOURNAL_COPIES_MAX,
                                   .signs = true};
    const Pb__ReadResolveResult *owner;
    if (io->journals != NULL || !backend_has(h->backend, FEATURE_JOURNAL)) {
        return OK;
    }
    struct journals *journals = arena_dup(h->arena, &empty, sizeof(empty));
    TRY_ALLOC(journals);
    TRY(backend_resolve(h->backend, slice_str(h->account->name), h->arena, &owner));
    TRY(journals_add_sender(journals, owner));
    io->journals = journals;
    return OK;
}

enum err script_queue_may_add_text(const struct script_plan *p, bool *out)
{
    const struct account_ref *owner = p->host->account;
    const struct outgoing_mail text = {.cfg = p->mail->cfg->submit,
                                       .kind = OUTGOING_ADDED_TEXT,
                                       .originator = owner->name,
                                       .account = owner->id,
                                       .shard = owner->shard,
                                       .account_held = &owner->held};
    const char *refusal;
    TRY(outgoing_refusal(&text, &refusal));
    *out = refusal == NULL;
    return OK;
}

enum err script_queue_add(const struct script_plan *p, enum outgoing_kind kind, const struct sieve_address *to,
                          struct submit_rcpts *io)
{
    struct submit_address address = {.address = to->address,
                                     .originator = p->host->account->name,
                                     .notify = notify_bits(to->notify),
                                     .may_leave = p->mail->cfg->relay_accept};
    struct screen screen = {.cfg = submit_screen_config(p->mail->cfg->submit),
                            .from = {address.originator, slice_str(""), NULL}};
    if (kind == OUTGOING_REDIRECT) {
        screen.from = (struct sender_claims){p->mail->reverse_path, p->job->message->header, NULL};
    }
    if ((kind == OUTGOING_REPLY || slice_str(p->mail->submitter).n > 0) && local_count_enabled(p->mail->cfg->submit)) {
        address.counts_local = p->mail->cfg->submit;
    }
    address.screen = &screen;
    address.automatic = kind == OUTGOING_REPLY;
    address.originator_is_sender = to->ret[0] != '\0' || to->notify[0] != '\0';
    if (strcmp(to->ret, "FULL") == 0) {
        address.ret = QUEUE_FLAG_RET_FULL;
    } else if (strcmp(to->ret, "HDRS") == 0) {
        address.ret = QUEUE_FLAG_RET_HEADERS;
    }
    TRY(script_journals_begin(p, io));
    return submit_rcpts_add(io, p->host->backend, &address, p->host->arena);
}

enum err script_queue_add_mailbox(const struct script_plan *p, const char *user, struct submit_rcpts *io)
{
    const struct submit_address address = {
        .address = user, .originator = p->host->account->name, .stays = true, .automatic = true};
    return submit_rcpts_add(io, p->host->backend, &address, p->host->arena);
}

static struct submit submit_of_plan(const struct script_plan *p, enum outgoing_kind kind,
                                    const struct submit_content *content)
{
    return (struct submit){.cfg = p->mail->cfg->submit,
                           .arena = p->host->arena,
                           .kind = kind,
                           .content = content,
                           .id = p->mail->id,
                           .submitter = p->mail->submitter,
                           .seal_bytes_max = SIZE_MAX};
}

static enum err outcome_add_journal_copies(const struct submit *s, const char *owner, struct slice header,
                                           struct journals *journals, Pb__Outcome *io)
{
    Pb__JournalCopies copies;
    if (journals == NULL || journals->n_copies == 0) {
        return OK;
    }
    journals->reverse_path = s->reverse_path;
    if (s->kind == OUTGOING_REDIRECT) { /* An archiver may keep only this copy of the Message-ID. */
        TRY(journals_add_sent_to(journals, (struct journal_rcpt){.address = owner}));
    }
    const bool relay_signs =
        s->cfg->of_mx && s->kind != OUTGOING_REDIRECT && backend_has(s->cfg->backend, FEATURE_SIGNED_JOURNAL);
    const struct journal_message message = {.id = s->id,
                                            .replying_user = relay_signs ? owner : NULL,
                                            .skip = s->content->skip,
                                            .flags = s->flags,
                                            .unproven_authors = s->unproven_authors,
                                            .signatures = buf_slice(&s->content->signatures),
                                            .has_message_id = journal_header_has_id(header)};
    TRY(journal_rows_build(journals, message, s->arena, &copies));
    io->mails = arena_calloc(s->arena, s->n_mails + copies.n_mails, sizeof(Pb__QueueMail *));
    TRY_ALLOC(io->mails);
    memcpy(io->mails, s->mails, s->n_mails * sizeof(Pb__QueueMail *));
    memcpy(io->mails + s->n_mails, copies.mails, copies.n_mails * sizeof(Pb__QueueMail *));
    io->n_mails += copies.n_mails;
    return OK;
}

static enum err outcome_take_mails(struct script_plan *p, struct submit *s, struct slice header,
                                   const struct submit_rcpts *to, Pb__Outcome *io)
{
    const struct account_ref *owner = p->host->account;
    struct submit_mail mail = {
        .originator = owner->name, .account = owner->id, .shard = owner->shard, .rcpts = to->all, .n_rcpts = to->n};
    TRY(submit_rcpts_served(to, s->arena, &mail.served, &mail.n_served));
    const enum err e = submit_add(s, &mail);
    p->refusal = s->refusal;
    if (p->refusal != NULL) {
        return OK;
    }
    TRY(e);
    TRY(submit_count(s, p->lasting, &p->tickets));
    io->mails = s->mails;
    io->n_mails = s->n_mails;
    return outcome_add_journal_copies(s, owner->name, header, to->journals, io);
}

/* The message has reached a mailbox, so a redirect's failure concerns only the script's owner. */
static void redirects_make_private(const struct script_plan *p, Pb__ForwardPrivacy privacy, struct submit_rcpts *io)
{
    const struct account_ref *owner = p->host->account;
    if (!backend_has(p->host->backend, FEATURE_PRIVATE_FORWARDS) || strcmp(p->mail->login, owner->name) == 0) {
        return;
    }
    for (struct submit_rcpt *r = io->all; r < io->all + io->n; r++) {
        if (r->owner.account == 0 && !r->originator_is_sender) {
            r->owner = (struct submit_owner){privacy, owner->id.v, owner->shard.v};
        }
    }
}

/* A DSN shows the address that the sender gave in place of the redirect's target. */
static void redirects_set_named(const struct script_plan *p, const struct submit *s)
{
    const char *given = slice_str(p->mail->given).n > 0 ? p->mail->given : p->recipient->address;
    if (slice_ieq_str(slice_str(given), p->host->account->name) || !backend_has(p->host->backend, FEATURE_TRACE)) {
        return;
    }
    for (size_t i = 0; i < s->n_mails; i++) {
        s->mails[i]->message->named = (char *)(uintptr_t)given;
    }
}

enum err script_queue_redirects(struct script_plan *p, struct script_version *v, bool kept)
{
    const struct script_mail *m = p->mail;
    const struct spooled_message mail = spooled_with_header(m->content, v->header);
    struct spooled_message leaving;
    SCOPED(spooled_fini) struct spooled_message scratch;
    spooled_init(&scratch, m->cfg->spool);
    TRY(script_plan_content(p, v, &scratch, &leaving));
    const struct submit_redirect redirect = {.id = m->id,
                                             .hostname = submit_rcpts_leave(&v->to) ? m->cfg->hostname : NULL,
                                             .owner = p->host->account->name,
                                             .login = m->login,
                                             .header = p->job->message->header,
                                             .leaving = &leaving};
    SCOPED(submit_content_fini) struct submit_content content = {.cfg = NULL};
    submit_content_init(&content, m->cfg->submit);
    content.signing_domain = m->signing_domain;
    content.verdicts = m->verdicts;
    content.results = m->results;
    content.client_ip = m->remote_ip;
    TRY(submit_content_of_redirect(&content, &mail, &redirect));
    struct submit s = submit_of_plan(p, OUTGOING_REDIRECT, &content);
    s.reverse_path = m->reverse_path;
    s.sender_proven = m->vouched;
    s.keeps_sender = strcmp(redirect.login, redirect.owner) == 0;
    s.kept = kept;
    s.junk = p->recipient->junk > PB__JUNK_CAUSE__JUNK_DMARC; /* A contact form's message must not fail unnoticed. */
    s.unproven_authors = v->unproven_authors;
    s.user_spam = m->user_spam;
    s.flags = m->flags;
    s.local_flags = v->author_flags;
    if (kept) {
        redirects_make_private(p, PB__FORWARD_PRIVACY__FORWARD_KEPT, &v->to);
    } else if (p->recipient->forward_owner.account != 0) {
        redirects_make_private(p, PB__FORWARD_PRIVACY__FORWARD_HIDDEN, &v->to);
    }
    TRY(outcome_take_mails(p, &s, buf_slice(&leaving.header), &v->to, &v->outcome));
    if (p->refusal == NULL) {
        redirects_set_named(p, &s);
        v->charged = s.charged;
    }
    return OK;
}

/* A signature would reveal the owner's domain. */
static bool may_be_signed(const struct script_plan *p, const struct sieve_generated *generated)
{
    return !generated->hides_owner || slice_ieq_str(slice_str(mail_address_domain(generated->author)),
                                                    mail_address_domain(p->host->account->name));
}

enum err script_queue_generated(struct script_plan *p, enum outgoing_kind kind, const struct sieve_generated *generated,
                                const struct submit_rcpts *to, const struct spooled_message *content, Pb__Outcome *io)
{
    SCOPED(submit_content_fini) struct submit_content signed_content = {.cfg = NULL};
    submit_content_init(&signed_content, p->mail->cfg->submit);
    if (may_be_signed(p, generated)) {
        TRY(submit_content_of_reply(&signed_content, content, p->host->account, generated->author));
    } else {
        TRY(submit_content_take(&signed_content, content));
    }
    struct submit s = submit_of_plan(p, kind, &signed_content);
    s.reverse_path = generated->reverse_path;
    s.flags = p->mail->flags & QUEUE_FLAG_REQUIRETLS; /* The other flags describe only the original message. */
    return outcome_take_mails(p, &s, buf_slice(&content->header), to, io);
}
