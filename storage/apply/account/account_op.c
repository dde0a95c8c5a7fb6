#include "storage/apply/account/account_op.h"

#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/apply/account/folder_op.h"
#include "storage/apply/account/purge_queue.h"
#include "storage/apply/account/remote_op.h"
#include "storage/mailbox/restorable.h"
#include "storage/mailbox/rights.h"
#include "storage/mailbox/secret.h"
#include "storage/mailbox/subscription.h"

static const struct {
    const char *name;
    uint32_t special_use;
} folders[] = {
    {"INBOX", SPECIAL_USE_NONE},  {"Drafts", SPECIAL_USE_DRAFTS}, {"Sent", SPECIAL_USE_SENT},
    {"Trash", SPECIAL_USE_TRASH}, {"Junk", SPECIAL_USE_JUNK},     {"Archive", SPECIAL_USE_ARCHIVE},
};

#define N_FOLDERS (sizeof(folders) / sizeof(folders[0]))

enum err account_op_check_credentials(const Pb__Credentials *c)
{
    if (c == NULL) {
        return OK;
    }
    size_t bytes = protobuf_c_message_get_packed_size(&c->base);
    if (bytes > SECRET_BYTES_MAX || (bytes > SECRET_PLAIN_BYTES_MAX && c->n_app_passwords == 0)) {
        return ERR_LIMIT;
    }
    return OK;
}

static enum err check_name(const char *name)
{
    if (name[0] == '\0') {
        return ERR_INVAL;
    }
    if (strlen(name) > SECRET_NAME_BYTES_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

/* The credentials of a new account: those of the request, which may come from a backup, with its namespace. */
static const Pb__Credentials *first_credentials(const Pb__OpAccountCreate *req, Pb__Credentials *space)
{
    if (req->folder_namespace == NULL) {
        return req->credentials;
    }
    pb__credentials__init(space);
    if (req->credentials != NULL) {
        *space = *req->credentials;
    }
    space->folder_namespace = req->folder_namespace;
    return space;
}

enum err account_op_check(const Pb__OpAccountCreate *req)
{
    Pb__Credentials first;
    if (req->account == 0) {
        return ERR_INVAL;
    }
    TRY(check_name(req->name));
    if (req->source[0] != '\0') {
        TRY(remote_op_check_source(req->source));
    }
    return account_op_check_credentials(first_credentials(req, &first));
}

/* Packs the credentials (arena memory). */
static enum err pack_credentials(struct op_context *ox, const Pb__Credentials *c, struct slice *out)
{
    *out = slice_make(NULL, 0);
    if (c == NULL) {
        return OK;
    }
    size_t n = protobuf_c_message_get_packed_size(&c->base);
    uint8_t *p = arena_alloc(ox->arena, n);
    TRY_ALLOC(p);
    *out = slice_make(p, protobuf_c_message_pack(&c->base, p));
    return OK;
}

enum err account_op_secret(struct op_context *ox, const struct op_account *a, struct account_secret *out)
{
    struct secret row;
    ProtobufCMessage *credentials;
    TRY(store_required(secret_get(&ox->store, a->id, &row)));
    void *name = arena_dup(ox->arena, row.name.p, row.name.n);
    TRY_ALLOC(name);
    TRY(pb_unpack_stored(&pb__credentials__descriptor, row.credentials, ox->arena, &credentials));
    *out = (struct account_secret){slice_make(name, row.name.n), (const Pb__Credentials *)(const void *)credentials};
    return OK;
}

/* Moves to the first node from this one on where anyone has rights. ERR_NOTFOUND. */
static enum err anyone_seek(struct rights_place *io)
{
    struct rights_row row;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(rights_scan_open(&sc, *io, &row));
    while (row.grantee != GRANTEE_ANYONE) {
        TRY(rights_scan_next(&sc, &row));
    }
    io->node = row.node;
    return OK;
}

/* The rights of anyone were given to the users of one domain, so a name in another one ends them. That needs no folder
 * events: the old domain's users cannot read them any more, and the new one's have never seen the folders. */
static enum err anyone_leave(const struct store *s, struct account_id a, struct slice new_name)
{
    struct rights_place at = {.store = s, .account = a};
    struct rights_totals totals;
    struct secret old;
    enum err e;
    TRY(store_required(secret_get(s, a, &old)));
    if (slice_ieq(mail_address_split(old.name).domain, mail_address_split(new_name).domain)) {
        return OK;
    }
    TRY(rights_totals_get(s, a, &totals));
    while ((e = anyone_seek(&at)) == OK) {
        TRY(rights_put(at, GRANTEE_ANYONE, slice_str(""), 0, &totals));
        TRY(rights_totals_put(s, a, &totals));
    }
    return store_optional(e);
}

enum err account_op_secret_put(struct op_context *ox, struct op_account *a, const struct account_secret *secret)
{
    struct secret row = {.version = a->row.secret_version + 1, .name = secret->name};
    TRY(pack_credentials(ox, secret->credentials, &row.credentials));
    if (ox->head.level >= LEVEL_SHARES) {
        TRY(anyone_leave(&ox->store, a->id, secret->name));
    }
    a->row.secret_version = row.version;
    a->dirty = true;
    ox->changed = true;
    return secret_put(&ox->store, a->id, &row);
}

enum err account_op_secret_amend(struct op_context *ox, const struct op_account *a, const struct account_secret *secret)
{
    struct secret row = {.version = a->row.secret_version, .name = secret->name};
    TRY(pack_credentials(ox, secret->credentials, &row.credentials));
    ox->changed = true;
    return secret_put(&ox->store, a->id, &row);
}

enum err account_op_secret_renewed(struct op_context *ox, const struct op_account *a, struct account_secret *out)
{
    struct account_secret old;
    TRY(account_op_secret(ox, a, &old));
    Pb__Credentials *made = arena_dup(ox->arena, old.credentials, sizeof(*made));
    TRY_ALLOC(made);
    made->since = a->row.secret_version + 1;
    TRY(account_op_check_credentials(made));
    *out = (struct account_secret){old.name, made};
    return OK;
}

enum err account_op_secret_renamed(struct op_context *ox, const struct op_account *a, const char *name,
                                   Pb__DomainRename *by, struct account_secret *out)
{
    TRY(check_name(name));
    TRY(account_op_secret_renewed(ox, a, out));
    const struct slice old_domain = mail_address_split(out->name).domain;
    if (ox->head.level >= LEVEL_DOMAIN_RENAME && !slice_ieq_str(old_domain, mail_address_domain(name))) {
        const bool applies = by != NULL && slice_ieq_str(old_domain, by->other);
        account_op_note_domain_rename(applies ? by : NULL, (Pb__Credentials *)(uintptr_t)out->credentials);
    }
    out->name = slice_str(name);
    return OK;
}

void account_op_note_domain_rename(Pb__DomainRename *rename, Pb__Credentials *io)
{
    io->domain_rename = rename;
    if (account_op_check_credentials(io) != OK) {
        io->domain_rename = NULL;
    }
}

enum err account_op_restorable(struct op_context *ox, uint64_t account, struct op_account **out)
{
    struct op_account *a;
    if (account != ox->head.account.v) {
        return ERR_INVAL;
    }
    TRY(op_account_any(ox, account, &a));
    if (a->row.state != ACCOUNT_RESTORABLE) {
        return ERR_NOTFOUND;
    }
    *out = a;
    return OK;
}

enum err account_op_erase(struct op_context *ox, struct op_account *a)
{
    struct purge_queued q = {.entry_ms = ox->head.entry_ms};
    if (a->row.state == ACCOUNT_RESTORABLE) {
        TRY(restorable_del(&ox->store, a->id));
    }
    a->row.state = ACCOUNT_REMOVED;
    a->dirty = true;
    ox->changed = true;
    return purge_queue_put(&ox->store, a->id, 0, &q);
}

static enum err make_folders(struct op_context *ox, struct op_account *a)
{
    for (size_t i = 0; i < N_FOLDERS; i++) {
        struct op_mailbox *m;
        struct slice name = slice_str(folders[i].name);
        TRY(folder_make(ox, a, 0, name, 0, folders[i].special_use, &m));
        TRY(subscription_add(&ox->store, a->id, &a->row, name, ox->head.level));
        if (i == 0) {
            a->row.inbox = m->id;
        }
    }
    return OK;
}

static enum err make_remote(struct op_context *ox, const struct op_account *a, char *source)
{
    Pb__Remote remote = PB__REMOTE__INIT;
    if (source[0] == '\0' || ox->head.level < LEVEL_MIGRATION) {
        return OK;
    }
    remote.source = source;
    remote.remote = true;
    remote.period = 1;
    return remote_put(&ox->store, a->id, &remote);
}

enum err account_op_make(struct op_context *ox, const Pb__OpAccountCreate *req)
{
    struct account_row row;
    struct op_account *a;
    struct secret secret = {.version = 1, .name = slice_str(req->name)};
    const Pb__Credentials *given = req->credentials;
    Pb__Credentials first = PB__CREDENTIALS__INIT;
    Pb__Credentials with_namespace;
    if (ox->head.level >= LEVEL_NAMESPACES) {
        given = first_credentials(req, &with_namespace);
    }
    if (given != NULL && ox->head.level >= LEVEL_LOGINS) { /* from a backup: versions begin again */
        first = *given;
        first.since = 0;
        first.password_since = 0;
        given = &first;
    }
    if (ox->head.level >= LEVEL_SECURE_ACCOUNT) { /* an older replica keeps the fields that it does not know */
        first.disabled_since = 0;
        first.mail_password_since = 0;
    }
    memset(&row, 0, sizeof(row));
    row.version = ROW_VERSION;
    row.state = ACCOUNT_LIVE;
    row.created_ms = ox->head.entry_ms;
    row.next_email = 1;
    row.next_mailbox = 1;
    row.secret_version = 1;
    row.quota_bytes = req->quota_bytes;
    row.quota_messages = req->quota_messages;
    TRY(op_account_add(ox, req->account, &row, &a));
    TRY(pack_credentials(ox, given, &secret.credentials));
    TRY(secret_put(&ox->store, a->id, &secret));
    TRY(make_remote(ox, a, req->source));
    folder_floor_set(ox, a, req->uidvalidity_floor);
    return make_folders(ox, a);
}
