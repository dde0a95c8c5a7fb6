#include "frontend/imap/sieve/imap_actions.h"

#include "frontend/backend/copy.h"
#include "frontend/sieve_host/script_deliver.h"
#include "proto/base/scope.h"

/* What is to become of the message itself. */
struct disposal {
    bool kept;
    struct imap_flags flags;
};

/* --- flags --- */

static enum err action_flags(const struct imap_actions *a, const struct sieve_copy *copy, struct imap_flags *out)
{
    struct imap_cursor c;
    if (copy->flags == NULL) {
        *out = a->mail->flags;
        return OK;
    }
    *out = (struct imap_flags){.system = 0};
    imap_cursor_init(&c, slice_str(copy->flags), a->host->arena, &a->mail->s->cfg->limits);
    if (copy->flags[0] != '\0' && (!imap_parse_flags(&c, out) || !imap_parse_end(&c))) {
        return ERR_INVAL;
    }
    return OK;
}

/* Stores those of the flags that are not among `except`. */
static enum err flags_store(const struct imap_actions *a, struct account_ref *account, Pb__OpStore req,
                            const struct imap_flags *flags, const struct imap_flags *except)
{
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    SCOPED_REPLY(reply);
    req.account = account->id.v;
    req.flags = flags->system & ~except->system;
    req.keywords = arena_calloc(&arena, flags->n_keywords + 1, sizeof(*req.keywords));
    TRY_ALLOC(req.keywords);
    for (size_t i = 0; i < flags->n_keywords; i++) {
        if (!imap_flags_have(except, slice_str(flags->keywords[i]))) {
            req.keywords[req.n_keywords++] = flags->keywords[i];
        }
    }
    if (req.flags == 0 && req.n_keywords == 0) {
        return OK;
    }
    TRY(imap_call(a->mail->s, account, rpc_store(&req, NULL), &arena, &reply));
    a->outcome->acted = true;
    return OK;
}

/* Only the differences are stored, so that what another session has changed meanwhile stays. */
static enum err flags_change(const struct imap_actions *a, struct account_ref *account, uint64_t mailbox,
                             ProtobufCBinaryData uids, const struct imap_flags *wanted)
{
    Pb__OpStore req = PB__OP_STORE__INIT;
    req.mailbox = mailbox;
    req.uids = uids;
    req.mode = PB__OP_STORE__MODE__ADD;
    TRY(flags_store(a, account, req, wanted, &a->mail->flags));
    req.mode = PB__OP_STORE__MODE__REMOVE;
    return flags_store(a, account, req, &a->mail->flags, wanted);
}

static enum err own_uid(const struct imap_actions *a, ProtobufCBinaryData *out)
{
    SCOPED_UIDSET(set);
    TRY(uidset_add(&set, a->mail->uid));
    return imap_put_uids(&set, a->host->arena, out);
}

/* --- copies --- */

static enum err target_create(const struct imap_actions *a, const struct sieve_copy *copy)
{
    Pb__OpMailboxCreate req = PB__OP_MAILBOX_CREATE__INIT;
    struct slice use = slice_str(copy->special_use);
    SCOPED_REPLY(reply);
    req.account = a->mail->s->account.id.v;
    req.name = arena_strdup(a->host->arena, copy->mailbox);
    TRY_ALLOC(req.name);
    req.special_use = folders_use_of(slice_sub(use, 1, use.n));
    enum err e = imap_call(a->mail->s, &a->mail->s->account, rpc_mailbox_create(&req, NULL), a->host->arena, &reply);
    if (e == ERR_EXISTS) { /* another session was faster */
        return OK;
    }
    return e;
}

static enum err target_make(const struct imap_actions *a, const struct sieve_copy *copy,
                            struct account_ref **out_account, struct folder *out)
{
    bool shared;
    TRY(script_host_create_shared(a->host, copy->mailbox, true, &shared, out_account, out));
    if (shared) {
        return OK;
    }
    TRY(target_create(a, copy));
    return script_host_find_folder(a->host, slice_str(copy->mailbox), out_account, out);
}

/* The action's mailbox as storage knows it. */
static enum err target_find(const struct imap_actions *a, const struct sieve_copy *copy, struct imap_location *out)
{
    struct account_ref *account = &a->mail->s->account;
    struct folder folder = {.name = (char *)(uintptr_t)a->job->facts->mailbox};
    enum err e = OK;
    if (copy->mailbox != NULL) {
        e = script_host_find_folder(a->host, slice_str(copy->mailbox), &account, &folder);
    }
    if (e == ERR_NOTFOUND && copy->create) {
        e = target_make(a, copy, &account, &folder);
    }
    TRY(e);
    *out = (struct imap_location){.account = account, .name = folder.name};
    return OK;
}

static enum err copy_as_it_is(const struct imap_actions *a, const struct imap_location *to,
                              const struct imap_flags *flags)
{
    struct imap_session *s = a->mail->s;
    struct copy_request req = {.from = &s->account, .mailbox = a->mail->mailbox, .to = to->account, .folder = to->name};
    const Pb__OpCopyResult *r;
    SCOPED_UIDSET(made);
    TRY(own_uid(a, &req.uids));
    TRY(copy_call(s->cfg->backend, &req, a->host->arena, &r));
    TRY(imap_get_uids(&r->dest_uids, &made));
    if (made.n == 0) {
        return ERR_EXPUNGED;
    }
    a->outcome->acted = true;
    enum err e = flags_change(a, to->account, r->to_mailbox, r->dest_uids, flags);
    if (imap_is_shared(s, to->account) && (e == ERR_PERM || e == ERR_NOTFOUND)) {
        return OK; /* the copy has only the flags that the user may set there */
    }
    return e;
}

/* A message cannot change. At an event it is kept without the edits of its header (RFC 6785, 3.1), and FILTER replaces
 * it by a new one. */
static enum err store_action(const struct imap_actions *a, const struct sieve_action *action, struct disposal *disposal)
{
    struct imap_flags flags;
    struct imap_location to;
    bool edited = !slice_eq(action->header, a->job->message->header);
    TRY(action_flags(a, &action->copy, &flags));
    TRY(target_find(a, &action->copy, &to));
    bool stays = !imap_is_shared(a->mail->s, to.account) && strcmp(to.name, a->job->facts->mailbox) == 0;
    if (stays && (!edited || a->job->facts->occasion == SIEVE_AT_IMAP_EVENT)) {
        *disposal = (struct disposal){.kept = true, .flags = flags};
        return OK;
    }
    if (!edited) {
        return copy_as_it_is(a, &to, &flags);
    }
    TRY(imap_mail_append(a->mail, &to, action->header, &flags));
    a->outcome->acted = true;
    return OK;
}

static enum err store_actions(const struct imap_actions *a, struct disposal *disposal)
{
    for (uint32_t i = 0; i < a->result->n_actions; i++) {
        const struct sieve_action *action = &a->result->actions[i];
        if (action->kind != SIEVE_ACTION_STORE) {
            continue;
        }
        enum err e = store_action(a, action, disposal);
        if (e != OK) {
            a->outcome->problem = arena_printf(a->host->arena, "line %u: the message cannot be stored: %s",
                                               action->line, imap_error_of(e, IMAP_ABOUT_MAILBOX).text);
            return e;
        }
    }
    return OK;
}

/* --- mail that leaves --- */

static bool result_has(const struct sieve_result *r, enum sieve_action_kind kind)
{
    for (uint32_t i = 0; i < r->n_actions; i++) {
        if (r->actions[i].kind == kind) {
            return true;
        }
    }
    return false;
}

static enum err send_actions(const struct imap_actions *a, struct disposal *disposal)
{
    struct imap_session *s = a->mail->s;
    const struct spooled_message *whole = NULL;
    struct script_sent sent;
    if (result_has(a->result, SIEVE_ACTION_REDIRECT)) {
        whole = &a->mail->spooled;
    }
    TRY(script_send(s->cfg->scripts, &s->account, a->job, a->result, whole, &sent));
    disposal->kept = disposal->kept || sent.must_keep;
    if (sent.refusal != NULL) {
        a->outcome->problem = arena_printf(a->host->arena, "%s, so the script has sent no mail", sent.refusal);
        TRY_ALLOC(a->outcome->problem);
        return OK;
    }
    a->outcome->acted = a->outcome->acted || sent.sends;
    if (sent.must_keep) {
        a->outcome->problem = "a redirect was refused, so the message is kept";
    }
    return OK;
}

/* This comes before the first action, so that none is carried out for a message that cannot be read. */
static enum err body_read_if_needed(const struct imap_actions *a)
{
    for (uint32_t i = 0; i < a->result->n_actions; i++) {
        const struct sieve_action *action = &a->result->actions[i];
        const bool rewrites = action->kind == SIEVE_ACTION_STORE &&
                              !slice_eq(action->header, a->job->message->header) &&
                              (action->copy.mailbox != NULL || a->job->facts->occasion != SIEVE_AT_IMAP_EVENT);
        if (rewrites || action->kind == SIEVE_ACTION_REDIRECT) {
            return imap_mail_read_all(a->mail);
        }
    }
    return OK;
}

enum err imap_actions_do(const struct imap_actions *a)
{
    /* A message that is here already cannot be rejected. */
    struct disposal disposal = {.kept = result_has(a->result, SIEVE_ACTION_REJECT), .flags = a->mail->flags};
    ProtobufCBinaryData uid;
    TRY(body_read_if_needed(a));
    TRY(store_actions(a, &disposal));
    TRY(send_actions(a, &disposal));
    if (!disposal.kept) {
        disposal.flags.system |= FLAG_DELETED;
    }
    TRY(own_uid(a, &uid));
    return flags_change(a, &a->mail->s->account, a->mail->mailbox.v, uid, &disposal.flags);
}
