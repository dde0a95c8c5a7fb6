/* Sieve (RFC 5228) and its extensions: a script is compiled once into a program, and a run of programs over a message
 * gives a list of actions. Nothing is done here: the caller carries the actions out. Pure: no I/O, no clock, no thread;
 * all that a run must know of the world comes through its host.
 *
 * A run has budgets of steps and memory, and its depth of C calls is bounded for a fiber's stack. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/slice.h"

/* --- compiling --- */

#define SIEVE_SCRIPT_BYTES_MAX (1024 * 1024)
#define SIEVE_PROGRAM_BYTES_MAX (2 * SIEVE_SCRIPT_BYTES_MAX)
#define SIEVE_NAME_BYTES_MAX 512 /* of a script's name: RFC 5804 asks for 128 characters */

/* What is wrong with a script, in words for its author. Lines and columns count from 1, columns in characters. */
struct sieve_problem {
    uint32_t line;
    uint32_t column;
    char text[256]; /* one line of UTF-8 */
};

/* Appends the program. ERR_INVAL: the script has the problem. ERR_NOMEM. */
MUST_CHECK enum err sieve_compile(struct slice script, struct buf *out_program, struct sieve_problem *out_problem);
/* The same, for a caller that shares its thread: `pause` is called between small pieces of the work. */
MUST_CHECK enum err sieve_compile_pausing(struct slice script, void (*pause)(void), struct buf *out_program,
                                          struct sieve_problem *out_problem);
/* False: another release has made it, so the script must be compiled again. */
bool sieve_program_is_current(struct slice program);
/* Whether some message might be redirected by the program and stored nowhere. It does not look at tests, and a script
 * that is included may do anything. ERR_CORRUPT, ERR_NOMEM. */
MUST_CHECK enum err sieve_program_may_only_redirect(struct slice program, bool *out);
/* A command by which a program sends mail, files it into a mailbox, or runs another script. */
struct sieve_send {
    enum { SIEVE_SEND_TO, SIEVE_SEND_REPLY, SIEVE_SEND_FILE, SIEVE_SEND_PERSONAL, SIEVE_SEND_GLOBAL } kind;
    struct slice text; /* The address, the mailbox, or the included script's name. It is valid during the visit. */
    bool computed;     /* The text has variables, which are not expanded. */
};
/* Visits all that the program has, whatever their tests say. ERR_CORRUPT, ERR_NOMEM, and the errors of `visit`. */
MUST_CHECK enum err sieve_program_sends(struct slice program,
                                        enum err (*visit)(void *user, const struct sieve_send *send), void *user);
/* Appends the names that `require` takes, with a space between them. */
MUST_CHECK enum err sieve_extensions_write(struct buf *out);

/* --- what a run looks at --- */

#define SIEVE_PIECE_BYTES (32 * 1024)

struct sieve_message {
    struct slice header; /* the fields, each with its CRLF, without the empty line */
    uint64_t body_bytes; /* behind the empty line */
    bool has_body;       /* there is an empty line */
    /* Some bytes of the body from the offset on, and none at its end. They lie in `scratch`, a buf with the limit
     * SIEVE_PIECE_BYTES, or elsewhere, until the next call. */
    enum err (*read)(void *user, uint64_t offset, struct buf *scratch, struct slice *out);
    void *user;
    /* Storage adds these fields to the recipient's copies. Tests see them, but the headers of actions omit them. */
    struct slice delivery_fields;
};

enum sieve_occasion {
    SIEVE_AT_DELIVERY,
    SIEVE_AT_IMAP_EVENT, /* RFC 6785 */
    SIEVE_AT_IMAP_FILTER /* the FILTER command */
};

/* No text is NULL; what is unknown is "". */
struct sieve_facts {
    enum sieve_occasion occasion;
    const char *from;           /* the reverse-path */
    const char *to;             /* the address of RCPT */
    const char *const *more_to; /* those of further RCPTs that lead to this delivery */
    uint32_t n_more_to;
    const char *owner; /* the account's name */
    const char *login; /* of a user who has submitted the message */
    const char *hostname;
    const char *authserv_id; /* Authentication-Results of this name can be neither added nor deleted */
    const char *remote_host;
    const char *remote_ip;
    const char *unique; /* letters and digits that no other message has: for the Message-IDs of generated messages */
    int64_t now_s;
    int16_t zone_min; /* the local zone, east of UTC */
    bool junk;        /* the message was found to be spam */
    /* At IMAP's occasions. Flags have spaces between them. */
    const char *flags;
    const char *cause; /* APPEND, COPY or FLAG */
    const char *mailbox;
    const char *changed_flags;
};

/* SIEVE_VACATION is made from the owner's vacation setting, and never stands in the way of a later script: a problem
 * of it is ignored, and a reject takes its reply back. */
enum sieve_location { SIEVE_PERSONAL, SIEVE_GLOBAL, SIEVE_VACATION };

struct sieve_script {
    enum sieve_location location;
    const char *name;
    struct slice program;
};

enum sieve_mailbox_by { SIEVE_BY_NAME, SIEVE_BY_ID, SIEVE_BY_SPECIAL_USE };

struct sieve_mailbox {
    const char *name;
    const char *special_use; /* such as "\\Junk"; "": none */
};

/* What a run asks. Answers lie in the run's arena, or live longer than it. ERR_NOTFOUND: there is no such thing.
 * ERR_LIMIT: the script has asked too much, which is its problem. Any other error ends the run, which returns it. Calls
 * may block. */
struct sieve_host {
    void *user;
    enum err (*script)(void *user, enum sieve_location location, struct slice name, struct slice *out_program);
    /* A mailbox that can take mail. */
    enum err (*mailbox)(void *user, enum sieve_mailbox_by by, struct slice text, struct sieve_mailbox *out);
    /* An entry of RFC 5464. An empty mailbox is the server. */
    enum err (*metadata)(void *user, struct slice mailbox, struct slice entry, struct slice *out_value);
    /* OK: the owner's account has this duplicate record, and it has not expired. */
    enum err (*dup_record)(void *user, struct slice key);
    /* OK: the owner may send mail from this address. */
    enum err (*identity)(void *user, struct slice address);
    /* Where the delimiter of an address's detail is in its local part; local.n: it has no detail. The host bounds what
     * this costs. May be NULL: it is the first "+". */
    enum err (*detail)(void *user, struct slice local, struct slice domain, size_t *out_at);
    /* Personal scripts name mailboxes as their owner's clients do. All other names in a run are stored names. These two
     * translate into the arena, and give NULL if it is full. Both may be NULL: the names are the same. */
    const char *(*stored_name)(void *user, const char *client_name, struct arena *arena);
    const char *(*client_name)(void *user, const char *stored_name, struct arena *arena);
    /* Called now and then in long work. May be NULL. */
    void (*pause)(void);
    /* Told of each test with its result, and of each action. May be NULL. */
    void (*trace)(void *user, const struct sieve_script *script, uint32_t line, struct slice text);
    /* Follows alias domains, and returns in ASCII the domain of the user or the alias that the address stands for.
     * The host bounds what this costs. May be NULL if the host has no domains. */
    enum err (*main_domain)(void *user, struct slice local, struct slice domain, struct slice *out);
};

struct sieve_limits {
    uint64_t steps;         /* a step is about the work of comparing one octet; a large message gets more */
    uint32_t actions;       /* of a run */
    uint32_t redirects;     /* of a run */
    uint32_t notifications; /* notifications of a run */
};
extern const struct sieve_limits sieve_limits_default;

/* --- what a run gives --- */

/* Something for the account to remember. Keys are texts of any length, and different kinds have different keys. */
struct sieve_dup_record {
    struct slice key;
    uint32_t seconds; /* 0: there is no duplicate record */
    bool renew;       /* if it is there already, its time begins again */
};

/* A copy in a mailbox. Of :mailboxid and :specialuse the host has found the name already. */
struct sieve_copy {
    const char *mailbox; /* NULL: keep */
    const char *written; /* the script's name for it; NULL: the script has found it in another way */
    bool create;
    bool wants_junk;         /* :specialuse has asked for \Junk, and no mailbox has that */
    const char *special_use; /* of a mailbox that is created; "": none */
    const char *flags;       /* valid and different ones, with spaces between them; NULL: the script has said nothing */
};

/* Where a redirect or a generated message goes. */
struct sieve_address {
    const char *address; /* an addr-spec that is fit for RCPT */
    const char *notify;  /* of redirect-dsn, in capitals; "": not said */
    const char *ret;
};

enum sieve_generated_kind {
    SIEVE_GENERATED_VACATION,
    SIEVE_GENERATED_NOTIFY,
    SIEVE_GENERATED_REFUSAL,
    SIEVE_GENERATED_PROBLEM
};

/* A new message that a script sends. */
struct sieve_generated {
    enum sieve_generated_kind kind;
    struct slice text;        /* header and body, with CRLF */
    const char *reverse_path; /* "", or an address that the owner may send from */
    const char *author;       /* the address in From, whose domain signs */
    const char *const *to;
    uint32_t n_to;
    struct sieve_dup_record once; /* it is sent only if the duplicate record is not there, and leaves it */
    struct sieve_copy *fcc;       /* NULL: none */
    bool hides_owner;             /* Its recipient must not learn who owns the script. */
};

enum sieve_action_kind { SIEVE_ACTION_STORE, SIEVE_ACTION_REDIRECT, SIEVE_ACTION_GENERATED, SIEVE_ACTION_REJECT };

struct sieve_action {
    enum sieve_action_kind kind;
    const struct sieve_script *script; /* NULL: the implicit keep */
    uint32_t line;
    bool by_owner; /* The owner's script has asked for it, or a script that the owner's has included. */
    /* Of STORE and REDIRECT: the fields as editheader has left them. Actions that have the same fields have the same
     * pointer, and without a change it is the message's. */
    struct slice header;
    /* Set if the owner's script has added fields to `header`: the fields as they were before that script ran. */
    struct slice header_before_owner;
    struct sieve_copy copy;           /* STORE */
    struct sieve_address to;          /* REDIRECT */
    struct sieve_generated generated; /* GENERATED */
    struct slice reason;              /* REJECT */
    bool ereject;
};

static inline bool sieve_action_is_of_vacation(const struct sieve_action *action)
{
    return action->script != NULL && action->script->location == SIEVE_VACATION;
}

/* The implicit keep is the last action, if it holds. No action at all means that the message is discarded. */
struct sieve_result {
    struct sieve_action *actions;
    uint32_t n_actions;
    struct sieve_dup_record *dup_records; /* of duplicate tests, to be left if the actions are carried out */
    uint32_t n_dup_records;
    /* Not NULL: this script, which may be an included one, has had the problem. The actions and duplicate records of
     * its script of the chain are left out, later scripts have not run, and the message is kept. */
    const struct sieve_script *failed;
    struct sieve_problem problem;
};

struct sieve_job {
    /* Each one runs only if those before it would keep the message, and then decides on that keep. */
    const struct sieve_script *scripts;
    uint32_t n_scripts;
    const struct sieve_message *message;
    const struct sieve_facts *facts;
    const struct sieve_host *host;
    const struct sieve_limits *limits;
};

/* Enough for any script that people write. A full arena is the script's problem. */
#define SIEVE_ARENA_BYTES (16 * 1024 * 1024)

/* The result lies in the arena. Any bytes may be given as a program; bad ones are a problem of their script. Fails only
 * with an error of the host or of reading the message, or with ERR_NOMEM if not even the implicit keep finds room. */
MUST_CHECK enum err sieve_run(const struct sieve_job *job, struct arena *arena, struct sieve_result *out);

/* A redirect is left out if the message has this field with the owner's name. The caller adds it. */
#define SIEVE_REDIRECTED_FIELD "X-Sieve-Redirected-From"
