#include "proto/mail/namespace.h"

#include "proto/base/explain.h"

#define INBOX_LEVEL "INBOX/"
#define INBOX_LEVEL_BYTES (sizeof(INBOX_LEVEL) - 1)

enum err namespace_parse(const char *prefix, const char *separator, struct folder_namespace *out, struct buf *why)
{
    struct folder_namespace ns = {.inbox_prefix = prefix[0] != '\0', .dot_separator = strcmp(separator, ".") == 0};
    if (strcmp(separator, namespace_separator(ns)) != 0) {
        return EXPLAIN(why, ERR_INVAL, "the separator must be '/' or '.'");
    }
    if (!slice_ieq_str(slice_str(prefix), namespace_prefix(ns))) {
        return EXPLAIN(why, ERR_INVAL, "with the separator '%s' the prefix must be '%s' or empty", separator,
                       namespace_prefix(ns));
    }
    *out = ns;
    return OK;
}

const char *namespace_prefix(struct folder_namespace ns)
{
    static const char *const prefixes[2][2] = {{"", ""}, {INBOX_LEVEL, "INBOX."}};
    return prefixes[ns.inbox_prefix][ns.dot_separator];
}

const char *namespace_separator(struct folder_namespace ns)
{
    static const char *const separators[2] = {"/", "."};
    return separators[ns.dot_separator];
}

bool namespace_equal(struct folder_namespace a, struct folder_namespace b)
{
    return a.inbox_prefix == b.inbox_prefix && a.dot_separator == b.dot_separator;
}

struct folder_namespace namespace_of(const Pb__FolderNamespace *message)
{
    if (message == NULL) {
        return (struct folder_namespace){false, false};
    }
    return (struct folder_namespace){message->inbox_prefix != 0, message->dot_separator != 0};
}

Pb__FolderNamespace *namespace_message(struct folder_namespace ns)
{
    static Pb__FolderNamespace dotted = {PROTOBUF_C_MESSAGE_INIT(&pb__folder_namespace__descriptor), false, true};
    static Pb__FolderNamespace prefixed = {PROTOBUF_C_MESSAGE_INIT(&pb__folder_namespace__descriptor), true, false};
    static Pb__FolderNamespace both = {PROTOBUF_C_MESSAGE_INIT(&pb__folder_namespace__descriptor), true, true};
    static Pb__FolderNamespace *const messages[2][2] = {{NULL, &dotted}, {&prefixed, &both}};
    return messages[ns.inbox_prefix][ns.dot_separator];
}

void namespace_exchange(struct folder_namespace ns, char *name)
{
    for (char *p = name; ns.dot_separator && *p != '\0'; p++) {
        if (*p == '.') {
            *p = '/';
        } else if (*p == '/') {
            *p = '.';
        }
    }
}

static bool begins_with_inbox(struct slice name)
{
    return slice_ieq_str(slice_sub(name, 0, slice_find(name, '/')), "INBOX");
}

/* Without its prefix "INBOX/INBOX" would be INBOX itself, so it and its children keep the prefix in storage. */
size_t namespace_prefix_bytes(struct folder_namespace ns, struct slice name)
{
    if (!ns.inbox_prefix || name.n <= INBOX_LEVEL_BYTES || !begins_with_inbox(name) ||
        begins_with_inbox(slice_sub(name, INBOX_LEVEL_BYTES, name.n))) {
        return 0;
    }
    return INBOX_LEVEL_BYTES;
}

const char *namespace_prefix_for(struct folder_namespace ns, struct slice stored_name)
{
    if (!ns.inbox_prefix || begins_with_inbox(stored_name)) {
        return "";
    }
    return INBOX_LEVEL;
}

char *namespace_stored_name(struct folder_namespace ns, const char *client_name, struct arena *arena)
{
    char *name = arena_strdup(arena, client_name);
    if (name == NULL) {
        return NULL;
    }
    namespace_exchange(ns, name);
    return name + namespace_prefix_bytes(ns, slice_str(name));
}

char *namespace_client_name(struct folder_namespace ns, const char *stored_name, struct arena *arena)
{
    char *name = arena_printf(arena, "%s%s", namespace_prefix_for(ns, slice_str(stored_name)), stored_name);
    if (name != NULL) {
        namespace_exchange(ns, name);
    }
    return name;
}
