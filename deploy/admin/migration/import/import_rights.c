/* The rights of an import. What the source does not tell stays as it is. */
#include "deploy/admin/migration/import/acl.h"
#include "deploy/admin/migration/import/import.h"
#include "deploy/admin/verbs/logins/login_names.h"
#include "frontend/backend/shares.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define ACL_ENTRIES_MAX 2000

struct folder_rights {
    struct account_job *job;
    const char *folder;
    struct acl_entry *entries;
    size_t n;
    const struct share_right *copy; /* of this folder */
    size_t n_copy;
};

/* --- who is meant --- */

/* A name without a domain is a login name at the source. It may be any customer's, so it is never taken for a local
 * part in the owner's domain. */
static enum err entry_resolve(struct account_job *j, struct acl_entry *io)
{
    const Pb__ResolvedTarget *user;
    const enum err e = verb_login_user_find(j->verb, io->user, &user);
    if (e == ERR_NOTFOUND || e == ERR_INVAL) {
        io->kind = ACL_UNKNOWN;
        return OK;
    }
    TRY(e);
    io->user = user->name;
    if (strcmp(mail_address_domain(io->user), mail_address_domain(j->ref.name)) != 0) {
        io->kind = ACL_STRANGER;
    } else if (strcmp(io->user, j->ref.name) == 0) {
        io->kind = ACL_OWNER;
    }
    return OK;
}

static enum err entries_make(struct folder_rights *f, const struct reader_right *lines, size_t n)
{
    if (n > ACL_ENTRIES_MAX) {
        return ERR_LIMIT;
    }
    f->entries = arena_calloc(&f->job->verb->arena, n + 1, sizeof(*f->entries));
    TRY_ALLOC(f->entries);
    for (f->n = 0; f->n < n; f->n++) {
        f->entries[f->n] = acl_entry_parse(&lines[f->n]);
        if (f->entries[f->n].kind == ACL_USER) {
            TRY(entry_resolve(f->job, &f->entries[f->n]));
        }
    }
    return OK;
}

/* --- the difference --- */

static const char *entry_grantee(const struct acl_entry *e)
{
    if (e->kind == ACL_ANYONE) {
        return GRANTEE_ANYONE_NAME;
    }
    return e->user;
}

static bool acl_has_grantee(const struct folder_rights *f, const char *grantee)
{
    for (const struct acl_entry *e = f->entries; e < f->entries + f->n; e++) {
        if (acl_entry_gives(e) && strcmp(entry_grantee(e), grantee) == 0) {
            return true;
        }
    }
    return false;
}

static uint32_t rights_stored(const struct folder_rights *f, const char *grantee)
{
    for (size_t i = 0; i < f->n_copy; i++) {
        if (strcmp(f->copy[i].identifier, grantee) == 0) {
            return f->copy[i].rights;
        }
    }
    return 0;
}

static enum err rights_store(const struct folder_rights *f, const char *grantee, uint32_t rights)
{
    struct account_job *j = f->job;
    const struct share_change change = {.folder = f->folder, .identifier = grantee, .rights = rights};
    if (j->run->dry_run || rights == rights_stored(f, grantee)) {
        return OK;
    }
    const enum err e = shares_set(j->verb->backend, &j->ref, &change, &j->verb->arena);
    if (e == ERR_NOTFOUND) { /* the folder could not be stored, which is a problem already */
        return OK;
    }
    return e;
}

/* A grantee whose rights are refused loses those of earlier runs, which may be more. */
static enum err entries_store(struct folder_rights *f, enum acl_kind kind)
{
    acl_narrow(f->entries, f->n);
    for (struct acl_entry *entry = f->entries; entry < f->entries + f->n; entry++) {
        if (entry->kind != kind || !acl_entry_gives(entry)) {
            continue;
        }
        enum err e = rights_store(f, entry_grantee(entry), entry->granted);
        if (e == ERR_LOCKED || e == ERR_LIMIT) {
            e = rights_store(f, entry_grantee(entry), 0);
            entry->kind = ACL_REFUSED;
            entry->granted = 0;
        }
        TRY(e);
    }
    return OK;
}

static enum err withdrawn_rights_remove(const struct folder_rights *f)
{
    for (size_t i = 0; i < f->n_copy; i++) {
        if (!acl_has_grantee(f, f->copy[i].identifier)) {
            TRY(rights_store(f, f->copy[i].identifier, 0));
        }
    }
    return OK;
}

/* --- what is lost --- */

static const char *entry_loss_reason(const struct acl_entry *e)
{
    static const char *const reasons[] = {
        [ACL_USER] = "another ACL entry revokes them",
        [ACL_ANYONE] = "another ACL entry revokes them for some users",
        [ACL_GROUP] = "groups are not supported",
        [ACL_UNKNOWN] = "no user has that address or login name",
        [ACL_REFUSED] =
            "they exceed a limit of sharing (for the identifier `anyone`, see `pillarbox ctl share anyone`)",
        [ACL_STRANGER] = "the grantee is not a user of the owner's domain",
        [ACL_OWNER] = "the owner always has all rights in Pillarbox",
    };
    if (e->negative) {
        return "negative rights are not supported, so the users whom they may affect get fewer rights";
    }
    if (e->global) {
        return "global ACLs are not supported";
    }
    if (e->kind == ACL_ANYONE && e->rights == RIGHT_POST) {
        return "delivery to user+folder needs no rights in Pillarbox";
    }
    return reasons[e->kind];
}

static void entry_loss_tell(const struct folder_rights *f, const struct acl_entry *e, uint32_t of_anyone)
{
    char letters[RIGHTS_TEXT_BYTES];
    if (e->kind != ACL_OWNER && e->granted != e->rights) {
        job_note(f->job, "%s: the rights '%s' of %s are not kept: %s", f->folder,
                 rights_format(e->rights & ~e->granted, false, letters), e->identifier, entry_loss_reason(e));
    }
    if (e->kind == ACL_USER && e->granted != 0 && (of_anyone & ~e->granted) != 0) {
        job_note(f->job,
                 "%s: %s does not get the rights '%s' that are granted to `anyone`, because a user's own ACL entry "
                 "replaces the entry for `anyone`",
                 f->folder, e->identifier, rights_format(of_anyone & ~e->granted, false, letters));
    }
}

static void losses_tell(const struct folder_rights *f)
{
    uint32_t of_anyone = 0;
    for (size_t i = 0; i < f->n; i++) {
        if (f->entries[i].kind == ACL_ANYONE) {
            of_anyone |= f->entries[i].granted;
        }
    }
    for (size_t i = 0; i < f->n; i++) {
        entry_loss_tell(f, &f->entries[i], of_anyone);
    }
}

/* --- the folders --- */

/* Anyone comes last, because its rights also reach the users whose own were refused. */
static enum err folder_rights_sync(struct folder_rights *f, const struct reader_right *lines, size_t n)
{
    TRY(entries_make(f, lines, n));
    TRY(withdrawn_rights_remove(f));
    TRY(entries_store(f, ACL_USER));
    TRY(entries_store(f, ACL_ANYONE));
    losses_tell(f);
    return OK;
}

/* The rights of one folder lie together. */
static void folder_copy_find(struct folder_rights *f, const struct share_right *all, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(all[i].folder, f->folder) == 0 && f->n_copy++ == 0) {
            f->copy = &all[i];
        }
    }
}

enum err import_rights(struct import *im)
{
    struct account_job *j = im->job;
    struct share_right *all;
    size_t n_all;
    if (j->source->ops->rights == NULL) {
        return OK;
    }
    TRY(job_fail(j, shares_get(j->verb->backend, &j->ref, NULL, &j->arena, &all, &n_all), NULL,
                 "the account's access rights cannot be read"));
    for (size_t i = 0; i < j->at_source.n_folders; i++, arena_reset(&j->verb->arena)) {
        const struct reader_folder *folder = &j->at_source.folders[i];
        struct folder_rights f = {.job = j, .folder = folder->name};
        struct reader_right *lines;
        size_t n;
        SCOPED_BUF(why, JOB_WHY_BYTES_MAX);
        if (folder->noselect) {
            continue;
        }
        const enum err e = j->source->ops->rights(j->source, folder, &j->verb->arena, &lines, &n, &why);
        if (e == ERR_UNSUPPORTED) {
            return OK;
        }
        if (job_fail_why(j, e, f.folder, &why) == OK) {
            folder_copy_find(&f, all, n_all);
            TRY(job_fail(j, folder_rights_sync(&f, lines, n), f.folder, "the folder's access rights cannot be stored"));
        }
    }
    return OK;
}
