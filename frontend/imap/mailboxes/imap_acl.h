/* Shared by the commands of ACL (RFC 4314) and by LIST-MYRIGHTS (RFC 8440). */
#pragma once

#include "frontend/backend/shares.h"
#include "frontend/imap/session/imap_session.h"

/* Without a change of its own it takes all rights away, as DELETEACL does. */
struct imap_acl_args {
    char *mailbox;
    const char *identifier;
    Pb__OpRightsSet__Mode mode;
    uint32_t rights;
};

/* SP mailbox SP identifier; cmd->args is a struct imap_acl_args. What follows is the caller's. */
bool imap_parse_acl_target(struct imap_cursor *c, struct imap_command *cmd);
/* The same, up to the end. */
bool imap_parse_acl_args(struct imap_cursor *c, struct imap_command *cmd);

/* As imap_locate. ERR_UNSUPPORTED: the cluster's level has no rights. */
MUST_CHECK enum err imap_acl_locate(struct imap_session *s, const char *client_name, struct arena *arena,
                                    struct imap_location *out);
/* Runs SETACL or DELETEACL. */
MUST_CHECK enum err imap_acl_change(struct imap_session *s, struct imap_command *cmd);

/* "lrs", with the old letters c and d; `""` for none. */
void imap_out_rights(struct imap_out *o, uint32_t rights);
/* "* MYRIGHTS <name> lrs" CRLF */
void imap_out_myrights(struct imap_out *o, const char *client_name, uint32_t rights);
/* "* OK [MYRIGHTS lrs] ..." CRLF, about the selected share. No RFC has this code. Thunderbird reads it, and otherwise
 * asks for the rights only once after its start. */
void imap_out_rights_code(struct imap_out *o, uint32_t rights);
