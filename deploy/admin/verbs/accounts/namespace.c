#include "deploy/admin/verbs/accounts/namespace.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/accounts/mailboxes.h"
#include "proto/base/scope.h"

#define WHY_BYTES_MAX 256
#define CHILDREN_BYTES_MAX ((size_t)256 * 1024 * 1024)

/* --- parameters and results --- */

enum err verb_namespace_options(struct verb *v, struct folder_namespace *io)
{
    const char *prefix = verb_text(v, "prefix");
    const char *separator = verb_text(v, "separator");
    SCOPED_BUF(why, WHY_BYTES_MAX);
    if (separator == NULL && prefix != NULL && slice_istarts_with(slice_str(prefix), "INBOX.")) {
        separator = ".";
    } else if (separator == NULL && prefix != NULL && slice_istarts_with(slice_str(prefix), "INBOX/")) {
        separator = "/";
    } else if (separator == NULL) {
        separator = namespace_separator(*io);
    }
    if (prefix == NULL) {
        prefix = namespace_prefix((struct folder_namespace){io->inbox_prefix, strcmp(separator, ".") == 0});
    }
    if (namespace_parse(prefix, separator, io, &why) != OK) {
        return verb_fail_coded(v, ERR_INVAL, "namespace.invalid", &why);
    }
    return OK;
}

void verb_namespace_give(struct verb *v, struct folder_namespace names, unsigned hidden)
{
    VERB_FIELDS(v, {"prefix", .text = namespace_prefix(names), .hidden = hidden},
                {"separator", .text = namespace_separator(names), .hidden = hidden});
}

const char *verb_namespace_words(struct verb *v, struct folder_namespace names)
{
    return arena_printf(&v->arena, "prefix=%s separator=%s", namespace_prefix(names), namespace_separator(names));
}

/* --- what lies below INBOX --- */

/* A child of INBOX, or a subscription to any name below it. */
struct below_inbox {
    struct below_inbox *next;
    char *name;
    char *at_top; /* the end of `name` */
    bool child;
    bool subscribed;
};

struct lifting {
    struct shard_id shard;
    struct account_id account;
    const char *address;
    struct arena *arena;
    struct below_inbox *first;
};

static enum err below_inbox_note(struct verb *v, const Pb__MailboxInfo *m, void *user)
{
    struct lifting *l = user;
    const size_t prefix = namespace_prefix_bytes((struct folder_namespace){.inbox_prefix = true}, slice_str(m->name));
    (void)v;
    if (prefix == 0) {
        return OK;
    }
    struct below_inbox *entry = arena_alloc(l->arena, sizeof(*entry));
    char *name = arena_strdup(l->arena, m->name);
    if (entry == NULL || name == NULL) {
        return ERR_NOMEM;
    }
    *entry = (struct below_inbox){.next = l->first,
                                  .name = name,
                                  .at_top = name + prefix,
                                  .child = !m->nonexistent && strchr(name + prefix, '/') == NULL,
                                  .subscribed = m->subscribed};
    l->first = entry;
    return OK;
}

static enum err top_is_free(struct verb *v, const struct lifting *l, const struct below_inbox *entry)
{
    Pb__ReadMailboxes req = PB__READ_MAILBOXES__INIT;
    req.account = l->account.v;
    req.name = entry->at_top;
    enum err e = verb_call(v, l->shard, l->account, rpc_mailboxes(&req, NULL));
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    return verb_fail_on(
        v, ERR_EXISTS, NULL, l->address,
        CODED("namespace.collision first second",
              "with the namespace prefix, the folders \"%s\" and \"%s\" would have the same name; rename one of them"),
        verb_safe(&v->arena, entry->name), verb_safe(&v->arena, entry->at_top));
}

static enum err child_lift(struct verb *v, const struct lifting *l, const struct below_inbox *entry)
{
    Pb__OpMailboxRename op = PB__OP_MAILBOX_RENAME__INIT;
    op.account = l->account.v;
    op.from = entry->name;
    op.to = entry->at_top;
    return verb_call(v, l->shard, l->account, rpc_mailbox_rename(&op));
}

static enum err subscription_lift(struct verb *v, const struct lifting *l, const struct below_inbox *entry)
{
    Pb__OpMailboxSubscribe op = PB__OP_MAILBOX_SUBSCRIBE__INIT;
    op.account = l->account.v;
    op.name = entry->at_top;
    op.subscribed = true;
    TRY(verb_call(v, l->shard, l->account, rpc_mailbox_subscribe(&op)));
    op.name = entry->name;
    op.subscribed = false;
    return verb_call(v, l->shard, l->account, rpc_mailbox_subscribe(&op));
}

/* A run that is cut short is finished by the next one. */
static enum err inbox_children_lift(struct verb *v, struct lifting *l)
{
    TRY(verb_mailbox_entries(v, l->shard, l->account, below_inbox_note, l));
    for (const struct below_inbox *entry = l->first; entry != NULL; entry = entry->next) {
        if (entry->child) {
            TRY(top_is_free(v, l, entry));
        }
    }
    for (const struct below_inbox *entry = l->first; entry != NULL; entry = entry->next) {
        if (entry->child) {
            TRY(child_lift(v, l, entry));
        }
        if (entry->subscribed) {
            TRY(subscription_lift(v, l, entry));
        }
    }
    return OK;
}

/* --- an account --- */

enum err verb_namespace_set(struct verb *v, struct shard_id shard, struct account_id account, const char *address,
                            struct folder_namespace names)
{
    const Pb__ReadAccountResult *row;
    Pb__OpNamespaceSet op = PB__OP_NAMESPACE_SET__INIT;
    SCOPED_ARENA(arena, CHILDREN_BYTES_MAX);
    TRY(verb_account_read(v, shard, account, &row));
    const struct folder_namespace old = namespace_of(row->folder_namespace);
    if (namespace_equal(old, names)) {
        return OK;
    }
    TRY(verb_require(v, FEATURE_NAMESPACES));
    if (names.inbox_prefix && !old.inbox_prefix) {
        TRY(inbox_children_lift(v, &(struct lifting){shard, account, address, &arena, NULL}));
    }
    op.account = account.v;
    op.folder_namespace = namespace_message(names);
    verb_audit(v, address, verb_namespace_words(v, old), verb_namespace_words(v, names));
    return verb_call(v, shard, account, rpc_namespace_set(&op));
}
