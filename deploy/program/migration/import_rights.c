/* The rights of an import. What the source does not tell stays as it is. */
#include "deploy/program/migration/acl.h"
#include "deploy/program/migration/import.h"
#include "deploy/program/verbs/directory/names.h"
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

static enum err login_name_find(struct verb *v, const char *name, const Pb__ResolvedTarget **out)
{
    Pb__ReadResolve req = PB__READ_RESOLVE__INIT;
    ProtobufCMessage *reply;
    req.address = (char *)(uintptr_t)name;
    req.login_name = true;
    TRY(verb_call(v, (struct shard_id){0}, (struct account_id){0}, METHOD_RESOLVE, &req.base, &reply));
    const Pb__ReadResolveResult *found = (const Pb__ReadResolveResult *)(const void *)reply;
    if (found->n_targets == 0 || found->targets[0]->account == 0) {
        return ERR_NOTFOUND;
    }
    *out = found->targets[0];
    return OK;
}

/* A name without a domain is a login name at the source. It may be any customer's, so it is never taken for a local
 * part in the owner's domain. ERR_NOTFOUND. */
static enum err grantee_find(struct verb *v, const char *name, const char **out_address)
{
    const Pb__ResolvedTarget *user;
    if (mail_address_has_at(slice_str(name))) {
        TRY(verb_account_find(v, name, &user));
    } else {
        TRY(login_name_find(v, name, &user));
    }
    *out_address = user->name;
    return OK;
}

static enum err entry_resolve(struct account_job *j, struct acl_entry *io)
{
    const enum err e = grantee_find(j->verb, io->user, &io->user);
    if (e != OK && e != ERR_NOTFOUND && e != ERR_INVAL) {
        return e;
    }
    if (e != OK || strcmp(mail_address_domain(io->user), mail_address_domain(j->ref.name)) != 0) {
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
    if (f->entries == NULL) {
        return ERR_NOMEM;
    }
    for (f->n = 0; f->n < n; f->n++) {
        f->entries[f->n] = acl_entry_parse(&lines[f->n]);
        if (f->entries[f->n].kind == ACL_USER) {
            TRY(entry_resolve(f->job, &f->entries[f->n]));
        }
    }
    acl_narrow(f->entries, f->n);
    return OK;
}

static void entry_loss_tell(const struct folder_rights *f, const struct acl_entry *e)
{
    char has[RIGHTS_TEXT_BYTES];
    char gets[RIGHTS_TEXT_BYTES];
    const char *why = "there are no groups here";
    if (e->kind == ACL_OWNER || (!e->negative && e->granted == e->rights)) {
        return;
    }
    rights_format(e->rights, false, has);
    if (e->negative) {
        why = "there are no negative rights here, so those whom it may concern get less";
    } else if (e->kind == ACL_STRANGER) {
        why = "that is no user of the owner's domain";
    } else if (e->kind == ACL_USER || e->kind == ACL_ANYONE) {
        job_note(f->job, "%s: of the rights '%s' of %s only '%s' are kept, since another entry takes some away",
                 f->folder, has, e->identifier, rights_format(e->granted, false, gets));
        return;
    }
    job_note(f->job, "%s: the rights '%s' of %s are not kept: %s", f->folder, has, e->identifier, why);
}

/* --- the difference --- */

static const char *entry_grantee(const struct acl_entry *e)
{
    return e->kind == ACL_ANYONE ? GRANTEE_ANYONE_NAME : e->user;
}

static uint32_t rights_wanted(const struct folder_rights *f, const char *grantee)
{
    for (size_t i = 0; i < f->n; i++) {
        if (f->entries[i].granted != 0 && strcmp(entry_grantee(&f->entries[i]), grantee) == 0) {
            return f->entries[i].granted;
        }
    }
    return 0;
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

static enum err grantee_sync(const struct folder_rights *f, const char *grantee)
{
    struct account_job *j = f->job;
    const struct share_change change = {
        .folder = f->folder, .identifier = grantee, .rights = rights_wanted(f, grantee)};
    if (j->run->dry_run || change.rights == rights_stored(f, grantee)) {
        return OK;
    }
    const enum err e = shares_set(j->verb->backend, &j->ref, &change, &j->verb->arena);
    if (change.rights != 0 && (e == ERR_LOCKED || e == ERR_LIMIT)) {
        job_note(j, "%s: the rights of %s are not kept: they exceed a limit (see `pillarbox ctl share anyone`)",
                 f->folder, grantee);
        return OK;
    }
    if (e == ERR_NOTFOUND) { /* the folder could not be stored, which is a problem already */
        return OK;
    }
    return e;
}

static enum err folder_rights_sync(struct folder_rights *f, const struct reader_right *lines, size_t n)
{
    TRY(entries_make(f, lines, n));
    for (size_t i = 0; i < f->n_copy; i++) {
        if (rights_wanted(f, f->copy[i].identifier) == 0) {
            TRY(grantee_sync(f, f->copy[i].identifier));
        }
    }
    for (size_t i = 0; i < f->n; i++) {
        entry_loss_tell(f, &f->entries[i]);
        if (f->entries[i].granted != 0) {
            TRY(grantee_sync(f, entry_grantee(&f->entries[i])));
        }
    }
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
                 "its rights cannot be read"));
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
            TRY(job_fail(j, folder_rights_sync(&f, lines, n), f.folder, "its rights cannot be stored"));
        }
    }
    return OK;
}
