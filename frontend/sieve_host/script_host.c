#include "frontend/sieve_host/script_host.h"

#include "frontend/backend/dot_levels.h"
#include "frontend/backend/metadata.h"
#include "frontend/backend/share_name.h"
#include "frontend/backend/share_spelling.h"
#include "frontend/backend/shares.h"
#include "frontend/mail/identity.h"
#include "frontend/sieve_host/script_dup_records.h"
#include "frontend/sieve_host/script_slot.h"
#include "frontend/sieve_host/script_store.h"
#include "proto/base/clock.h"
#include "proto/base/scope.h"
#include "proto/mail/rights.h"

/* A loop over the parts of a message could ask without end. */
#define CALLS_MAX 1000

/* Counts a call, and gives its text as a string. A text with a NUL names nothing. */
static enum err question_begin(struct script_host *h, struct slice text, char **out)
{
    if (++h->calls > CALLS_MAX) {
        return ERR_LIMIT;
    }
    TRY(script_slot_expect(0)); /* the run's memory is kept while storage answers */
    if (slice_find(text, '\0') < text.n) {
        return ERR_NOTFOUND;
    }
    *out = arena_slice_str(h->arena, text);
    TRY_ALLOC(*out);
    return OK;
}

static enum err answer_script(void *user, enum sieve_location location, struct slice name, struct slice *out_program)
{
    struct script_host *h = user;
    struct sieve_script script;
    char *text;
    TRY(question_begin(h, name, &text));
    if (!script_name_is_valid(name)) {
        return ERR_NOTFOUND;
    }
    if (location == SIEVE_GLOBAL) {
        TRY(script_store_load_global(h->backend, h->account, text, h->arena, &script));
    } else {
        TRY(script_store_load(h->backend, h->account, text, h->arena, &script));
    }
    *out_program = script.program;
    return OK;
}

/* --- folders --- */

static enum err find_with_slashes(struct script_host *h, char *name, struct folder *out)
{
    const size_t prefix = strlen("INBOX/");
    for (char *dot = strchr(name, '.'); dot != NULL; dot = strchr(dot, '.')) {
        *dot = '/';
    }
    enum err e = folders_find_named(h->backend, h->account, name, h->arena, out);
    if (e != ERR_NOTFOUND || !slice_istarts_with(slice_str(name), "INBOX/")) {
        return e;
    }
    return folders_find_named(h->backend, h->account, name + prefix, h->arena, out);
}

static enum err find_own(struct script_host *h, char *name, struct folder *out)
{
    enum err e = folders_find_named(h->backend, h->account, name, h->arena, out);
    bool foreign = strchr(name, '.') != NULL || slice_istarts_with(slice_str(name), "INBOX/");
    if (e != ERR_NOTFOUND || !foreign) {
        return e;
    }
    return find_with_slashes(h, name, out);
}

static enum err find_shared(struct script_host *h, const struct account_ref *owner, const char *name,
                            struct folder *out)
{
    struct folder found;
    TRY(folders_find_named(h->backend, owner, name, h->arena, &found));
    if ((found.rights & h->share_right) == 0) {
        return ERR_NOTFOUND;
    }
    *out = found;
    return OK;
}

/* A script keeps the address that a share's owner had when it was written. e: of the search by today's addresses. */
static enum err or_by_alias(struct script_host *h, const struct account_ref *user, enum err e, const char *name,
                            struct account_ref **out_account, const char **out_folder)
{
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return share_name_locate_alias(h->backend, user, h->shared_prefix, name, h->arena, out_account, out_folder);
}

static enum err find_as(struct script_host *h, struct account_ref *user, char *name, struct account_ref **out_account,
                        struct folder *out)
{
    struct account_ref *account;
    const char *within;
    enum err e = share_name_locate(h->backend, user, h->shared_prefix, name, h->arena, &account, &within);
    TRY(or_by_alias(h, user, e, name, &account, &within));
    TRY(account == user ? find_own(h, name, out) : find_shared(h, account, within, out));
    *out_account = account == user ? h->account : account;
    return OK;
}

/* The account's name is as old as the look-up of the recipient, and its domain may have been renamed since. */
enum err script_host_find_folder(struct script_host *h, struct slice name, struct account_ref **out_account,
                                 struct folder *out)
{
    struct account_ref *renamed;
    struct share_name parts;
    char *text;
    TRY(question_begin(h, name, &text));
    enum err e = find_as(h, h->account, text, out_account, out);
    if (e != ERR_NOTFOUND || !share_name_split(h->shared_prefix, text, &parts)) {
        return e;
    }
    TRY(shares_guest_renamed(h->backend, h->account, h->arena, &renamed));
    return find_as(h, renamed, text, out_account, out);
}

enum err script_host_create_shared(struct script_host *h, const char *name, bool may_share, bool *out_shared,
                                   struct account_ref **out_account, struct folder *out)
{
    Pb__OpMailboxCreate op = PB__OP_MAILBOX_CREATE__INIT;
    const char *within;
    SCOPED_REPLY(reply);
    if (dot_level_is_in(name)) {
        return ERR_NOTFOUND;
    }
    enum err e = share_name_locate_new(h->backend, h->account, h->shared_prefix, name, h->arena, out_account, &within);
    TRY(or_by_alias(h, h->account, e, name, out_account, &within));
    *out_shared = *out_account != h->account;
    if (!*out_shared) {
        return OK;
    }
    if (!may_share) {
        return ERR_NOTFOUND;
    }
    op.account = (*out_account)->id.v;
    op.needed_rights = h->share_right;
    op.name = (char *)(uintptr_t)within;
    e = backend_account_call(h->backend, *out_account, rpc_mailbox_create(&op, NULL), slice_make(NULL, 0), h->arena,
                             &reply);
    if (e == ERR_PERM || e == ERR_LIMIT || e == ERR_INVAL) {
        return ERR_NOTFOUND;
    }
    if (e != OK && e != ERR_EXISTS) {
        return e;
    }
    return find_shared(h, *out_account, within, out);
}

/* The script knows a share by its name with the prefix. */
static enum err find_by_name(struct script_host *h, struct slice name, struct folder *out)
{
    struct account_ref *account;
    TRY(script_host_find_folder(h, name, &account, out));
    if (account != h->account) {
        out->name = arena_slice_str(h->arena, name);
    }
    TRY_ALLOC(out->name);
    return OK;
}

static enum err find_folder_by(struct script_host *h, enum sieve_mailbox_by by, struct slice text, struct folder *out)
{
    struct slice rest = slice_sub(text, 1, text.n); /* behind the backslash of a use, or the letter of an id */
    struct u128 id;
    char *checked;
    if (by == SIEVE_BY_NAME) {
        return find_by_name(h, text, out);
    }
    TRY(question_begin(h, text, &checked));
    if (by == SIEVE_BY_SPECIAL_USE) {
        return folders_find_use(h->backend, h->account, folders_use_of(rest), h->arena, out);
    }
    if (checked[0] != 'F' || u128_from_hex(rest, &id) != OK) {
        return ERR_NOTFOUND;
    }
    return folders_find_id(h->backend, h->account, slice_make(id.b, sizeof(id.b)), h->arena, out);
}

static enum err answer_mailbox(void *user, enum sieve_mailbox_by by, struct slice text, struct sieve_mailbox *out)
{
    struct folder found;
    TRY(find_folder_by(user, by, text, &found));
    *out = (struct sieve_mailbox){.name = found.name, .special_use = folders_use_name(found.use)};
    return OK;
}

static const char *answer_stored_name(void *user, const char *name, struct arena *arena)
{
    const struct script_host *h = user;
    char *stored = namespace_stored_name(h->account->names, name, arena);
    if (stored != NULL && h->account->names.dot_separator) {
        share_spelling_unescape(h->shared_prefix, stored);
    }
    return stored;
}

static const char *answer_client_name(void *user, const char *name, struct arena *arena)
{
    const struct script_host *h = user;
    return namespace_client_name(h->account->names, name, arena);
}

/* --- the rest --- */

static enum err answer_metadata(void *user, struct slice mailbox, struct slice entry, struct slice *out_value)
{
    struct script_host *h = user;
    char *text;
    TRY(question_begin(h, entry, &text));
    enum err e = metadata_get(h->backend, h->account, mailbox, entry, h->arena, out_value);
    if (e == ERR_INVAL) { /* nothing can have such a name */
        return ERR_NOTFOUND;
    }
    return e;
}

static enum err answer_dup_record(void *user, struct slice key)
{
    struct script_host *h = user;
    uint32_t count = 1;
    char *none;
    TRY(question_begin(h, slice_str(""), &none));
    if (!h->dup_records_known) {
        TRY(script_dup_records_read(h->backend, h->account, key, &count));
    }
    if (count == 0) {
        h->dup_record_missed = true;
        return ERR_NOTFOUND;
    }
    return OK;
}

/* An alias for a whole team is nobody's own: mail to it must not get a vacation reply from each member. */
static enum err answer_identity(void *user, struct slice address)
{
    struct script_host *h = user;
    enum identity identity;
    char *text;
    TRY(question_begin(h, address, &text));
    TRY(identity_find(h->backend, h->account, text, &identity));
    if (identity != IDENTITY_OWN) {
        return ERR_NOTFOUND;
    }
    return OK;
}

static enum err answer_detail(void *user, struct slice local, struct slice domain, size_t *out_at)
{
    struct script_host *h = user;
    return script_details_find(&h->details, h->backend, h->account->name, local, domain, h->arena, out_at);
}

static enum err answer_main_domain(void *user, struct slice local, struct slice domain, struct slice *out)
{
    struct script_host *h = user;
    return script_alias_domains_follow(&h->alias_domains, h->backend, h->account->name, local, domain, h->arena, out);
}

void script_host_init(struct script_host *h, struct backend *b, struct account_ref *a, const char *shared_prefix,
                      struct arena *arena)
{
    *h = (struct script_host){
        .backend = b, .account = a, .shared_prefix = shared_prefix, .share_right = RIGHT_POST, .arena = arena};
    h->host = (struct sieve_host){.user = h,
                                  .script = answer_script,
                                  .mailbox = answer_mailbox,
                                  .metadata = answer_metadata,
                                  .dup_record = answer_dup_record,
                                  .identity = answer_identity,
                                  .detail = answer_detail,
                                  .main_domain = answer_main_domain,
                                  .stored_name = answer_stored_name,
                                  .client_name = answer_client_name,
                                  .pause = script_slot_pause};
}

struct sieve_facts script_host_facts(const struct script_host *h)
{
    return (struct sieve_facts){.occasion = SIEVE_AT_DELIVERY,
                                .from = "",
                                .to = "",
                                .owner = h->account->name,
                                .login = "",
                                .hostname = "",
                                .authserv_id = "",
                                .remote_host = "",
                                .remote_ip = "",
                                .unique = "",
                                .now_s = clock_wall_s(clock_system()),
                                .flags = "",
                                .cause = "",
                                .mailbox = "",
                                .changed_flags = ""};
}
