/* Turns another server's ACL of one folder into rights that give nobody more than it did.
 *
 * Here a user's own rights replace those of anyone, and a user without any has those of anyone. At the source an entry
 * may also take rights away: a negative one (RFC 4314, 2), and in Dovecot an empty one or one for a group, which
 * replaces that of anyone. We do not know who is in a group, so such an entry narrows everybody whom it may concern. */
#pragma once

#include "deploy/admin/readers/mail_reader.h"

enum acl_kind {
    ACL_USER,     /* of the owner's domain */
    ACL_ANYONE,   /* also "authenticated" */
    ACL_GROUP,    /* "$name", "!$name", "group:name" */
    ACL_UNKNOWN,  /* no user has the name, but one of the owner's domain may be meant, or may get it later */
    ACL_REFUSED,  /* a user or anyone, whose rights cannot be stored */
    ACL_STRANGER, /* a name in another domain; "anonymous" */
    ACL_OWNER,
};

struct acl_entry {
    const char *identifier; /* as the source has it */
    enum acl_kind kind;
    bool negative;
    bool global;      /* Dovecot's "#": it goes by the owner's name for the folder, and may not hold for guests */
    bool overrides;   /* it replaces the entries of users too: a global one, and Dovecot's "!$group" */
    const char *user; /* ACL_USER: the bare name. The caller replaces it by the address, or changes the kind */
    uint32_t rights;  /* RIGHT_* bits, as the source has them */
    uint32_t granted; /* by acl_narrow; only users and anyone get any */
};

/* Letters that are no rights here are passed over. */
struct acl_entry acl_entry_parse(const struct reader_right *line);
/* False: it can only take rights away. */
bool acl_entry_gives(const struct acl_entry *e);
/* Sets `granted`, and may be repeated. Of several entries for one grantee, each gets what all of them allow. */
void acl_narrow(struct acl_entry *io_entries, size_t n);
