#include "frontend/imap/mailboxes/imap_acl.h"

#include "proto/base/log.h"
#include "proto/message/utf8.h"

#define IDENTIFIER_BYTES_MAX 512

/* RFC 4314, 3: one that SASLprep would refuse, or leave empty, is BAD. The directory folds the others as it does
 * logins. */
static bool identifier_is_fit(struct slice identifier)
{
    enum utf8_stop stop;
    for (size_t i = 0; i < identifier.n; i++) {
        if (identifier.p[i] < ' ' || identifier.p[i] == 0x7f) {
            return false;
        }
    }
    return identifier.n > 0 && identifier.n <= IDENTIFIER_BYTES_MAX &&
           utf8_valid_bytes(identifier, &stop) == identifier.n;
}

/* identifier = astring */
bool imap_parse_acl_target(struct imap_cursor *c, struct imap_command *cmd)
{
    struct slice identifier;
    struct imap_acl_args *a = arena_zalloc(c->arena, sizeof(*a));
    if (a == NULL) {
        return imap_parse_nomem(c);
    }
    cmd->args = a;
    a->mode = PB__OP_RIGHTS_SET__MODE__REPLACE;
    if (!imap_parse_sp(c) || !imap_parse_mailbox(c, &a->mailbox) || !imap_parse_sp(c) ||
        !imap_parse_astring(c, &identifier)) {
        return false;
    }
    if (!identifier_is_fit(identifier)) {
        return imap_parse_fail(c, "An identifier is a user's address, or anyone");
    }
    a->identifier = arena_slice_str(c->arena, identifier);
    return a->identifier != NULL || imap_parse_nomem(c);
}

bool imap_parse_acl_args(struct imap_cursor *c, struct imap_command *cmd)
{
    return imap_parse_acl_target(c, cmd) && imap_parse_end(c);
}

enum err imap_acl_locate(struct imap_session *s, const char *client_name, struct arena *arena,
                         struct imap_location *out)
{
    if (!backend_has(s->cfg->backend, FEATURE_SHARES)) {
        return ERR_UNSUPPORTED;
    }
    return imap_locate(s, client_name, arena, out);
}

/* Programs that copy a whole ACL also set the owner's entry, which changes nothing. */
static enum err answer_for_owner(struct imap_command *cmd, const struct imap_acl_args *a)
{
    if (a->mode == PB__OP_RIGHTS_SET__MODE__ADD ||
        (a->mode == PB__OP_RIGHTS_SET__MODE__REPLACE && a->rights == RIGHTS_ALL)) {
        return OK;
    }
    return imap_no(cmd, "CANNOT", "The owner always has all rights");
}

static void change_log(const struct imap_session *s, const struct account_ref *owner, const struct share_change *change)
{
    static const char *const modes[] = {[PB__OP_RIGHTS_SET__MODE__REPLACE] = "replace",
                                        [PB__OP_RIGHTS_SET__MODE__ADD] = "add",
                                        [PB__OP_RIGHTS_SET__MODE__REMOVE] = "remove"};
    char letters[RIGHTS_TEXT_BYTES];
    log_info("imap.acl", "a user has set rights on a folder", LOG_STR("user", s->account.name),
             LOG_STR("ip", conn_peer_ip(s->conn)), LOG_STR("owner", owner->name), LOG_STR("mailbox", change->folder),
             LOG_STR("grantee", change->identifier), LOG_STR("mode", modes[change->mode]),
             LOG_STR("rights", rights_format(change->rights, false, letters)), LOG_U64("conn", conn_id(s->conn)));
}

enum err imap_acl_change(struct imap_session *s, struct imap_command *cmd)
{
    const struct imap_acl_args *a = cmd->args;
    struct imap_location at;
    if (a->identifier[0] == '-' && a->rights != 0) {
        return imap_no(cmd, "CANNOT", "There are no negative rights");
    }
    TRY(imap_acl_locate(s, a->mailbox, cmd->arena, &at));
    const struct share_change change = {
        .folder = at.name, .identifier = a->identifier, .mode = a->mode, .rights = a->rights};
    s->dirty = s->dirty || imap_is_shared(s, imap_selected_account(s)); /* a guest may change its own rights */
    TRY(backend_session_confirm(s->cfg->backend, &s->account));
    enum err e = shares_set(s->cfg->backend, at.account, &change, cmd->arena);
    if (e == OK) {
        change_log(s, at.account, &change);
    }
    if (e == ERR_NOPARENT) {
        return imap_no(cmd, "CANNOT", "The owner's domain has no such user");
    }
    if (e == ERR_LOCKED) {
        return imap_no(cmd, "NOPERM", "The postmaster does not allow sharing with anyone");
    }
    if (e == ERR_EXISTS) {
        return answer_for_owner(cmd, a);
    }
    return e;
}

void imap_out_rights(struct imap_out *o, uint32_t rights)
{
    char text[RIGHTS_TEXT_BYTES];
    imap_out_astring(o, slice_str(rights_format(rights, true, text)));
}

void imap_out_myrights(struct imap_out *o, const char *client_name, uint32_t rights)
{
    imap_out_str(o, "* MYRIGHTS ");
    imap_out_mailbox(o, client_name);
    imap_out_char(o, ' ');
    imap_out_rights(o, rights);
    imap_out_str(o, "\r\n");
}

void imap_out_rights_code(struct imap_out *o, uint32_t rights)
{
    imap_out_str(o, "* OK [MYRIGHTS ");
    imap_out_rights(o, rights);
    imap_out_str(o, "] Your rights\r\n");
}
