#include "frontend/smtp/checks/smtp_lookup.h"

#include "frontend/backend/resolve_pending.h"
#include "frontend/mail/identity.h"
#include "frontend/mail/submit_srs.h"
#include "proto/base/scope.h"
#include "proto/message/domain_name.h"
#include "proto/message/mail_address.h"

#define ARENA_BYTES (1024 * 1024)
#define REPLY_TARGETS_MAX 64 /* With more targets a RCPT might be left to a relay, which would pass a bounce on. */

enum err smtp_lookup_domain(struct smtp_session *s, struct slice domain, bool *out_ours)
{
    if (s->authenticated && slice_ieq_str(domain, mail_address_domain(s->account.name))) {
        *out_ours = true;
        return OK;
    }
    return identity_domain_is_ours(s->cfg->backend, s->account.name, domain, out_ours);
}

size_t smtp_lookup_count_local(const Pb__ReadResolveResult *r)
{
    size_t n = 0;
    for (size_t i = 0; i < r->n_targets; i++) {
        if (r->targets[i]->account != 0) {
            n++;
        }
    }
    return n;
}

bool smtp_lookup_is_relayed(const Pb__ReadResolveResult *r)
{
    return r->n_targets == 1 && r->targets[0]->relayed;
}

/* An answer with one target elsewhere. The texts outlive it. */
static enum err answer_remote(const char *address, const char *alias, struct arena *arena,
                              const Pb__ReadResolveResult **out)
{
    struct {
        Pb__ReadResolveResult result;
        Pb__ResolvedTarget target;
        Pb__ResolvedTarget *targets[1];
    } *a = arena_alloc(arena, sizeof(*a));
    TRY_ALLOC(a);
    pb__read_resolve_result__init(&a->result);
    pb__resolved_target__init(&a->target);
    a->target.remote_address = (char *)(uintptr_t)address;
    a->target.alias = (char *)(uintptr_t)alias;
    a->targets[0] = &a->target;
    a->result.targets = a->targets;
    a->result.n_targets = 1;
    *out = &a->result;
    return OK;
}

static bool is_postmaster(const char *address)
{
    return slice_ieq_str(mail_address_split_str(address).local, "postmaster");
}

/* RFC 5321, 4.5.1: <postmaster> without a domain always means somebody: who is configured, else the postmaster of this
 * host or of a domain that it belongs to, else of any domain here that is no tenant's. */
static enum err find_postmaster(struct smtp_session *s, enum resolve_mode mode, struct arena *arena, const char **out)
{
    if (s->cfg->postmaster != NULL && s->cfg->postmaster[0] != '\0') {
        *out = s->cfg->postmaster;
        return OK;
    }
    for (const char *domain = s->cfg->hostname; domain != NULL; domain = strchr(domain, '.')) {
        const Pb__ReadResolveResult *r;
        if (domain[0] == '.') {
            domain++;
        }
        *out = arena_printf(arena, "postmaster@%s", domain);
        TRY_ALLOC(*out);
        TRY(backend_resolve_with(s->cfg->backend, slice_str(*out), mode, arena, &r));
        if (r->kind == PB__READ_RESOLVE_RESULT__KIND__LOCAL && !r->pending) {
            return OK;
        }
    }
    *out = "postmaster";
    return OK;
}

/* RFC 5321, 4.5.1: every domain must accept mail for its postmaster. If a hosted domain has no such address, this
 * replaces the address and its answer with those of the provider's postmaster. Anybody can add a pending domain, and
 * the last resort of find_postmaster may be another customer's postmaster, so neither counts. */
static enum err postmaster_substitute(struct smtp_session *s, enum resolve_mode mode, struct arena *arena,
                                      const char **io_address, const Pb__ReadResolveResult **io_answer)
{
    const char *postmaster;
    const Pb__ReadResolveResult *r;
    if ((*io_answer)->kind != PB__READ_RESOLVE_RESULT__KIND__NO_SUCH_USER || (*io_answer)->pending ||
        !is_postmaster(*io_address)) {
        return OK;
    }
    TRY(find_postmaster(s, mode, arena, &postmaster));
    if (!mail_address_has_at(slice_str(postmaster))) {
        return OK;
    }
    TRY(backend_resolve_with(s->cfg->backend, slice_str(postmaster), mode, arena, &r));
    if (r->kind == PB__READ_RESOLVE_RESULT__KIND__LOCAL) {
        *io_address = postmaster;
        *io_answer = r;
    }
    return OK;
}

/* Where mail of one kind for an SRS address goes. */
struct srs_way {
    const char *address;
    const Pb__ReadResolveResult *answer;
};

static enum err srs_way_find(struct smtp_session *s, enum submit_srs_mail mail, struct arena *arena, struct srs_way *io)
{
    const char *given = io->address;
    TRY(submit_srs_follow(s->cfg->backend, mail, arena, &io->address, &io->answer));
    if (io->address != given && io->answer->kind == PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL) {
        return answer_remote(io->address, given, arena, &io->answer);
    }
    return OK;
}

/* Returns an answer with the targets of `sender`, followed by the one of `owner`. */
static enum err answers_join(const Pb__ReadResolveResult *sender, const Pb__ReadResolveResult *owner,
                             struct arena *arena, const Pb__ReadResolveResult **out)
{
    Pb__ReadResolveResult *both = arena_dup(arena, sender, sizeof(*both));
    TRY_ALLOC(both);
    both->targets = arena_calloc(arena, sender->n_targets + 1, sizeof(Pb__ResolvedTarget *));
    TRY_ALLOC(both->targets);
    memcpy(both->targets, sender->targets, sender->n_targets * sizeof(Pb__ResolvedTarget *));
    both->targets[both->n_targets++] = owner->targets[0];
    both->forwarded = NULL;
    *out = both;
    return OK;
}

/* The address of a private forward leads to its owner and to the sender, until the header shows who gets the message.
 * The owner also gets a reply that cannot reach the sender, or whose sender is a long list. */
static enum err srs_way_choose(struct smtp_session *s, enum smtp_returned returned, struct srs_way bounce,
                               struct arena *arena, struct srs_way *io_reply)
{
    const enum err e = srs_way_find(s, SUBMIT_SRS_BOUNCE, arena, &bounce);
    if (e == ERR_AUTH && returned != SMTP_RETURNED_BOUNCE) { /* The owner was removed. */
        return OK;
    }
    TRY(e);
    const Pb__ReadResolveResult *sender = smtp_lookup_follow(s, io_reply->answer);
    const size_t reached = s->cfg->relay_accept ? sender->n_targets : smtp_lookup_count_local(sender);
    if (returned == SMTP_RETURNED_BOUNCE || reached == 0 || sender->n_targets > REPLY_TARGETS_MAX ||
        strcmp(bounce.address, io_reply->address) == 0) {
        io_reply->answer = bounce.answer;
    } else if (returned == SMTP_RETURNED_UNKNOWN) {
        TRY(answers_join(sender, bounce.answer, arena, &io_reply->answer));
    }
    return OK;
}

static enum err follow_srs(struct smtp_session *s, const struct smtp_path *to, enum smtp_returned returned,
                           struct arena *arena, const Pb__ReadResolveResult **io_r, const char **out_sender)
{
    const struct srs_way given = {to->mailbox, *io_r};
    struct srs_way way = given;
    TRY(srs_way_find(s, SUBMIT_SRS_REPLY, arena, &way));
    if (way.address == given.address) {
        return OK;
    }
    TRY(srs_way_choose(s, returned, given, arena, &way));
    *out_sender = arena_strdup(s->envelope.arena, way.address);
    TRY_ALLOC(*out_sender);
    *io_r = way.answer;
    return OK;
}

/* A relay makes SRS addresses at its host name for mail whose From is not proven. Its name may differ from ours. */
static bool may_be_relays_address(const struct smtp_session *s, const struct smtp_path *to)
{
    return mail_address_is_srs(slice_str(to->mailbox)) &&
           slice_ieq(domain_name_registered(slice_str(mail_address_domain(to->lookup))),
                     domain_name_registered(slice_str(s->cfg->hostname)));
}

static enum err lookup_path(struct smtp_session *s, const struct smtp_path *to, enum smtp_returned returned,
                            enum resolve_mode mode, struct arena *arena, const Pb__ReadResolveResult **out,
                            const char **out_srs_sender)
{
    bool ours = true;
    if (to->bare) {
        const char *postmaster;
        TRY(find_postmaster(s, mode, arena, &postmaster));
        return backend_resolve_with(s->cfg->backend, slice_str(postmaster), mode, arena, out);
    }
    if (s->authenticated) {
        TRY(smtp_lookup_domain(s, slice_str(mail_address_domain(to->lookup)), &ours));
    }
    if (!ours) {
        return answer_remote(to->mailbox, "", arena, out);
    }
    TRY(backend_resolve_with(s->cfg->backend, slice_str(to->lookup), mode, arena, out));
    if ((*out)->pending && s->authenticated) { /* the answer for the domain may have been an older one */
        TRY(backend_resolved_for(s->cfg->backend, s->account.name, arena, out));
        if (!(*out)->pending) {
            return answer_remote(to->mailbox, "", arena, out);
        }
    } else if ((*out)->yielding) { /* the mail is for the new owner, who has no users yet */
        return ERR_UNAVAILABLE;
    }
    if ((*out)->kind == PB__READ_RESOLVE_RESULT__KIND__NOT_LOCAL && !may_be_relays_address(s, to)) {
        return OK;
    }
    if (smtp_lookup_is_relayed(*out) && (*out)->n_aliases == 0) { /* it goes on with its capitals and quotes */
        (*out)->targets[0]->remote_address = (char *)(uintptr_t)to->mailbox;
        (*out)->targets[0]->alias = "";
    }
    const char *address = to->lookup;
    TRY(postmaster_substitute(s, mode, arena, &address, out));
    return follow_srs(s, to, returned, arena, out, out_srs_sender);
}

enum err smtp_lookup_rcpt(struct smtp_session *s, const struct smtp_path *to, enum resolve_mode mode,
                          struct arena *arena, const Pb__ReadResolveResult **out, const char **out_srs_sender)
{
    return lookup_path(s, to, SMTP_RETURNED_UNKNOWN, mode, arena, out, out_srs_sender);
}

const Pb__ReadResolveResult *smtp_lookup_follow(const struct smtp_session *s, const Pb__ReadResolveResult *r)
{
    const Pb__ReadResolveResult *forwarded = r->forwarded;
    if (forwarded != NULL && forwarded->list && s->envelope.large_lists) {
        return forwarded;
    }
    /* Where forwards cannot be followed, the accounts keep their mail. */
    if (forwarded != NULL && forwarded->n_targets > 0 &&
        (s->cfg->relay_accept || smtp_lookup_count_local(forwarded) == forwarded->n_targets)) {
        return forwarded;
    }
    return r;
}

enum err smtp_lookup_mark_passed_on(struct smtp_session *s, const Pb__ReadResolveResult *r)
{
    if (!s->authenticated || !backend_has(s->cfg->backend, FEATURE_PASSED_ON)) {
        return OK;
    }
    for (size_t i = 0; i < r->n_targets; i++) {
        Pb__ResolvedTarget *t = r->targets[i];
        bool own;
        if (t->account == 0 && r->n_aliases > 0) {
            TRY(submit_target_is_own(s->cfg->backend, s->account.name, r->domain, t, &own));
            t->other_owner = !own;
        }
    }
    return OK;
}

/* --- after the RCPT --- */

static enum err accepted_parse(const char *address, struct arena *arena, struct smtp_path *out)
{
    struct slice rest;
    const char *path = arena_printf(arena, "<%s>", address);
    TRY_ALLOC(path);
    return smtp_path_parse(slice_str(path), false, out, &rest);
}

enum err smtp_lookup_name(struct smtp_session *s, const struct smtp_rcpt *rcpt, struct arena *arena, const char **out)
{
    struct smtp_path to;
    TRY(accepted_parse(rcpt->srs_sender != NULL ? rcpt->srs_sender : rcpt->address, arena, &to));
    if (to.bare) {
        return find_postmaster(s, RESOLVE_CACHED, arena, out);
    }
    const char *name = arena_strdup(arena, to.lookup);
    TRY_ALLOC(name);
    if (is_postmaster(name)) {
        const Pb__ReadResolveResult *r;
        TRY(backend_resolve(s->cfg->backend, slice_str(name), arena, &r));
        TRY(postmaster_substitute(s, RESOLVE_CACHED, arena, &name, &r));
    }
    *out = name;
    return OK;
}

/* The last resort of find_postmaster, which has no domain, does not count, because it may be a customer's postmaster.
 */
enum err smtp_lookup_providers_postmaster(struct smtp_session *s, const char *address, struct arena *arena,
                                          const char **out)
{
    const bool bare = !mail_address_has_at(slice_str(address));
    const char *postmaster = s->cfg->postmaster;
    if (bare || is_postmaster(address)) {
        TRY(find_postmaster(s, RESOLVE_CACHED, arena, &postmaster));
    }
    const bool matches = mail_address_has_at(slice_str(postmaster)) &&
                         (bare || mail_address_same(arena, slice_str(address), slice_str(postmaster)));
    *out = matches ? postmaster : NULL;
    return OK;
}

enum err smtp_lookup_again(struct smtp_session *s, const struct smtp_rcpt *rcpt, enum resolve_mode mode,
                           struct arena *arena, const Pb__ReadResolveResult **out)
{
    struct smtp_path to;
    const char *srs_sender;
    TRY(accepted_parse(rcpt->address, arena, &to));
    TRY(lookup_path(s, &to, rcpt->returned, mode, arena, out, &srs_sender));
    *out = smtp_lookup_follow(s, *out);
    return OK;
}

static bool has_account(const Pb__ReadResolveResult *r, struct account_id account)
{
    for (size_t i = 0; i < r->n_targets; i++) {
        if (r->targets[i]->account == account.v) {
            return true;
        }
    }
    return false;
}

static enum err check_owner(struct smtp_session *s, const struct smtp_rcpt *rcpt)
{
    SCOPED_ARENA(arena, ARENA_BYTES);
    const Pb__ReadResolveResult *r;
    size_t kept = 0;
    TRY(smtp_lookup_again(s, rcpt, RESOLVE_CACHED, &arena, &r));
    for (uint32_t i = 0; i < rcpt->n; i++) {
        kept += has_account(r, s->envelope.targets[rcpt->targets[i]].account);
    }
    return kept < rcpt->n && r->n_targets > kept + rcpt->n_remotes ? ERR_NOTFOUND : OK;
}

enum err smtp_lookup_check_owners(struct smtp_session *s)
{
    for (uint32_t i = 0; i < s->envelope.n_rcpts; i++) {
        const struct smtp_rcpt *rcpt = &s->envelope.rcpts[i];
        if (rcpt->n > 0 && rcpt->srs_sender == NULL) {
            TRY(check_owner(s, rcpt));
        }
    }
    return OK;
}

bool smtp_lookup_is_unknown(struct smtp_session *s, const struct smtp_rcpt *r)
{
    const struct smtp_rcpt *rcpts = r == NULL ? s->envelope.rcpts : r;
    const uint32_t n = r == NULL ? s->envelope.n_rcpts : 1;
    bool unknown = true;
    for (uint32_t i = 0; i < n; i++) {
        SCOPED_ARENA(arena, ARENA_BYTES);
        const Pb__ReadResolveResult *found;
        if (smtp_lookup_again(s, &rcpts[i], RESOLVE_FRESH, &arena, &found) != OK) {
            return false;
        }
        unknown = unknown && found->n_targets == 0 && !found->list && !found->no_domains;
    }
    return unknown;
}
