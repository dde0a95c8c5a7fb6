/* The passwords of an import: whether the cluster has them already, and what is stored if not. */
#include "deploy/admin/verbs/import/import.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/users/weak_password.h"
#include "frontend/auth/auth.h"
#include "frontend/auth/credentials_hash.h"
#include "proto/base/scope.h"
#include "storage/mailbox/key.h"

#define KEY_FILE_BYTES_MAX 65536
#define WHY_BYTES_MAX 8192

static bool is_password_off(const struct import_entry *e)
{
    return e->password != NULL && strcmp(e->password, IMPORT_PASSWORD_OFF) == 0;
}

static bool has_no_hash(const struct import_entry *e)
{
    return is_password_off(e) || strcmp(e->password, IMPORT_NO_PASSWORD) == 0;
}

/* --- digests --- */

/* The import goes on without a key. Only an update suffers from that. */
static void key_load(struct verb *v, struct verb_import *job)
{
    SCOPED(buf_wipe) struct buf secret;
    SCOPED_BUF(why, WHY_BYTES_MAX);
    buf_init(&secret, KEY_FILE_BYTES_MAX);
    if (v->caller->import_key == NULL) {
        return;
    }
    if (v->caller->import_key(v, !job->dry_run, &secret, &why) == OK) {
        job->key = digest_key_of(slice_trim(buf_slice(&secret)));
    } else if (job->update && !job->dry_run) {
        verb_warn(v,
                  CODED("import.no_key_file diagnosis",
                        "the import cannot recognise unchanged passwords, because its key file is unavailable. Each "
                        "import will "
                        "therefore hash clear-text passwords again. If the imported file has unsalted hashes, they "
                        "will replace "
                        "the stronger hashes that were stored when the users logged in. The key file's error is: %.*s"),
                  (int)why.len, (const char *)buf_slice(&why).p);
    }
}

enum err verb_import_key(struct verb *v, struct verb_import *job)
{
    bool unsalted = false;
    bool off = false;
    for (size_t i = 0; i < job->set.n_entries; i++) {
        unsalted = unsalted || import_entry_at(&job->set, i)->unsalted;
        off = off || is_password_off(import_entry_at(&job->set, i));
    }
    if (off) {
        TRY(verb_require(v, FEATURE_APP_PASSWORDS));
    }
    enum err e = verb_require(v, FEATURE_IMPORT_DIGEST);
    if (e == ERR_UNSUPPORTED) {
        return OK;
    }
    TRY(e);
    job->digests = true;
    if (unsalted) {
        key_load(v, job);
    }
    return OK;
}

static bool can_digest(const struct verb_import *job, const struct import_entry *e)
{
    return job->digests && (!e->unsalted || job->key.id != 0);
}

/* An empty digest takes the place of a stored one, which would be that of another text. */
static enum err digest_add(struct verb *v, const struct verb_import *job, const struct import_entry *e,
                           Pb__Credentials *io)
{
    struct digest_key key = {.id = 0};
    if (e->unsalted) {
        key = job->key;
    }
    if (can_digest(job, e)) {
        return credentials_digest_make(&key, slice_str(e->password), rng_system(), &v->arena, &io->imported);
    }
    if (!job->digests) {
        return OK;
    }
    io->imported = arena_alloc(&v->arena, sizeof(*io->imported));
    TRY_ALLOC(io->imported);
    pb__import_digest__init(io->imported);
    return OK;
}

/* --- comparing --- */

/* Each costs a hash, so only an update looks at a clear password. */
static enum err clear_compare(const struct verb_import *job, const struct import_entry *e, const Pb__Credentials *has,
                              unsigned *io_changes)
{
    if (!job->update) {
        return OK;
    }
    enum err verdict = credentials_verify(has, slice_str(strchr(e->password, '}') + 1));
    if (verdict == ERR_AUTH) {
        *io_changes |= CHANGE_PASSWORD;
        return OK;
    }
    if (verdict == OK && can_digest(job, e)) {
        *io_changes |= CHANGE_DIGEST;
    }
    return verdict;
}

static enum err hash_compare(struct verb *v, const struct import_entry *e, const Pb__Credentials *has,
                             enum digest_match match, unsigned *io_changes)
{
    Pb__Credentials wanted = PB__CREDENTIALS__INIT;
    SCOPED_BUF(text, HASH_TEXT_BYTES_MAX);
    TRY(credentials_export(has, &text));
    if (slice_eq_str(buf_slice(&text), e->password) ||
        (has_no_hash(e) && text.len == 0 && is_password_off(e) == (has->password_off != 0))) {
        return OK;
    }
    if (!has_no_hash(e)) {
        TRY(credentials_import(slice_str(e->password), NULL, &v->arena, &wanted));
    }
    if (match == DIGEST_UNKNOWN && has->argon2id.len > 0 && wanted.crypt.len > 0) {
        *io_changes |= CHANGE_HASH;
    } else {
        *io_changes |= CHANGE_PASSWORD;
    }
    return OK;
}

/* `user passwd --none` is a second factor, which a panel that knows nothing of it must not take away. */
enum err verb_import_password_compare(struct verb *v, const struct verb_import *job, const struct import_entry *e,
                                      const Pb__Credentials *has, unsigned *io_changes)
{
    enum digest_match match = credentials_digest_compare(has->imported, &job->key, slice_str(e->password));
    if (match == DIGEST_SAME || (has->password_off && has->imported == NULL)) {
        return OK;
    }
    if (e->clear) {
        return clear_compare(job, e, has, io_changes);
    }
    return hash_compare(v, e, has, match, io_changes);
}

/* Without a digest, another hash may be that of the same password, or one that was set here. */
enum err verb_import_password_match(struct verb *v, const struct verb_import *job, const struct import_entry *e,
                                    struct shard_id shard, struct account_id account, enum digest_match *out)
{
    const Pb__ReadAccountResult *row = NULL;
    unsigned changes = 0;
    if (e->password != NULL) {
        TRY(store_optional(verb_account_read(v, shard, account, &row)));
    }
    if (row == NULL) {
        *out = DIGEST_SAME;
        return OK;
    }
    const Pb__Credentials *has = row->credentials;
    const enum digest_match match = credentials_digest_compare(has->imported, &job->key, slice_str(e->password));
    if (match != DIGEST_UNKNOWN || (has->password_off && !has_no_hash(e))) {
        *out = match;
        return OK;
    }
    TRY(verb_import_password_compare(v, job, e, has, &changes));
    if ((changes & (CHANGE_PASSWORD | CHANGE_HASH)) == 0) {
        *out = DIGEST_SAME;
    } else if ((changes & CHANGE_PASSWORD) != 0 && has->imported != NULL) {
        *out = DIGEST_OTHER;
    } else {
        *out = DIGEST_UNKNOWN;
    }
    return OK;
}

/* --- writing --- */

enum err verb_import_credentials(struct verb *v, const struct verb_import *job, const struct import_entry *e,
                                 const char *hash, Pb__Credentials **out)
{
    Pb__Credentials *made = arena_alloc(&v->arena, sizeof(*made));
    TRY_ALLOC(made);
    pb__credentials__init(made);
    if (hash == NULL) {
        hash = e->password;
    }
    if (!has_no_hash(e)) {
        TRY(credentials_import(slice_str(hash), NULL, &v->arena, made));
    }
    made->password_off = is_password_off(e);
    TRY(digest_add(v, job, e, made));
    *out = made;
    return OK;
}

/* If the password has changed since it was compared, the next run compares it again. */
static enum err digest_update(struct verb *v, const struct verb_import *job, const struct import_entry *e,
                              const Pb__Credentials *has)
{
    const struct verb_import_found *found = &job->found[e->index];
    Pb__Credentials same = PB__CREDENTIALS__INIT;
    Pb__OpCredentialsSet op = PB__OP_CREDENTIALS_SET__INIT;
    same.argon2id = has->argon2id;
    same.crypt = has->crypt;
    TRY(digest_add(v, job, e, &same));
    op.account = found->account.v;
    op.credentials = &same;
    op.if_version = found->version;
    enum err result = verb_call(v, found->shard, found->account, rpc_credentials_set(&op));
    if (result == ERR_STALE) {
        return OK;
    }
    return result;
}

enum err verb_import_password_update(struct verb *v, const struct verb_import *job, const struct import_entry *e,
                                     const Pb__ReadAccountResult *has)
{
    const struct verb_import_found *found = &job->found[e->index];
    Pb__OpCredentialsSet op = PB__OP_CREDENTIALS_SET__INIT;
    const char *password = "new";
    if ((found->changes & CHANGE_DIGEST) != 0) {
        return digest_update(v, job, e, has->credentials);
    }
    TRY(verb_import_credentials(v, job, e, NULL, &op.credentials));
    op.account = found->account.v;
    if ((found->changes & CHANGE_HASH) != 0) { /* as the same password in another form, which ends no session */
        op.if_version = has->version;
        password = "imported";
    }
    verb_audit(v, has->name, arena_printf(&v->arena, "scheme=%s", credentials_scheme_of(has->credentials).name),
               arena_printf(&v->arena, "scheme=%s password=%s", credentials_scheme_of(op.credentials).name, password));
    return verb_call(v, found->shard, found->account, rpc_credentials_set(&op));
}

void verb_import_weak_passwords_warn(struct verb *v, struct verb_import *job)
{
    uint32_t first_line = 0;
    size_t n = 0;
    for (size_t i = 0; i < job->set.n_entries; i++) {
        const struct import_entry *e = import_entry_at(&job->set, i);
        if (e->clear && !e->bad && (verb_import_changes(job, i) & (CHANGE_USER_NEW | CHANGE_PASSWORD)) != 0 &&
            password_is_weak(slice_str(strchr(e->password, '}') + 1), slice_str(e->address))) {
            if (n == 0) {
                first_line = e->line;
            }
            n++;
        }
    }
    if (n > 0) {
        verb_warn(v,
                  CODED("common_passwords n line",
                        "number of passwords that are easy to guess: %zu; the first is in line %u"),
                  n, first_line);
    }
}
