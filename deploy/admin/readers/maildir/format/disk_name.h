/* The names of folders on disk and in the file of subscriptions. They have no prefix, and are in modified UTF-7 if they
 * are valid as such, else in UTF-8. Pure; results lie in the arena. */
#pragma once

#include "proto/mail/namespace.h"

#define DISK_NAME_SUBSCRIPTIONS "subscriptions"
#define DISK_NAME_SUBSCRIPTIONS_HEADER "V\t2"
#define DISK_NAME_MARKER "pillarbox-export"

struct disk_naming {
    struct folder_namespace ns;
    bool fs; /* A/B; else .A.B */
};

/* The stored name. `between` parts the components. ERR_INVAL: no folder can have it. ERR_NOMEM. */
MUST_CHECK enum err disk_name_decode(struct slice name, uint8_t between, struct folder_namespace ns,
                                     struct arena *arena, const char **out);

struct disk_subscriptions {
    const char **names; /* stored ones, sorted, each once */
    size_t n;
    size_t bad_line; /* the first whose name no folder can have; 0: none */
};

/* Of Dovecot's two forms, or of Courier's, whose names begin with "INBOX.". ERR_NOMEM. */
MUST_CHECK enum err disk_name_subscriptions(struct slice text, bool by_courier, struct disk_naming naming,
                                            struct arena *arena, struct disk_subscriptions *out);

struct disk_name {
    const char *path;         /* below the Maildir; empty for INBOX */
    const char *subscription; /* its line */
    const char *client;       /* as Dovecot's clients and doveadm know it, in UTF-8 */
    bool has_dot;             /* in a component, which Maildir++ cannot tell from two components */
    bool altered;             /* a Maildir cannot have the name itself, so it got another one */
};

/* The path has no component "." or "..", and none that a Maildir needs for itself. ERR_INVAL, ERR_NOMEM. */
MUST_CHECK enum err disk_name_encode(const char *stored, struct disk_naming naming, struct arena *arena,
                                     struct disk_name *out);
/* Whether it is cur, new or tmp. */
bool disk_name_holds_messages(struct slice name);
