#include "frontend/imap/imap_actions.h"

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
static enum err flags_store(const struct imap_actions *a, Pb__OpStore req, const struct imap_flags *flags,
                            const struct imap_flags *except)
{
    SCOPED_ARENA(arena, IMAP_ARENA_BYTES_MAX);
    SCOPED_REPLY(reply);
    req.account = a->mail->s->account.id.v;
    req.flags = flags->system & ~except->system;
    req.keywords = arena_calloc(&arena, flags->n_keywords + 1, sizeof(*req.keywords));
    if (req.keywords == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < flags->n_keywords; i++) {
        if (!imap_flags_have(except, slice_str(flags->keywords[i]))) {
            req.keywords[req.n_keywords++] = flags->keywords[i];
        }
    }
    if (req.flags == 0 && req.n_keywords == 0) {
        return OK;
    }
    TRY(imap_call(a->mail->s, &a->mail->s->account, METHOD_STORE, &req.base, &arena, &reply));
    a->outcome->acted = true;
    return OK;
}

/* Only the differences are stored, so that what another session has changed meanwhile stays. */
static enum err flags_change(const struct imap_actions *a, uint64_t mailbox, ProtobufCBinaryData uids,
                             const struct imap_flags *wanted)
{
    Pb__OpStore req = PB__OP_STORE__INIT;
    req.mailbox = mailbox;
    req.uids = uids;
    req.mode = PB__OP_STORE__MODE__ADD;
    TRY(flags_store(a, req, wanted, &a->mail->flags));
    req.mode = PB__OP_STORE__MODE__REMOVE;
    return flags_store(a, req, &a->mail->flags, wanted);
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
    if (req.name == NULL) {
        return ERR_NOMEM;
    }
    req.special_use = folders_use_of(slice_sub(use, 1, use.n));
    enum err e = imap_call(a->mail->s, &a->mail->s->account, METHOD_MAILBOX_CREATE, &req.base, a->host->arena, &reply);
    if (e == ERR_EXISTS) { /* another session was faster */
        return OK;
    }
    return e;
}

/* The name under which storage knows the action's mailbox. */
static enum err target_name(const struct imap_actions *a, const struct sieve_copy *copy, const char **out)
{
    struct folder folder = {.name = (char *)(uintptr_t)a->job->facts->mailbox};
    enum err e = OK;
    if (copy->mailbox != NULL) {
        e = script_host_find_folder(a->host, slice_str(copy->mailbox), &folder);
    }
    if (e == ERR_NOTFOUND && copy->create) {
        TRY(target_create(a, copy));
        e = script_host_find_folder(a->host, slice_str(copy->mailbox), &folder);
    }
    TRY(e);
    *out = folder.name;
    return OK;
}

static enum err copy_as_it_is(const struct imap_actions *a, const char *to, const struct imap_flags *flags)
{
    Pb__OpCopy req = PB__OP_COPY__INIT;
    SCOPED_UIDSET(made);
    SCOPED_REPLY(reply);
    req.account = a->mail->s->account.id.v;
    req.mailbox = a->mail->mailbox.v;
    req.to = (char *)(uintptr_t)to;
    TRY(own_uid(a, &req.uids));
    TRY(imap_call(a->mail->s, &a->mail->s->account, METHOD_COPY, &req.base, a->host->arena, &reply));
    const Pb__OpCopyResult *r = (const Pb__OpCopyResult *)reply.message;
    TRY(imap_get_uids(&r->dest_uids, &made));
    if (made.n == 0) {
        return ERR_EXPUNGED;
    }
    a->outcome->acted = true;
    return flags_change(a, r->to_mailbox, r->dest_uids, flags);
}

/* A message cannot change. At an event it is kept without the edits of its header (RFC 6785, 3.1), and FILTER replaces
 * it by a new one. */
static enum err store_action(const struct imap_actions *a, const struct sieve_action *action, struct disposal *disposal)
{
    struct imap_flags flags;
    const char *to;
    bool edited = !slice_eq(action->header, a->job->message->header);
    TRY(action_flags(a, &action->copy, &flags));
    TRY(target_name(a, &action->copy, &to));
    if (strcmp(to, a->job->facts->mailbox) == 0 && (!edited || a->job->facts->occasion == SIEVE_AT_IMAP_EVENT)) {
        *disposal = (struct disposal){.kept = true, .flags = flags};
        return OK;
    }
    if (!edited) {
        return copy_as_it_is(a, to, &flags);
    }
    TRY(imap_mail_append(a->mail, to, action->header, &flags));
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
    bool sends = result_has(a->result, SIEVE_ACTION_GENERATED);
    bool refused = false;
    if (result_has(a->result, SIEVE_ACTION_REDIRECT)) {
        TRY(imap_mail_read_all(a->mail));
        whole = &a->mail->spooled;
        sends = true;
    }
    if (!sends && a->result->failed == NULL) {
        return OK;
    }
    TRY(script_send(s->cfg->scripts, &s->account, a->job, a->result, whole, &refused));
    a->outcome->acted = a->outcome->acted || sends;
    if (refused) {
        disposal->kept = true;
        a->outcome->problem = "a redirect was refused, so the message is kept";
    }
    return OK;
}

enum err imap_actions_do(const struct imap_actions *a)
{
    /* A message that is here already cannot be rejected. */
    struct disposal disposal = {.kept = result_has(a->result, SIEVE_ACTION_REJECT), .flags = a->mail->flags};
    ProtobufCBinaryData uid;
    TRY(store_actions(a, &disposal));
    TRY(send_actions(a, &disposal));
    if (!disposal.kept) {
        disposal.flags.system |= FLAG_DELETED;
    }
    TRY(own_uid(a, &uid));
    return flags_change(a, a->mail->mailbox.v, uid, &disposal.flags);
}
