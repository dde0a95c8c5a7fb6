#include "deploy/admin/migration/import/acl.h"

#include "proto/mail/rights.h"

/* --- one entry --- */

static enum acl_kind acl_kind_of(struct slice name)
{
    if (slice_iamong(name, "anyone authenticated ")) {
        return ACL_ANYONE;
    }
    if (slice_eq_str(name, "owner")) {
        return ACL_OWNER;
    }
    if (slice_istarts_with(name, "!") || slice_istarts_with(name, "$") || slice_istarts_with(name, "group:") ||
        slice_istarts_with(name, "group=")) {
        return ACL_GROUP;
    }
    if (name.n == 0 || slice_ieq_str(name, "anonymous")) {
        return ACL_STRANGER;
    }
    return ACL_USER;
}

/* A server of RFC 4314 adds the old letter c or d as soon as one of the rights that it stands for is there, so it then
 * means nothing more. Servers disagree on which of the two includes x: neither gives it, and both take it away. */
static uint32_t acl_old_letters_parse(const char *letters, bool negative)
{
    uint32_t rights = 0;
    if (strchr(letters, 'c') != NULL && strpbrk(letters, "kx") == NULL) {
        rights |= RIGHT_CREATE;
    }
    if (strchr(letters, 'd') != NULL && strpbrk(letters, "tex") == NULL) {
        rights |= RIGHT_MARK_DELETED | RIGHT_EXPUNGE;
    }
    if (negative && rights != 0) {
        rights |= RIGHT_DELETE;
    }
    return rights;
}

static uint32_t acl_letters_parse(const char *letters, bool negative)
{
    uint32_t rights = acl_old_letters_parse(letters, negative);
    for (const char *c = letters; *c != '\0'; c++) {
        uint32_t bits;
        if (*c != 'c' && *c != 'd' && rights_parse(slice_make(c, 1), &bits)) {
            rights |= bits;
        }
    }
    return rights;
}

struct acl_entry acl_entry_parse(const struct reader_right *line)
{
    struct acl_entry e = {.identifier = line->identifier, .negative = line->identifier[0] == '-'};
    e.user = line->identifier + e.negative;
    e.global = e.user[0] == '#';
    e.user += e.global;
    e.overrides = e.global || e.user[0] == '!';
    e.kind = acl_kind_of(slice_str(e.user));
    e.rights = acl_letters_parse(line->letters, e.negative);
    return e;
}

bool acl_entry_gives(const struct acl_entry *e)
{
    return (e->kind == ACL_USER || e->kind == ACL_ANYONE) && !e->negative && !e->global;
}

/* --- the whole ACL --- */

static uint32_t acl_entry_allows(const struct acl_entry *e)
{
    if (e->negative) {
        return ~e->rights;
    }
    return e->rights;
}

static uint32_t acl_user_rights(const struct acl_entry *entries, size_t n, const char *user)
{
    uint32_t rights = RIGHTS_ALL;
    for (const struct acl_entry *e = entries; e < entries + n; e++) {
        const bool of_many = e->kind == ACL_ANYONE || e->kind == ACL_GROUP;
        if ((of_many && (e->negative || e->overrides)) || (e->kind == ACL_USER && strcmp(e->user, user) == 0)) {
            rights &= acl_entry_allows(e);
        }
    }
    return rights;
}

static bool acl_user_is_granted(const struct acl_entry *entries, size_t n, const char *user)
{
    for (const struct acl_entry *e = entries; e < entries + n; e++) {
        if (e->kind == ACL_USER && e->granted != 0 && strcmp(e->user, user) == 0) {
            return true;
        }
    }
    return false;
}

/* They reach every user of the domain who gets no rights of its own. */
static uint32_t acl_anyone_rights(const struct acl_entry *entries, size_t n)
{
    uint32_t rights = RIGHTS_ALL;
    for (const struct acl_entry *e = entries; e < entries + n; e++) {
        if (e->kind != ACL_STRANGER && e->kind != ACL_OWNER &&
            !(e->kind == ACL_USER && acl_user_is_granted(entries, n, e->user))) {
            rights &= acl_entry_allows(e);
        }
    }
    /* Cyrus needs "anyone p" for mail to user+folder. We do not, and only few owners may share with anyone. */
    if (rights == RIGHT_POST) {
        return 0;
    }
    return rights;
}

void acl_narrow(struct acl_entry *io_entries, size_t n)
{
    for (struct acl_entry *e = io_entries; e < io_entries + n; e++) {
        e->granted = 0;
        if (e->kind == ACL_USER && acl_entry_gives(e)) {
            e->granted = acl_user_rights(io_entries, n, e->user);
        }
    }
    const uint32_t of_anyone = acl_anyone_rights(io_entries, n);
    for (struct acl_entry *e = io_entries; e < io_entries + n; e++) {
        if (e->kind == ACL_ANYONE && acl_entry_gives(e)) {
            e->granted = of_anyone;
        }
    }
}
