#include "deploy/program/migration/acl.h"

#include "proto/rpc/rights.h"

static enum acl_kind acl_kind_of(struct slice name)
{
    if (slice_iamong(name, "anyone authenticated ")) {
        return ACL_ANYONE;
    }
    if (slice_eq_str(name, "owner")) {
        return ACL_OWNER;
    }
    if (slice_istarts_with(name, "!")) {
        return ACL_GROUP_OVERRIDE;
    }
    if (slice_istarts_with(name, "$") || slice_istarts_with(name, "group:")) {
        return ACL_GROUP;
    }
    if (name.n == 0 || slice_ieq_str(name, "anonymous")) {
        return ACL_STRANGER;
    }
    return ACL_USER;
}

/* A server of RFC 4314 adds the old letter c or d as soon as one of the rights that it stands for is there. So those
 * two count only where the ACL has none of their new letters. */
static uint32_t acl_letters_parse(const char *letters)
{
    uint32_t rights = 0;
    for (const char *c = letters; *c != '\0'; c++) {
        uint32_t bits;
        if ((*c == 'c' || *c == 'd') && strpbrk(letters, "kxte") != NULL) {
            continue;
        }
        if (rights_parse(slice_make(c, 1), &bits)) {
            rights |= bits;
        }
    }
    return rights;
}

struct acl_entry acl_entry_parse(const struct reader_right *line)
{
    struct acl_entry e = {.identifier = line->identifier, .negative = line->identifier[0] == '-'};
    e.user = line->identifier + e.negative;
    e.kind = acl_kind_of(slice_str(e.user));
    e.rights = acl_letters_parse(line->letters);
    return e;
}

static bool acl_entry_concerns(const struct acl_entry *e, const struct acl_entry *grantee)
{
    switch (e->kind) {
    case ACL_USER:
        return grantee->kind == ACL_ANYONE || strcmp(e->user, grantee->user) == 0;
    case ACL_ANYONE:
    case ACL_GROUP:
        return e->negative || grantee->kind == ACL_ANYONE;
    case ACL_GROUP_OVERRIDE:
        return true;
    case ACL_STRANGER:
    case ACL_OWNER:
        break;
    }
    return false;
}

void acl_narrow(struct acl_entry *io_entries, size_t n)
{
    for (struct acl_entry *grantee = io_entries; grantee < io_entries + n; grantee++) {
        grantee->granted = 0;
        if (grantee->negative || (grantee->kind != ACL_USER && grantee->kind != ACL_ANYONE)) {
            continue;
        }
        grantee->granted = grantee->rights;
        for (const struct acl_entry *e = io_entries; e < io_entries + n; e++) {
            if (acl_entry_concerns(e, grantee)) {
                grantee->granted &= e->negative ? ~e->rights : e->rights;
            }
        }
    }
}
