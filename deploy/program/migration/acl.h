/* Turns another server's ACL of one folder into rights that give nobody more than it did.
 *
 * Here a user has its own rights and those of anyone. At the source an entry may also take rights away: a negative one
 * (RFC 4314, 2), and in Dovecot one for a user or a group, which replaces that of anyone. We do not know who is in a
 * group, so such an entry narrows everybody whom it may concern. */
#ifndef DEPLOY_PROGRAM_MIGRATION_ACL_H
#define DEPLOY_PROGRAM_MIGRATION_ACL_H

#include "deploy/program/migration/mail_reader.h"

#ifdef __cplusplus
extern "C" {
#endif

enum acl_kind {
    ACL_USER,           /* of the owner's domain */
    ACL_ANYONE,         /* also "authenticated" */
    ACL_GROUP,          /* "$name", "group:name" */
    ACL_GROUP_OVERRIDE, /* Dovecot's "!$name", which replaces the entries of users too */
    ACL_STRANGER,       /* a user of another domain, or one whom we do not have; "anonymous" */
    ACL_OWNER,
};

struct acl_entry {
    const char *identifier; /* as the source has it */
    enum acl_kind kind;
    bool negative;
    const char *user; /* ACL_USER: the name without "-". The caller replaces it by the address, or changes the kind */
    uint32_t rights;  /* RIGHT_* bits, as the source has them */
    uint32_t granted; /* by acl_narrow; only users and anyone get any */
};

/* Letters that are no rights here are passed over. */
struct acl_entry acl_entry_parse(const struct reader_right *line);
/* Sets `granted`. Of several entries for one grantee, each gets what all of them allow. */
void acl_narrow(struct acl_entry *io_entries, size_t n);

#ifdef __cplusplus
}
#endif

#endif /* DEPLOY_PROGRAM_MIGRATION_ACL_H */
