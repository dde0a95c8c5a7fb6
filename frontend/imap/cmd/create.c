#include "frontend/imap_syntax/imap_objectid.h"
#include "frontend/imap/mailboxes/imap_oldname.h"
#include "proto/base/scope.h"
#include "frontend/backend/folders.h"
#include "proto/mail/flags.h"

struct create_args {
    char *given;
    char *name;
    uint32_t special_use;
    bool bad_use; /* a special use that is unknown or comes twice */
};

/* use-attr = "\\" atom. One that is unknown, or a second one, is no error of grammar: NO [USEATTR]. */
static bool parse_attribute(struct imap_cursor *c, struct create_args *a)
{
    struct slice name;
    if (!imap_parse_char(c, '\\') || !imap_parse_atom(c, &name)) {
        return false;
    }
    uint32_t use = folders_use_of(name);
    a->bad_use = a->bad_use || use == SPECIAL_USE_NONE || (a->special_use != SPECIAL_USE_NONE && use != a->special_use);
    a->special_use = use;
    return true;
}

/* create-param = "USE" SP "(" [use-attr *(SP use-attr)] ")" (RFC 6154, 6) */
static bool parse_use(struct imap_cursor *c, struct create_args *a)
{
    if (!imap_parse_open(c)) {
        return false;
    }
    if (imap_take_close(c)) {
        return true;
    }
    if (!imap_take_word(c, "USE")) {
        return imap_parse_fail(c, "Unknown CREATE parameter");
    }
    if (!imap_parse_sp(c) || !imap_parse_open(c)) {
        return false;
    }
    while (imap_take_sp(c)) {
        if (!parse_attribute(c, a)) {
            return false;
        }
    }
    if (!imap_parse_close(c)) {
        return false;
    }
    return imap_parse_close(c);
}

static bool create_parse(struct imap_cursor *c, struct imap_command *cmd)
{
    struct create_args *a = arena_zalloc(c->arena, sizeof(*a));
    if (a == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = a;
    if (!imap_parse_sp(c) || !imap_parse_mailbox(c, &a->given) || !imap_new_name(c, a->given, &a->name)) {
        return false;
    }
    if (imap_take_sp(c) && !parse_use(c, a)) {
        return false;
    }
    return imap_parse_end(c);
}

static enum err create_send(struct imap_session *s, struct imap_command *cmd)
{
    const struct create_args *a = cmd->args;
    if (a->bad_use) {
        return imap_no(cmd, "USEATTR", "A mailbox can have one of the known special uses");
    }
    struct imap_location at;
    enum err e = imap_locate_new(s, a->name, cmd->arena, &at);
    if (a->special_use != SPECIAL_USE_NONE && s->as_guest) { /* whether or not the owner exists */
        return imap_no(cmd, "USEATTR", "Only its owner can give a mailbox a special use");
    }
    TRY(e);
    Pb__OpMailboxCreate req = PB__OP_MAILBOX_CREATE__INIT;
    req.account = at.account->id.v;
    req.name = (char *)(uintptr_t)at.name;
    req.special_use = a->special_use;
    const Pb__OpMailboxCreateResult *r = NULL;
    SCOPED_REPLY(reply);
    TRY(imap_call(s, at.account, rpc_mailbox_create(&req, &r), cmd->arena, &reply));
    imap_oldname_announce(s, a->given, a->name);
    char id[IMAP_OBJECTID_TEXT_BYTES];
    imap_objectid_text('F', slice_make(r->mailbox_objectid.data, r->mailbox_objectid.len), id);
    return imap_ok(cmd, arena_printf(cmd->arena, "MAILBOXID (%s)", id), NULL); /* RFC 8474, 4.1 */
}

/* A guest needs a right on the nearest parent, so a parent that is missing or hidden is a refusal too. */
static enum err create_run(struct imap_session *s, struct imap_command *cmd)
{
    enum err e = create_send(s, cmd);
    if (e == ERR_NOTFOUND && s->as_guest) {
        return ERR_PERM;
    }
    return e;
}

IMAP_CMD(create) = {
    .name = "CREATE",
    .capability = "CREATE-SPECIAL-USE",
    .states = IMAP_STATES_LOGGED_IN,
    .limits = IMAP_LIMITS_FOLDERS,
    .parse = create_parse,
    .run = create_run,
};
