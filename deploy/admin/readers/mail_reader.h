/* One account's mail, wherever it lies: in Maildir files (maildir/), on a server (protocols/), or in the cluster
 * (cluster_reader.h). A reader changes nothing, blocks, and belongs to one thread.
 *
 * A function that fails appends a sentence to `why`, and the reader is then only closed; `list` and `bodies` may still
 * be tried for other folders. What cannot be read is an error, never an empty list. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"

/* The range of `chosen_uidvalidity`. It lies above the times of day that servers take, and below 2^31. */
#define READER_CHOSEN_UIDVALIDITY_MIN 2000000000U
#define READER_CHOSEN_UIDVALIDITIES 100000000U

struct reader_folder {
    const char *name; /* as it is stored: UTF-8, with "/", without the prefix */
    /* Of a source's mailbox, for count/: its path below the Maildir, or its name as the server has it, in quotes. */
    const char *origin;
    bool noselect;
    uint32_t special_use; /* SPECIAL_USE_* */
    uint32_t messages;    /* about how many it has, for the progress; 0: not known */
    /* It differs after every change of the folder's UIDVALIDITY, UIDNEXT, messages and flags. Empty: the reader cannot
     * tell. It is taken before the messages are listed. */
    struct slice change_token;
    void *own; /* the reader's */
};

struct reader_script {
    const char *name;
    struct slice text;
    bool active;
};

/* What an account has besides its messages. */
struct reader_account {
    const char *prefix; /* what clients see: "" or "INBOX." */
    char separator;
    const char *shared_prefix;     /* what they see before other users' folders, such as "shared.". NULL: not known */
    struct reader_folder *folders; /* its own, each once and in any order; INBOX is among them */
    size_t n_folders;
    const char **subscriptions; /* stored names */
    size_t n_subscriptions;
    bool partial;     /* a script or the subscriptions could not be read, which is reported as a problem */
    bool has_scripts; /* false: the reader was not told where they are */
    struct reader_script *scripts;
    size_t n_scripts;
};

struct reader_message {
    uint32_t uid;
    uint32_t size;  /* RFC822.SIZE. 0: known only when the body is read */
    bool empty;     /* it has no bytes */
    uint8_t flags;  /* FLAG_ANSWERED to FLAG_DRAFT */
    uint32_t place; /* POP3 lists messages with a place first, by place, then the others by UID. 0: none */
    int64_t internal_s;
    int64_t saved_s;      /* SAVEDATE. 0: not known */
    const char *keywords; /* with one space between them, in any order. NULL: none */
    const char *uidl;     /* NULL: not known */
    struct slice file;    /* of a Maildir's message: its file's name up to ":" */
    void *own;            /* the reader's */
    uint32_t estimate;    /* of a copy: the size that its source tells instead. 0: none */
    uint32_t file_bytes;  /* of a Maildir's message: the size of its file, which may be compressed */
};

/* The messages of one folder. */
struct reader_list {
    uint32_t uidvalidity; /* 0: the source has not given the folder one yet, or has lost it */
    uint32_t uidnext;
    uint64_t highestmodseq;          /* 0: not known */
    uint32_t unrecorded_uid;         /* the reader, not the source, has chosen this UID and all above. 0: none */
    struct reader_message *messages; /* by rising UID; also those whose bodies will turn out to be unreadable */
    size_t n;
    /* In the place of a `uidvalidity` of 0. It differs whenever the UIDs mean other messages. */
    uint32_t chosen_uidvalidity;
    bool uids_unreadable; /* the source may well have its UIDs, but the reader cannot get at them; it has said so */
    bool damaged;         /* the reader has reported a damaged file beside the messages */
};

/* One line of a folder's ACL, as GETACL gives it (RFC 4314). */
struct reader_right {
    const char *identifier;
    const char *letters;
};

/* The answer for one message of `bodies`. It is valid during the call. */
struct reader_body {
    const struct reader_message *message;
    enum err err;        /* ERR_EXPUNGED: it has surely left the folder since `list`. Others: it cannot be read */
    const char *why;     /* for those others; it names the file or the server's answer */
    struct slice octets; /* as IMAP gives them; at most STAGE_BODY_BYTES_MAX, and maybe none */
};
/* An error ends `bodies`, which returns it. */
typedef enum err (*reader_body_fn)(void *user, const struct reader_body *body);

/* What a server says when it is asked whether a message ends after so many octets. */
enum reader_end {
    READER_END_UNKNOWN, /* it does not say */
    READER_END_EARLIER,
    READER_END_LATER,
    READER_END_IN_LINE, /* it ends there, without a line end */
    READER_END_OF_LINE,
};

enum reader_parts {
    READER_PARTS_NONE, /* it is no multipart */
    READER_PARTS_OPEN, /* its closing delimiter is missing */
    READER_PARTS_CLOSED,
};

/* What a body that has come shows of its own end (body_form.h). */
struct reader_form {
    enum reader_parts parts;
    uint32_t text_octets; /* behind the header */
};

/* One message of `measure`. */
struct reader_measure {
    const struct reader_message *message;
    uint32_t octets;         /* not 0 */
    enum reader_end end;     /* the answer */
    uint32_t size;           /* with it: its RFC822.SIZE by now. 0: not known */
    uint32_t text_size;      /* and the size in its BODYSTRUCTURE. 0: not known, as for a multipart */
    struct reader_form form; /* the caller's */
};

/* How the sizes that a server tells compare with its messages. */
struct reader_sizes {
    size_t compared;
    size_t differing;     /* of them */
    size_t estimates;     /* of those: a cut does not explain the difference */
    size_t exact_folders; /* of a sample: those with several messages, all of which have their sizes */
};

enum reader_finding {
    READER_NOTE,    /* the operator should know it */
    READER_PROBLEM, /* something of the account is left out, so that it is switched only by force */
};

/* What all readers are opened with. It is copied; its texts outlast the reader. */
struct reader_options {
    const char *address;
    const char *login; /* the user's name at the source */
    /* Nobody else writes at the source any more: files that it has not recorded yet are listed with the next UIDs, in
     * the order of their times and names. Otherwise they are left out. */
    bool take_unrecorded;
    /* The text is one sentence without the address. It may hold any bytes. */
    void (*report)(void *user, enum reader_finding finding, const char *text);
    void *user;
    struct slice password; /* the user's own there. Empty: the master user logs in */
    uint64_t wait_ms_max;  /* how long it may wait in all for a server that throttles */
};

struct mail_reader;

/* Results lie in the arena that is given. That of `account` outlasts all other calls, and that of `list` outlasts
 * `pop3` and `bodies` for that list. ERR_LIMIT or ERR_NOMEM if it is full. */
struct reader_ops {
    /* It is called first, and once. */
    enum err (*account)(struct mail_reader *r, struct arena *arena, struct reader_account *out, struct buf *why);
    /* Not for a folder that is `noselect`. */
    enum err (*list)(struct mail_reader *r, const struct reader_folder *folder, struct arena *arena,
                     struct reader_list *out, struct buf *why);
    /* Sets `uidl` and `place` in the list of INBOX, right after `list`. The caller has put in the UIDLs that an earlier
     * run has found; a reader for which they are dear keeps those that the source still has. NULL: `list` has set both,
     * or there is no POP3. */
    enum err (*pop3)(struct mail_reader *r, struct reader_list *inbox, struct arena *arena, struct buf *why);
    /* Calls `fn` once for each of these messages of the folder that was listed last, in any order. They are given by
     * rising UID. */
    enum err (*bodies)(struct mail_reader *r, const struct reader_folder *folder,
                       const struct reader_message *const *wanted, size_t n, reader_body_fn fn, void *user,
                       struct buf *why);
    /* The ACL without the owner's line. NULL, or ERR_UNSUPPORTED without a reason: the source tells no rights. */
    enum err (*rights)(struct mail_reader *r, const struct reader_folder *folder, struct arena *arena,
                       struct reader_right **out_rights, size_t *out_n, struct buf *why);
    void (*close)(struct mail_reader *r);
    /* Sets the answers for these messages of the folder that was listed last, which are given by rising UID. NULL: the
     * reader counts sizes itself, and is not told them. */
    enum err (*measure)(struct mail_reader *r, struct reader_measure *io, size_t n, struct buf *why);
};

/* The first member of each reader's own struct. */
struct mail_reader {
    const struct reader_ops *ops;
};

/* For SCOPED; *r may be NULL. */
static inline void mail_reader_close(struct mail_reader **r)
{
    if (*r != NULL) {
        (*r)->ops->close(*r);
    }
}
