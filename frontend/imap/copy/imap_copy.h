/* What COPY and MOVE share: a set and a mailbox in, COPYUID out (RFC 4315, RFC 6851). */
#pragma once

#include "frontend/backend/copy.h"
#include "frontend/imap/session/imap_session.h"

struct imap_copy_args {
    struct imap_set set;
    char *to;
};

/* SP sequence-set SP mailbox; cmd->args is a struct imap_copy_args. */
bool imap_parse_copy(struct imap_cursor *c, struct imap_command *cmd);

/* From the selected mailbox to the one that the command names. It lies in the command's arena. */
MUST_CHECK enum err imap_copy_request(struct imap_session *s, const struct imap_command *cmd, struct copy_request *out);

/* What was copied so far, chunk by chunk: the sets correspond in order. Zeroed = nothing. */
struct imap_copied {
    struct mailbox_id to;
    uint32_t uidvalidity;
    uint64_t modseq; /* of the last step, in the destination's account */
    struct uidset source;
    struct uidset dest;
    char *script;  /* that is due for the copies; NULL: none */
    char *to_name; /* with a script */
};
void imap_copied_fini(struct imap_copied *c);
/* Copies or moves up to OP_UIDS_MAX messages, and adds them to `io`. */
MUST_CHECK enum err imap_copy_step(struct imap_session *s, struct copy_request req, const struct uidset *uids,
                                   struct imap_copied *io);
/* Commits the staged steps, and adds the UIDs of their copies to `io`. */
MUST_CHECK enum err imap_copy_commit(struct imap_session *s, const struct copy_request *req, struct imap_copied *io);
/* After a step. Between accounts a command can take longer than clients wait for a silent server. */
void imap_copy_keep_alive(struct imap_session *s, const struct copy_request *req, uint32_t left);
/* "COPYUID 38505 304,319 3956:3957" in the arena; NULL when nothing was copied, the user may not read the destination,
 * or there are too many runs of UIDs. */
MUST_CHECK enum err imap_copied_code(const struct imap_copied *c, struct arena *arena, const char **out);
