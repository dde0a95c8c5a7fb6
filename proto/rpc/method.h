/* Looks up an RPC method's messages, permitted callers and traits in method_table.h. */
#pragma once

#include "proto/base/err.h"
#include "proto/rpc/method_table.h"

enum method {
#define METHOD_ENUM(NAME, name, number, ...) METHOD_##NAME = number,
    METHOD_WRITE_LIST(METHOD_ENUM) METHOD_READ_LIST(METHOD_ENUM)
#undef METHOD_ENUM
};

#define METHOD_MAX 319 /* Raise it when reads need more numbers. */

/* Who may call a method. Frontends face the Internet, and somebody who breaks into one must not command the cluster.
 * The API gets nothing that changes nodes or shards, copies rows, or returns or stores the content of a message. */
enum method_caller {
    METHOD_CALLER_OPERATOR = 0,
    METHOD_CALLER_FRONTEND = 1 << 0,
    METHOD_CALLER_FRONTEND_SOME = 1 << 1, /* Only the requests that storage/node/requests/callers.c accepts. */
    METHOD_CALLER_API = 1 << 2,
    METHOD_CALLER_API_SOME = 1 << 3, /* Only the requests that storage/node/requests/api_methods.c accepts. */
    METHOD_CALLER_MX = 1 << 4,       /* `grant_check` may still refuse a request of MX or RELAY. */
    METHOD_CALLER_RELAY = 1 << 5,
};

/* Properties by which storage decides how to handle a method. Consider each of them for a new method. */
enum method_trait {
    /* It concerns nodes and shards instead of mail, so a shard accepts it while a backup is restored into it. */
    METHOD_TRAIT_DURING_RESTORE = 1 << 0,
    /* The write is preparatory or very frequent, so it is audited only if the request describes a change. */
    METHOD_TRAIT_MINOR = 1 << 1,
    /* The write changes no row of a node or a shard, so nodes need not read those tables again. */
    METHOD_TRAIT_KEEPS_TABLES = 1 << 2,
    /* A replica of the directory may answer reads before it knows that this write is committed. */
    METHOD_TRAIT_KEEPS_ANSWERS = 1 << 3,
    /* The write can access up to a thousand messages, so it may have to read many pages from disk. */
    METHOD_TRAIT_BULK = 1 << 4,
    /* The read is answered by the node that its request names in the field `node`, instead of by a shard. */
    METHOD_TRAIT_FOR_NODE = 1 << 5,
    /* The write brings a new message or a part of one, whose compressed form is checked before it is proposed. */
    METHOD_TRAIT_NEW_MAIL = 1 << 6,
    /* The write can expunge messages, which are then kept for `undelete`. */
    METHOD_TRAIT_EXPUNGES = 1 << 7,
    /* The write changes nothing but messages, so its event can tell sessions that only one mailbox has changed. */
    METHOD_TRAIT_MESSAGES_ONLY = 1 << 8,
    /* The read examines many messages. Accounts take turns, and its time counts towards a busy account's limit. */
    METHOD_TRAIT_SEARCHES = 1 << 9,
    /* The read returns messages, whose bytes count towards a busy account's limit. */
    METHOD_TRAIT_RETURNS_MAIL = 1 << 10,
    /* The write comes from a mail program, and counts towards a busy account's limit. */
    METHOD_TRAIT_PACED = 1 << 11,
    /* The write can hand mail off to other shards. Its request and result must number those fields as DELIVER does. */
    METHOD_TRAIT_HANDS_OFF = 1 << 12,
    /* The read goes to a shard with mail but reads none, so it stays out of the figures for mail activity. */
    METHOD_TRAIT_NO_MAIL = 1 << 13,
    /* The write's log entry cannot carry an audit line, because it is not applied or it replaces the shard's rows. */
    METHOD_TRAIT_NO_PREFIX = 1 << 14,
};

struct ProtobufCMessageDescriptor;

struct method_info {
    enum method method;
    const char *name; /* For example "deliver". */
    bool write;
    unsigned callers; /* enum method_caller */
    unsigned traits;  /* enum method_trait */
    const struct ProtobufCMessageDescriptor *request;
    const struct ProtobufCMessageDescriptor *reply; /* NULL if the reply is empty. */
};

/* The number may come from the wire or from a log. If no method has it, these return NULL or false. */
const struct method_info *method_info(unsigned number);
bool method_is_write(unsigned number);
bool method_allows(unsigned number, enum method_caller caller);
bool method_has(unsigned number, enum method_trait trait);
