/* One count of an account's mail at its source (README.md). It blocks, and belongs to one thread. */
#pragma once

#include <sys/stat.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"

/* What the copy has from one place of the source. */
struct count_copied {
    const char *origin; /* as in struct reader_folder */
    uint32_t messages;
    bool skipped; /* the source's options leave the folder out on purpose */
};

struct count_place {
    const char *shown; /* a whole path, or a folder's name in quotes */
    const char *name;  /* for --leave-behind: the path below the Maildir or the home, or the name without quotes */
};

struct count_finding {
    const char *place; /* as it is shown */
    const char *text;  /* a sentence that begins with the place */
    bool allowed;      /* by --leave-behind */
    struct count_finding *next;
};

struct count {
    struct count_copied *copied; /* the count sorts it */
    size_t n_copied;
    bool numbers;     /* the places in `copied` are counted too; else they are taken to be whole */
    bool beside_imap; /* files are counted for an import by IMAP, which may have read stores that `copied` lacks */
    const char *leave_behind; /* patterns of the shell, with commas between them */
    /* The address of another account whose Maildir this directory is, or NULL. The function may be NULL. */
    const char *(*owner_of)(void *user, const char *path, const struct stat *st);
    void *user;
    struct arena *arena;

    /* The result, in the arena and in the order of the places. It has at most 1,000 of each of the two kinds. */
    struct count_finding *findings;
    size_t n_findings[2]; /* by `allowed` */
    const char *note;     /* says what could not be counted, where that is no problem. NULL: nothing */
};

struct imap_client;

/* `pattern` is the source's --maildir. A failure has a reason, and the findings up to it are valid. */
MUST_CHECK enum err count_files(struct count *c, const char *pattern, const char *address, struct buf *why);
/* It leaves the client without an open folder. */
MUST_CHECK enum err count_imap(struct count *c, struct imap_client *client, struct buf *why);

/* --- for these two --- */

void count_begin(struct count *c);
/* NULL: no folder of the copy comes from there. */
const struct count_copied *count_copied_find(const struct count *c, const char *origin);
/* Whether the place need not be counted. `copied` may be NULL. */
bool count_trusts(const struct count *c, const struct count_copied *copied);
bool count_leaves_behind(const struct count *c, struct count_place place);
/* The text follows the place. ERR_NOMEM. */
MUST_CHECK __attribute__((format(printf, 3, 4))) enum err count_report(struct count *c, struct count_place place,
                                                                       const char *format, ...);
/* Reports a place with more messages than the copy has from it. `copied` may be NULL. */
MUST_CHECK enum err count_compare(struct count *c, struct count_place place, size_t messages,
                                  const struct count_copied *copied, const char *advice);
