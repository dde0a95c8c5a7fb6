/* An account's namespace (RFC 2342): the prefix and the separator with which its clients write the names of folders.
 * Storage has its own names, with no prefix and with "/". This module translates between the two, and does no I/O.
 *
 *   client's name, with "INBOX." and "."    stored name
 *   INBOX.Lists.News                        Lists/News
 *   INBOX.a/b                               a.b
 *   INBOX.INBOX.Sent                        INBOX/INBOX/Sent
 *
 * All names are UTF-8. */
#pragma once

#include <stdbool.h>

#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/schema/namespace.pb-c.h"

/* All zero: clients use the stored names. */
struct folder_namespace {
    bool inbox_prefix;  /* the prefix is "INBOX" and the separator; false: there is none */
    bool dot_separator; /* the separator is "."; false: "/" */
};

/* From the texts of an operator or of another server. The separator is "/" or ".". The prefix is empty, or "INBOX" in
 * any case and the separator. ERR_INVAL, with a sentence for the operator. */
MUST_CHECK enum err namespace_parse(const char *prefix, const char *separator, struct folder_namespace *out,
                                    struct buf *why);
/* Static texts. */
const char *namespace_prefix(struct folder_namespace ns);
const char *namespace_separator(struct folder_namespace ns);
bool namespace_equal(struct folder_namespace a, struct folder_namespace b);

/* An absent message stands for the stored names. The other way gives such a NULL, or a static message that nobody may
 * change. */
struct folder_namespace namespace_of(const Pb__FolderNamespace *message);
Pb__FolderNamespace *namespace_message(struct folder_namespace ns);

/* Both give a copy in the arena, or NULL if it is full. A client may leave out the prefix. */
char *namespace_stored_name(struct folder_namespace ns, const char *client_name, struct arena *arena);
char *namespace_client_name(struct folder_namespace ns, const char *stored_name, struct arena *arena);

/* --- the two steps of a translation, for callers that also know other users' folders, which have no prefix --- */

/* Exchanges the separator and "/", in place. Doing so twice gives the name back. */
void namespace_exchange(struct folder_namespace ns, char *name);
/* Of a name with "/": how many bytes at its start are the prefix. */
size_t namespace_prefix_bytes(struct folder_namespace ns, struct slice name);
/* Of a stored name: "INBOX/" if clients see it behind the prefix, else "". */
const char *namespace_prefix_for(struct folder_namespace ns, struct slice stored_name);
