/* A read method, and what read methods share. Each has a file of its own, storage/method/read/<name>.c, with the
 * descriptor STORAGE_METHOD(<name>); the build makes the table of them. A method runs on a reader's thread over one
 * short snapshot, and depends on nothing but that and the read context. */
#pragma once

#include "proto/mail/flags.h"
#include "proto/schema/read.pb-c.h"
#include "storage/mailbox/access.h"
#include "storage/mailbox/info.h"
#include "storage/mailbox/keyword.h"
#include "storage/mailbox/message.h"
#include "storage/mailbox/name.h"
#include "storage/mailbox/pb.h"
#include "storage/method/method.h"

/* Bound of a reply's meta and attachment together. The rest of the frame is for its head and protobuf's tags. */
#define REPLY_BYTES_MAX (240 * 1024)
#define BODY_REPLY_MAX (192 * 1024)

/* All that storage says of a method. Its number, name and messages are in its row of method_table.h. */
struct storage_method {
    enum method method;
    bool local;                /* storage_method_local */
    bool volume;               /* storage_method_volume: run is NULL */
    bool by_replica;           /* storage_method_by_replica */
    struct access_rule access; /* what a guest needs; it is checked before run */
    /* Checks the arguments of an MX frontend's or a relay's request. NULL accepts all. */
    grant_checker grant_check;
    /* May be NULL. Looks at the packed request before it is unpacked (nesting). */
    enum err (*check)(struct slice packed);
    /* req: the unpacked request message. Appends the packed reply message to meta and raw bytes to attach. */
    enum err (*run)(struct read_context *rc, const ProtobufCMessage *req, struct buf *meta, struct buf *attach);
};

#define STORAGE_METHOD(n) const struct storage_method storage_method_##n

/* The generated table, NULL-terminated. */
extern const struct storage_method *const storage_method_table[];

static inline struct store method_store(const struct read_context *rc)
{
    struct store s;
    s.t = rc->txn;
    memcpy(s.prefix, rc->prefix, sizeof(s.prefix));
    return s;
}

/* A live account and one of its live mailboxes. ERR_NOTFOUND. */
MUST_CHECK enum err method_mailbox(const struct store *s, uint64_t account, uint64_t mailbox,
                                   struct account_row *out_account, struct mailbox_row *out_mailbox);
/* Appends a range of an email's body, as far as the body and a reply reach. */
MUST_CHECK enum err method_body_range(const struct store *s, const struct email_row *email, uint32_t offset,
                                      uint32_t length, struct buf *out);
/* After ERR_CORRUPT: whether the node says that no repair is under way, so that an answer should do without what is
 * damaged. */
bool method_damage_lasts(const struct read_context *rc);
/* Decodes a request's UIDs into a set that the caller initialises and frees. ERR_INVAL, ERR_LIMIT. */
MUST_CHECK enum err method_uids(ProtobufCBinaryData in, struct uidset *out);
/* Packs a set as a reply's bytes (arena memory). */
MUST_CHECK enum err method_pack_uids(struct arena *a, const struct uidset *set, ProtobufCBinaryData *out);
/* The same for one page: the runs that fit into bytes_max bytes, from the first one that does not end before from_uid.
 * out_next: from_uid of the next page, 0 when there is none. */
MUST_CHECK enum err method_pack_uids_page(struct arena *a, const struct uidset *set, uint32_t from_uid,
                                          size_t bytes_max, ProtobufCBinaryData *out, uint32_t *out_next);
/* Bytes that a keyword table takes in a reply. */
size_t method_keywords_bytes(const struct keyword_table *t);
/* Bytes for the UIDs of a reply beside the keywords (NULL: it has none). A caller that does not ask for pages gets all
 * UIDs at once. */
size_t method_uids_room(bool pages, const struct keyword_table *t);

/* a - b, or 0 when b is later than a. */
static inline uint64_t ms_minus(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

/* Columns of fixed width, in the arena: rows are appended until the page is full. */
struct column {
    uint8_t *p;
    size_t n; /* bytes used */
};
static inline void column_le32(struct column *c, uint32_t v)
{
    put_le32(c->p + c->n, v);
    c->n += 4;
}
static inline void column_le64(struct column *c, uint64_t v)
{
    put_le64(c->p + c->n, v);
    c->n += 8;
}
static inline void column_bytes(struct column *c, const void *p, size_t n)
{
    memcpy(c->p + c->n, p, n);
    c->n += n;
}
static inline ProtobufCBinaryData column_data(const struct column *c)
{
    return pb_bytes(slice_make(c->p, c->n));
}

/* Further keywords of rows with FLAG_OVERFLOW, in two columns. The second is only for mailboxes with very many. */
struct overflow_columns {
    bool wide;
    struct column low;
    struct column more;
};
/* Bytes of one row in both. */
size_t overflow_bytes(uint32_t keywords);
/* Allocates both for n rows of a mailbox that has this number of keywords. */
MUST_CHECK enum err overflow_alloc(struct overflow_columns *o, struct arena *a, size_t n, uint32_t keywords);
/* Adds the further keywords of a message; `flags` are its row's. Without FLAG_OVERFLOW it adds nothing. */
MUST_CHECK enum err overflow_add(struct overflow_columns *o, const struct store *s, struct account_id a,
                                 uint32_t mailbox, uint32_t uid, uint64_t flags);
