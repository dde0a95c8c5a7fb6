/* An IMAP session: the state of one connection, and what commands use to do their work. Lies in the connection's
 * memory; one fiber at a time runs in it.
 *
 * A run function writes untagged responses to s->out and returns; the dispatcher then reports changes of the mailbox,
 * where the command allows it, and writes the tagged reply. s->out.err tells that the client is gone: long loops look
 * at it. */
#pragma once

#include "frontend/auth/auth.h"
#include "frontend/auth/sasl.h"
#include "frontend/backend/backend.h"
#include "frontend/imap/session/imap_account.h"
#include "frontend/imap/session/imap_cmd.h"
#include "frontend/imap/session/imap_config.h"
#include "frontend/imap/session/imap_view.h"
#include "frontend/imap_syntax/imap_frame.h"
#include "frontend/imap_syntax/imap_out.h"
#include "frontend/limits/client_limits.h"
#include "frontend/net/conn.h"

#define IMAP_ARENA_BYTES_MAX ((size_t)8 * 1024 * 1024)

struct imap_notify;

struct imap_session {
    struct conn *conn;
    const struct imap_server_config *cfg;
    enum imap_state state;
    struct imap_frame frame;
    struct imap_out out;
    struct imap_compress *compress; /* from COMPRESS on; imap_in.h */

    struct arena arena;          /* the running command's */
    char origin[48];             /* the client's own address, as a webmail says it by ID; "" = none */
    struct account_ref account;  /* from login on */
    struct imap_view *view;      /* in state selected */
    struct backend_watch *watch; /* of the selected mailbox's account */
    uint64_t watch_seen;         /* the account's changes up to this MODSEQ are in the view, or elsewhere */
    struct imap_notify *notify;  /* from the first NOTIFY on */
    struct mailbox_id target;    /* where messages were last put, for imap_junk.c; 0: nowhere */
    uint32_t target_special_use;
    uint32_t target_name_hash;
    /* Takes the next line in place of a command: DONE, SASL responses. The slice is the line without its end. */
    enum err (*take_line)(struct imap_session *s, struct slice line);
    struct imap_pending *pending; /* the command that take_line is for; NULL when none waits */
    bool idling;
    uint8_t enabled;   /* IMAP_ENABLED_* */
    bool dirty;        /* its command changed more of the mailbox than it knows: sync before the tagged reply */
    bool leaving;      /* its own command may have taken the selected mailbox away */
    bool lost;         /* the selected mailbox is gone */
    bool as_guest;     /* the running command has named, or acts on, another user's mailbox */
    bool ended;        /* BYE was said */
    bool counts_muted; /* NOTIFY has not asked for the selected mailbox's new and expunged messages */
    bool flags_muted;  /* nor for its flags */
    uint32_t errors;   /* BAD in a row */
    uint32_t auth_failures;
    struct client client;
    uint64_t opened_ms;   /* loop time */
    uint64_t login_by_ms; /* loop time at which a session that is not logged in ends */
    uint64_t heard_ms;    /* loop time at which the last input of a logged-in client was handled */
    uint64_t commands;
    uint64_t bytes_in;
    const char *end_reason; /* for the log */
};

/* A command that waits for a line. */
struct imap_pending {
    char *tag;
    struct sasl sasl; /* of AUTHENTICATE */
};

/* A step forward, or UNSELECT. The state changes only here and in imap_session_forget. A command that enters a state
 * which may not follow has a fault: it is logged, the client hears BYE, and s->out.err ends the session. The state
 * stays as it was. */
void imap_session_enter(struct imap_session *s, enum imap_state state);

/* Sets the tagged reply; strings static or in cmd->arena. For use as `return imap_no(cmd, "CANNOT", "...")`. */
enum err imap_no(struct imap_command *cmd, const char *code, const char *text);
enum err imap_bad(struct imap_command *cmd, const char *text);
enum err imap_ok(struct imap_command *cmd, const char *code, const char *text);

/* Calls a method on an account (imap_account.h); the reply is allocated in `arena`. Always release `out` with
 * backend_reply_fini. */
MUST_CHECK enum err imap_call(struct imap_session *s, struct account_ref *account, struct method_call call,
                              struct arena *arena, struct backend_reply *out);

/* A UID set as a bytes field, in the arena. */
MUST_CHECK enum err imap_put_uids(const struct uidset *set, struct arena *arena, ProtobufCBinaryData *out);
MUST_CHECK enum err imap_get_uids(const ProtobufCBinaryData *in, struct uidset *set);
/* "1:3,7" in the arena. */
MUST_CHECK enum err imap_uids_text(const struct uidset *set, struct arena *arena, const char **out);

/* Resolves a command's set in the view; a number out of range sets BAD and gives ERR_INVAL with cmd->reply.status BAD
 * already there. */
MUST_CHECK enum err imap_resolve(struct imap_session *s, struct imap_command *cmd, const struct imap_set *set,
                                 struct uidset *out);

/* Writes "<tag> OK [code] text" CRLF. */
void imap_write_reply(struct imap_session *s, struct slice tag, const struct imap_cmd *cmd,
                      const struct imap_reply *reply);
/* "* BYE text"; the connection closes when the callback returns. */
void imap_bye(struct imap_session *s, const char *text, const char *reason);

/* A command that will be answered after more lines: keeps its tag. Then imap_wait_line, any number of times; then
 * imap_wait_end. */
MUST_CHECK enum err imap_wait_begin(struct imap_session *s, const struct imap_command *cmd);
/* "+ text"; the next line goes to take_line. */
void imap_wait_line(struct imap_session *s, const char *text,
                    enum err (*take_line)(struct imap_session *s, struct slice line));
/* Writes the tagged reply of the command that waited. */
void imap_wait_end(struct imap_session *s, const struct imap_reply *reply);

/* Turns on IMAP_ENABLED_* bits; those that are on already stay so. */
void imap_session_enable(struct imap_session *s, unsigned bits);

/* Whether one of these IMAP_ENABLED_* bits is on. */
static inline bool imap_enabled(const struct imap_session *s, unsigned bits)
{
    return (s->enabled & bits) != 0;
}
