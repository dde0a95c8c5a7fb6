#include "frontend/sieve_host/script_redirect.h"

#include "frontend/mail/screen/screen.h"
#include "frontend/mail/submit_downgrade.h"
#include "frontend/sieve_host/script_author.h"
#include "frontend/sieve_host/script_dup_records.h"
#include "frontend/sieve_host/script_queue.h"
#include "proto/base/scope.h"
#include "proto/mail/outcome.h"
#include "proto/message/mail_address.h"
#include "proto/message/message.h"

#define ID_BYTES_MAX 1000
#define ADDRESS_ARENA_BYTES 8192
#define REDIRECTED_S (24 * 3600)

/* The duplicate record that a redirect of this message leaves. ERR_NOTFOUND: the message is a stored one. */
static enum err redirect_dup_record_of(struct script_plan *p, struct slice *out_key, bool *out_was_redirected)
{
    struct slice rest = p->job->message->header;
    struct slice id = slice_str("");
    struct slice name, value, line;
    bool was_redirected = false;
    while (msg_header_next(&rest, &name, &value, &line)) {
        was_redirected = was_redirected || slice_ieq_str(name, SIEVE_REDIRECTED_FIELD);
        if (id.n == 0 && slice_ieq_str(name, "Message-ID")) {
            id = slice_sub(slice_trim(value), 0, ID_BYTES_MAX);
        }
    }
    if (p->skips_copies) {
        return ERR_NOTFOUND;
    }
    if (id.n == 0) { /* The id in the mail log stays the same through local redirects. */
        id = slice_str(p->mail->id);
    }
    const char *key = arena_printf(p->host->arena, "redirected %.*s", (int)id.n, (const char *)id.p);
    TRY_ALLOC(key);
    *out_key = slice_str(key);
    *out_was_redirected = was_redirected;
    return OK;
}

/* Users who all redirect to their team's alias would pass a message along every path through the team. So a message
 * that comes by a redirect is not redirected a second time. */
static enum err find_earlier_redirect(struct script_plan *p)
{
    bool was_redirected = false;
    uint32_t count = 0;
    if (p->redirect_dup_record.n > 0) {
        return OK;
    }
    enum err e = redirect_dup_record_of(p, &p->redirect_dup_record, &was_redirected);
    if (e != ERR_NOTFOUND) {
        TRY(e);
    }
    if (was_redirected) {
        TRY(script_dup_records_read(p->host->backend, p->host->account, p->redirect_dup_record, &count));
    }
    p->redirected_before = count > 0;
    return OK;
}

static enum err add_redirect_dup_record(struct script_plan *p, Pb__Outcome *io)
{
    const struct sieve_dup_record dup_record = {.key = p->redirect_dup_record, .seconds = REDIRECTED_S};
    Pb__Outcome one = PB__OUTCOME__INIT;
    TRY(script_plan_dup_records(p, &dup_record, 1, &one));
    Pb__OutcomeDupRecord **all = arena_calloc(p->host->arena, io->n_dup_records + 1, sizeof(Pb__OutcomeDupRecord *));
    TRY_ALLOC(all);
    for (size_t i = 0; i < io->n_dup_records; i++) {
        all[i] = io->dup_records[i];
    }
    all[io->n_dup_records++] = one.dup_records[0];
    io->dup_records = all;
    return OK;
}

enum err script_redirect_dup_record(struct script_plan *p)
{
    for (uint32_t i = 0; i < p->n_versions && p->redirect_dup_record.n > 0; i++) {
        Pb__Outcome *o = &p->versions[i].outcome;
        if (o->n_mails > 0 && o->n_dup_records < OUTCOME_DUP_RECORDS_MAX) {
            return add_redirect_dup_record(p, o);
        }
    }
    return OK;
}

/* The members of the alias that the message came through have it already. */
static bool returns_to_alias(const struct script_plan *p, const char *to)
{
    SCOPED_ARENA(arena, ADDRESS_ARENA_BYTES);
    return !p->skips_copies && !slice_ieq_str(slice_str(to), p->host->account->name) &&
           mail_address_same(&arena, slice_str(to), slice_str(p->recipient->address));
}

/* A message that the script's owner has submitted keeps its added fields, because it is held or refused as a whole. */
enum err script_redirect_header(const struct script_plan *p, const struct sieve_action *action, struct slice *out)
{
    bool may_add = true;
    if (action->header_before_owner.n > 0 && !slice_eq_str(slice_str(p->mail->submitter), p->host->account->name)) {
        TRY(script_queue_may_add_text(p, &may_add));
    }
    *out = may_add ? action->header : action->header_before_owner;
    return OK;
}

enum err script_redirect_plan(struct script_plan *p, const struct sieve_action *action, struct script_version *v)
{
    TRY(find_earlier_redirect(p));
    if (p->redirected_before || returns_to_alias(p, action->to.address) ||
        screen_keeps(submit_screen_config(p->mail->cfg->submit), p->recipient->junk, false)) {
        p->must_keep = true;
        return OK;
    }
    enum err e = script_author_check(p, v);
    if (e == OK) {
        e = script_queue_add(p, OUTGOING_REDIRECT, &action->to, &v->to);
    }
    if (e == ERR_AUTH) {
        script_plan_problem(p, action, "you may not send mail with this From field, so it is not redirected",
                            action->to.address);
    } else if (e == ERR_NOTFOUND) {
        script_plan_problem(p, action, "no mail can be sent to this address", action->to.address);
    } else if (e == ERR_PERM) {
        script_plan_problem(p, action, "this server sends no mail to other domains", action->to.address);
    } else if (e == ERR_LIMIT) {
        script_plan_problem(p, action, "the redirects have too many recipients", action->to.address);
    } else {
        return e;
    }
    p->must_keep = true;
    return OK;
}

static const struct sieve_action *first_redirect(const struct sieve_result *result)
{
    const struct sieve_action *action = result->actions;
    while (action->kind != SIEVE_ACTION_REDIRECT) {
        action++;
    }
    return action;
}

/* A user's own message is downgraded before it is signed, but the owner's copies keep their octets. */
static enum err move_to_downgraded(struct script_plan *p, struct script_version *v)
{
    const struct spooled_message mail = spooled_with_header(p->mail->content, v->header);
    bool needed;
    if (v->downgraded || p->mail->signing_domain == NULL || !submit_rcpts_leave(&v->to)) {
        return OK;
    }
    TRY(submit_downgrade_needed(&mail, &needed));
    if (needed) {
        p->versions[p->n_versions++] = (struct script_version){.header = v->header,
                                                               .outcome = PB__OUTCOME__INIT,
                                                               .to = v->to,
                                                               .author_flags = v->author_flags,
                                                               .unproven_authors = v->unproven_authors,
                                                               .downgraded = true};
        v->to = (struct submit_rcpts){.n = 0};
    }
    return OK;
}

enum err script_redirect_end(struct script_plan *p, const struct sieve_result *result, struct script_version *v)
{
    const bool has_copy = p->must_keep || script_plan_has_copies(p);
    if (screen_keeps(submit_screen_config(p->mail->cfg->submit), p->recipient->junk, has_copy)) {
        p->must_keep = true;
        return OK;
    }
    TRY(move_to_downgraded(p, v));
    if (v->to.n == 0) {
        return OK;
    }
    enum err e =
        script_plan_count(p, "redirects of the hour", (uint32_t)v->to.n, p->mail->cfg->redirects_hour, &v->outcome);
    if (e == ERR_THROTTLED) {
        const struct sieve_action *action = first_redirect(result);
        script_plan_problem(p, action, "too much mail was redirected within an hour", action->to.address);
        p->must_keep = true;
        return OK;
    }
    TRY(e);
    TRY(script_queue_redirects(p, v, has_copy || p->recipient->junk > PB__JUNK_CAUSE__JUNK_DMARC));
    if (p->refusal != NULL) {
        const struct sieve_action *action = first_redirect(result);
        script_plan_problem(p, action, p->refusal, action->to.address);
        p->must_keep = true;
        v->outcome.count = NULL;
    }
    return OK;
}
