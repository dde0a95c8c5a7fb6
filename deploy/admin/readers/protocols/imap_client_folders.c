#include "deploy/admin/readers/protocols/imap_client_folders.h"

#include <stdlib.h>

#include "frontend/imap_syntax/imap_utf7.h"
#include "proto/base/bytes.h"
#include "proto/base/explain.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "proto/mail/namespace.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"

#define NAMES_MAX 100000 /* of one LIST or LSUB */
#define NAME_BYTES_MAX 16384
#define CHANGE_TOKEN_BYTES 20

/* A name of LIST or LSUB. */
struct listed_name {
    struct reader_folder folder;
    struct imap_client_folder own;
    size_t unquoted_bytes;
    bool renamed;       /* clients will see another name */
    bool maybe_virtual; /* the server may make it up from the messages of other folders */
};

struct folder_walk {
    struct imap_client *client;
    struct arena *arena;
    struct imap_namespace *namespaces;
    size_t n_namespaces;
    struct folder_namespace names;
    bool subscriptions; /* the responses are those of LSUB */
    size_t n_public;
    struct buf listed; /* of struct listed_name */
};

static void folder_walk_fini(struct folder_walk *w)
{
    buf_fini(&w->listed);
}

/* --- namespaces --- */

/* A server without NAMESPACE tells its separator by LIST "" "" (RFC 3501, 6.3.8). */
static enum err namespaces_take(void *user, const struct imap_response *r)
{
    struct folder_walk *w = user;
    if (w->n_namespaces > 0) {
        return OK;
    }
    if (r->kind == IMAP_RESPONSE_LIST) {
        w->namespaces[w->n_namespaces++].separator = r->listed.separator;
    }
    for (size_t i = 0; r->kind == IMAP_RESPONSE_NAMESPACE && i < r->n; i++) {
        struct imap_namespace *n = &w->namespaces[w->n_namespaces++];
        *n = r->namespaces[i];
        n->prefix = slice_str(arena_slice_str(w->arena, n->prefix));
        TRY_ALLOC(n->prefix.p);
    }
    return OK;
}

/* Of several personal namespaces, clients put their folders into the one without a prefix, or else into the first. */
static const struct imap_namespace *main_namespace(const struct folder_walk *w)
{
    for (size_t i = 0; i < w->n_namespaces; i++) {
        if (w->namespaces[i].kind == IMAP_NAMESPACE_PERSONAL && w->namespaces[i].prefix.n == 0) {
            return &w->namespaces[i];
        }
    }
    return w->namespaces;
}

static enum err namespaces_read(struct folder_walk *w, struct buf *why)
{
    SCOPED_BUF(reason, SOURCE_WHY_BYTES);
    w->namespaces = arena_calloc(w->arena, IMAP_NAMESPACES_MAX, sizeof(*w->namespaces));
    TRY_ALLOC(w->namespaces);
    if ((w->client->offers & OFFERS_NAMESPACE) != 0) {
        TRY(imap_client_run(w->client, "NAMESPACE", NULL, NULL, namespaces_take, w, why));
    } else {
        TRY(imap_client_run(w->client, "LIST", "\"\" \"\"", NULL, namespaces_take, w, why));
    }
    const struct imap_namespace *n = main_namespace(w);
    if (w->n_namespaces == 0 || n->kind != IMAP_NAMESPACE_PERSONAL) {
        return EXPLAIN(why, ERR_HERE(ERR_PROTOCOL), "IMAP: the old server reports no personal namespace");
    }
    char separator[2] = "/";
    if (n->separator != '\0') {
        separator[0] = n->separator;
    }
    const struct server_words prefix = server_words_of(n->prefix);
    if (namespace_parse(prefix.text, separator, &w->names, &reason) != OK) {
        return EXPLAIN(
            why, ERR_INVAL,
            "IMAP: the old server's namespace prefix \"%s\" and separator \"%s\" cannot be used in Pillarbox: %s",
            prefix.text, server_words_of(slice_str(separator)).text, server_words_of(buf_slice(&reason)).text);
    }
    return OK;
}

/* "Other Users" belongs to the namespace "Other Users/" too. */
static bool namespace_has(const struct imap_namespace *n, struct slice name)
{
    struct slice prefix = n->prefix;
    if (prefix.n == name.n + 1 && prefix.p[name.n] == (uint8_t)n->separator) {
        prefix.n--;
    }
    return slice_eq(slice_sub(name, 0, prefix.n), prefix);
}

/* The longest prefix decides. Personal namespaces come first, and so win a tie. */
static const struct imap_namespace *namespace_of_name(const struct folder_walk *w, struct slice name)
{
    const struct imap_namespace *best = NULL;
    for (const struct imap_namespace *n = w->namespaces; n < w->namespaces + w->n_namespaces; n++) {
        if (namespace_has(n, name) && (best == NULL || n->prefix.n > best->prefix.n)) {
            best = n;
        }
    }
    if (best == NULL || slice_ieq_str(name, "INBOX")) {
        return main_namespace(w);
    }
    return best;
}

/* --- names --- */

/* Some servers send UTF-8 unasked, or a name with a bare "&". ERR_INVAL: it is no text. */
static enum err client_name_decode(struct slice sent, char separator, struct buf *out)
{
    enum utf8_stop stop;
    sent.n -= sent.n > 1 && sent.p[sent.n - 1] == (uint8_t)separator;
    if (sent.n == 0 || sent.n > NAME_BYTES_MAX / 4) {
        return ERR_INVAL;
    }
    if (slice_istarts_with(sent, "INBOX") && (sent.n == 5 || sent.p[5] == (uint8_t)separator)) {
        TRY(buf_append_str(out, "INBOX"));
        sent = slice_sub(sent, 5, sent.n);
    }
    size_t begun = out->len;
    enum err e = imap_utf7_decode(sent, out);
    if (e == ERR_INVAL && utf8_valid_bytes(sent, &stop) == sent.n) {
        buf_truncate(out, begun);
        e = buf_append_slice(out, sent);
    }
    TRY(e);
    return buf_append_u8(out, '\0');
}

/* That of the first namespace of other users, if it is a level of its own. */
static enum err shared_prefix_find(const struct folder_walk *w, struct reader_account *io)
{
    SCOPED_BUF(decoded, NAME_BYTES_MAX);
    for (const struct imap_namespace *n = w->namespaces; n < w->namespaces + w->n_namespaces; n++) {
        if (n->kind == IMAP_NAMESPACE_OTHER_USERS && n->prefix.n > 1 &&
            n->prefix.p[n->prefix.n - 1] == (uint8_t)io->separator &&
            client_name_decode(n->prefix, io->separator, &decoded) == OK) {
            io->shared_prefix = arena_printf(w->arena, "%s%c", (const char *)buf_slice(&decoded).p, io->separator);
            TRY_ALLOC(io->shared_prefix);
            break;
        }
        buf_reset(&decoded);
    }
    return OK;
}

/* ERR_INVAL: no folder can have the name. */
static enum err listed_name_make(struct folder_walk *w, const struct imap_response *r, struct listed_name *out)
{
    SCOPED_BUF(decoded, NAME_BYTES_MAX);
    for (size_t i = 0; i < r->mailbox.n; i++) {
        if (r->mailbox.p[i] < ' ') {
            return ERR_INVAL;
        }
    }
    TRY(client_name_decode(r->mailbox, r->listed.separator, &decoded));
    const char *client_name = (const char *)buf_slice(&decoded).p;
    const char *stored = namespace_stored_name(w->names, client_name, w->arena);
    const char *quoted = server_link_quoted(r->mailbox, w->arena);
    if (stored == NULL || quoted == NULL) {
        return ERR_NOMEM;
    }
    const char *shown = namespace_client_name(w->names, stored, w->arena);
    TRY_ALLOC(shown);
    *out = (struct listed_name){
        .folder = {.name = stored, .noselect = r->listed.noselect, .special_use = r->listed.special_use},
        .own = {.quoted_name = quoted},
        .unquoted_bytes = r->listed.unquoted_bytes,
        .renamed = strcmp(shown, client_name) != 0};
    return OK;
}

/* A subscription to another user's folder is the guest's own. */
static enum err listed_name_take(void *user, const struct imap_response *r)
{
    struct folder_walk *w = user;
    struct listed_name name;
    if (r->kind != IMAP_RESPONSE_LIST) {
        return OK;
    }
    const struct imap_namespace *within = namespace_of_name(w, r->mailbox);
    const enum imap_namespace_kind kind = within->kind;
    w->n_public += kind == IMAP_NAMESPACE_PUBLIC && !w->subscriptions && !r->listed.noselect;
    if (kind == IMAP_NAMESPACE_PUBLIC || (kind == IMAP_NAMESPACE_OTHER_USERS && !w->subscriptions)) {
        return OK;
    }
    enum err e = listed_name_make(w, r, &name);
    if (e == ERR_INVAL && !w->subscriptions) {
        source_account_report(w->client->account, READER_PROBLEM,
                              "the folder \"%s\" is left out: its name is not valid", server_words_of(r->mailbox).text);
    }
    if (e == ERR_INVAL) {
        return OK;
    }
    TRY(e);
    name.maybe_virtual = within != main_namespace(w) || r->listed.special_use == SPECIAL_USE_ALL ||
                         r->listed.special_use == SPECIAL_USE_FLAGGED;
    return buf_append(&w->listed, &name, sizeof(name));
}

/* Of folders with one stored name, the one comes first that keeps its name, and then one that has mail. */
static int listed_names_cmp(const void *left, const void *right)
{
    const struct listed_name *a = left;
    const struct listed_name *b = right;
    int order = strcmp(a->folder.name, b->folder.name);
    if (order == 0) {
        order = 2 * (a->folder.noselect - b->folder.noselect) + (a->renamed - b->renamed);
    }
    if (order == 0) {
        order = strcmp(a->own.quoted_name, b->own.quoted_name);
    }
    return order;
}

/* Sorted, in the arena. */
static enum err names_read(struct folder_walk *w, const char *command, const char *options, struct listed_name **out,
                           size_t *out_n, struct buf *why)
{
    buf_reset(&w->listed);
    enum err e = imap_client_run(w->client, command, "\"\" \"*\"", options, listed_name_take, w, why);
    if (e == ERR_LIMIT && w->listed.len == w->listed.limit_bytes) {
        return EXPLAIN(why, e, "IMAP: the response to %s has more than %d names", command, NAMES_MAX);
    }
    TRY(e);
    struct listed_name *names = arena_alloc(w->arena, w->listed.len + sizeof(*names));
    TRY_ALLOC(names);
    *out_n = w->listed.len / sizeof(*names);
    if (*out_n > 0) {
        memcpy(names, buf_slice(&w->listed).p, w->listed.len);
        qsort(names, *out_n, sizeof(*names), listed_names_cmp);
    }
    *out = names;
    return OK;
}

static void folder_add(const struct folder_walk *w, struct listed_name *name, struct reader_account *a)
{
    const struct source_account *account = w->client->account;
    const struct server_words sent = server_words_of(slice_str(name->own.quoted_name));
    if (a->n_folders > 0 && strcmp(a->folders[a->n_folders - 1].name, name->folder.name) == 0) {
        const struct imap_client_folder *kept = a->folders[a->n_folders - 1].own;
        if (!name->folder.noselect && strcmp(kept->quoted_name, name->own.quoted_name) != 0) {
            source_account_report(account, READER_PROBLEM,
                                  "the folder %s is left out: it would get the same name as the folder %s", sent.text,
                                  server_words_of(slice_str(kept->quoted_name)).text);
        }
        return;
    }
    if (name->renamed && !name->folder.noselect) {
        source_account_report(account, READER_NOTE, "the folder %s gets the prefix %s in its imported name", sent.text,
                              a->prefix);
    }
    if (name->maybe_virtual && !name->folder.noselect) { /* only the operator knows that leaving it out loses nothing */
        source_account_report(account, READER_NOTE,
                              "the folder %s may be virtual; if so, hide it on the old server, because otherwise its "
                              "mail is stored twice",
                              sent.text);
    }
    name->folder.own = &name->own;
    name->folder.origin = name->own.quoted_name;
    a->folders[a->n_folders++] = name->folder;
}

/* Without quotes, `Old `, `Old ()` and `Old` are all read as the last. */
static bool may_be_two_folders(const struct listed_name *a, const struct listed_name *b)
{
    return a->unquoted_bytes != b->unquoted_bytes && a->unquoted_bytes != 0 && b->unquoted_bytes != 0 &&
           strcmp(a->own.quoted_name, b->own.quoted_name) == 0;
}

static enum err own_folders_read(struct folder_walk *w, struct reader_account *a, struct buf *why)
{
    const unsigned both = OFFERS_LIST_EXTENDED | OFFERS_SPECIAL_USE;
    const char *options = NULL;
    struct listed_name *names;
    size_t n;
    if ((w->client->offers & both) == both) {
        options = "RETURN (SPECIAL-USE)";
    }
    TRY(names_read(w, "LIST", options, &names, &n, why));
    a->folders = arena_calloc(w->arena, n + 1, sizeof(*a->folders));
    TRY_ALLOC(a->folders);
    for (size_t i = 0; i < n; i++) {
        if (i > 0 && may_be_two_folders(&names[i - 1], &names[i])) {
            source_account_report(w->client->account, READER_PROBLEM,
                                  "a folder is left out: the old server lists two unquoted names that both read as %s",
                                  server_words_of(slice_str(names[i].own.quoted_name)).text);
        }
        folder_add(w, &names[i], a);
    }
    if (w->n_public > 0) {
        source_account_report(w->client->account, READER_NOTE,
                              "public folders are not imported; the account can see %zu of them", w->n_public);
    }
    return OK;
}

static enum err subscribed_names_read(struct folder_walk *w, struct reader_account *a, struct buf *why)
{
    struct listed_name *names;
    size_t n;
    w->subscriptions = true;
    TRY(names_read(w, "LSUB", NULL, &names, &n, why));
    a->subscriptions = arena_calloc(w->arena, n + 1, sizeof(*a->subscriptions));
    TRY_ALLOC(a->subscriptions);
    for (size_t i = 0; i < n; i++) {
        if (i == 0 || strcmp(names[i - 1].folder.name, names[i].folder.name) != 0) {
            a->subscriptions[a->n_subscriptions++] = names[i].folder.name;
        }
    }
    return OK;
}

/* --- STATUS --- */

struct status_batch {
    struct arena *arena;
    struct reader_folder *folders;
    size_t n;
    struct backoff_retries retries; /* since the last answer */
};

static enum err status_keep(struct reader_folder *folder, const struct imap_counts *counts, struct arena *arena)
{
    struct imap_client_folder *own = folder->own;
    uint8_t change_token[CHANGE_TOKEN_BYTES];
    folder->messages = counts->messages;
    own->uidnext = counts->uidnext;
    own->has_status = true;
    if (counts->highestmodseq == 0 || counts->uidvalidity == 0) {
        return OK;
    }
    put_le32(change_token, counts->uidvalidity);
    put_le32(change_token + 4, counts->uidnext);
    put_le32(change_token + 8, counts->messages);
    put_le64(change_token + 12, counts->highestmodseq);
    const void *copy = arena_dup(arena, change_token, sizeof(change_token));
    TRY_ALLOC(copy);
    folder->change_token = slice_make(copy, sizeof(change_token));
    return OK;
}

static enum err status_take(void *user, const struct imap_response *r)
{
    struct status_batch *b = user;
    SCOPED_ARENA(arena, NAME_BYTES_MAX);
    const char *quoted = server_link_quoted(r->mailbox, &arena);
    for (size_t i = 0; r->kind == IMAP_RESPONSE_STATUS && quoted != NULL && i < b->n; i++) {
        const struct imap_client_folder *own = b->folders[i].own;
        if (strcmp(own->quoted_name, quoted) == 0 && !own->has_status) {
            b->retries = (struct backoff_retries){0};
            return status_keep(&b->folders[i], &r->counts, b->arena);
        }
    }
    return OK;
}

static enum err status_batch_ask(struct imap_client *c, struct status_batch *b, struct buf *why)
{
    const char *items = "(MESSAGES UIDNEXT UIDVALIDITY)";
    if ((c->offers & OFFERS_CONDSTORE) != 0) {
        items = "(MESSAGES UIDNEXT UIDVALIDITY HIGHESTMODSEQ)";
    }
    for (size_t i = 0; i < b->n; i++) {
        const struct imap_client_folder *own = b->folders[i].own;
        if (!b->folders[i].noselect && !own->has_status) {
            TRY(imap_client_queue(c, "STATUS", own->quoted_name, items));
        }
    }
    return imap_client_await(c, status_take, b, why);
}

/* A folder whose STATUS is refused has no change token, and EXAMINE will tell what is wrong with it. */
static enum err status_batch_read(struct imap_client *c, struct status_batch *b, struct buf *why)
{
    const size_t why_bytes = why->len;
    enum err e;
    do {
        TRY(imap_client_connect(c, why));
        e = status_batch_ask(c, b, why);
    } while (imap_client_retries(c, e, &b->retries, why, why_bytes));
    return e;
}

/* Opening INBOX shows that the master user may read the account. It also shows whether MODSEQ lasts: a Dovecot with its
 * index in memory tells a HIGHESTMODSEQ in STATUS that does not follow the flags. */
static enum err inbox_try(struct imap_client *c, struct reader_account *a, struct buf *why)
{
    const struct imap_client_folder *inbox = NULL;
    for (size_t i = 0; i < a->n_folders; i++) {
        if (strcmp(a->folders[i].name, "INBOX") == 0 && !a->folders[i].noselect) {
            inbox = a->folders[i].own;
        }
    }
    if (inbox == NULL) {
        return EXPLAIN(why, ERR_UNAVAILABLE, "IMAP: the server lists no INBOX" MASTER_RIGHTS_HINT);
    }
    const enum err e = imap_client_examine(c, inbox->quoted_name, why);
    if (e == ERR_UNAVAILABLE && c->refused) {
        return EXPLAIN(why, e, MASTER_RIGHTS_HINT);
    }
    TRY(e);
    for (size_t i = 0; c->folder.counts.highestmodseq == 0 && i < a->n_folders; i++) {
        a->folders[i].change_token.n = 0;
    }
    return OK;
}

enum err imap_client_folders(struct imap_client *c, struct arena *arena, struct reader_account *out, struct buf *why)
{
    struct reader_account a = {.prefix = NULL};
    SCOPED(folder_walk_fini) struct folder_walk w = {.client = c, .arena = arena};
    buf_init(&w.listed, NAMES_MAX * sizeof(struct listed_name));
    TRY(imap_client_connect(c, why));
    TRY(namespaces_read(&w, why));
    a.prefix = namespace_prefix(w.names);
    a.separator = namespace_separator(w.names)[0];
    TRY(shared_prefix_find(&w, &a));
    TRY(own_folders_read(&w, &a, why));
    TRY(subscribed_names_read(&w, &a, why));
    for (size_t i = 0; i < a.n_folders; i += IMAP_CLIENT_PIPELINE_MAX) {
        struct status_batch b = {arena, a.folders + i, size_min(a.n_folders - i, IMAP_CLIENT_PIPELINE_MAX)};
        TRY(status_batch_read(c, &b, why));
    }
    TRY(inbox_try(c, &a, why));
    *out = a;
    return OK;
}

/* --- GETACL --- */

struct acl_answer {
    const struct source_account *account;
    struct arena *arena;
    struct reader_right *rights; /* NULL until the response has come */
    size_t n;
    bool by_courier; /* which gives all rights on each folder to its group "administrators" */
};

/* Dovecot also calls the owner "owner", and marks global entries by "#". Cyrus leaves out its default domain. */
static bool names_owner_or_master(const struct source_account *a, const char *identifier)
{
    const struct reader_options *o = &a->options;
    struct slice name = slice_str(identifier + (identifier[0] == '#'));
    return slice_eq_str(name, "owner") || slice_ieq_str(name, o->login) || slice_ieq_str(name, o->address) ||
           slice_ieq(name, mail_address_split(slice_str(o->login)).local) ||
           (slice_eq_str(name, a->source->user) && !mail_address_has_at(name));
}

static enum err acl_take(void *user, const struct imap_response *r)
{
    struct acl_answer *a = user;
    if (r->kind != IMAP_RESPONSE_ACL || a->rights != NULL) {
        return OK;
    }
    a->rights = arena_calloc(a->arena, r->n + 1, sizeof(*a->rights));
    TRY_ALLOC(a->rights);
    for (const struct reader_right *right = r->rights; right < r->rights + r->n; right++) {
        if (names_owner_or_master(a->account, right->identifier) ||
            (a->by_courier && strcmp(right->identifier, "administrators") == 0)) {
            continue;
        }
        struct reader_right *copy = &a->rights[a->n++];
        *copy =
            (struct reader_right){arena_strdup(a->arena, right->identifier), arena_strdup(a->arena, right->letters)};
        if (copy->identifier == NULL || copy->letters == NULL) {
            return ERR_NOMEM;
        }
    }
    return OK;
}

enum err imap_client_rights(struct imap_client *c, const struct reader_folder *folder, struct arena *arena,
                            struct reader_right **out_rights, size_t *out_n, struct buf *why)
{
    const struct imap_client_folder *own = folder->own;
    struct acl_answer a = {.account = c->account, .arena = arena};
    if (c->link.dial == NULL) {
        c->folder.name = NULL; /* the new connection has no open folder */
    }
    TRY(imap_client_connect(c, why));
    if ((c->offers & OFFERS_ACL) == 0) {
        return ERR_UNSUPPORTED;
    }
    a.by_courier = (c->offers & OFFERS_COURIER_ACL) != 0;
    if (!folder->noselect) {
        TRY(imap_client_run(c, "GETACL", own->quoted_name, NULL, acl_take, &a, why));
    }
    if (!folder->noselect && a.rights == NULL) {
        return EXPLAIN(why, ERR_HERE(ERR_PROTOCOL), "IMAP: the answer to GETACL contains no access rights");
    }
    *out_rights = a.rights;
    *out_n = a.n;
    return OK;
}
