/* The header fields that the parser knows, which are also the set whose lines are kept in the record ("cached"): what
 * Thunderbird, Apple Mail, K-9, mutt and Roundcube name in BODY.PEEK[HEADER.FIELDS (...)]. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/slice.h"

/* X(NAME, "name"), sorted by the length of the name (msg_field_find needs that). The position is a bit in the record's
 * headers_cut: a change of this list is a new record version. At most 64. */
/* clang-format off */
#define MSG_FIELD_LIST(X) \
    X(CC, "cc")                                                                                                        \
    X(TO, "to")                                                                                                        \
    X(BCC, "bcc")                                                                                                      \
    X(DATE, "date")                                                                                                    \
    X(FROM, "from")                                                                                                    \
    X(LINES, "lines")                                                                                                  \
    X(SENDER, "sender")                                                                                                \
    X(LIST_ID, "list-id")                                                                                              \
    X(SUBJECT, "subject")                                                                                              \
    X(X_LABEL, "x-label")                                                                                              \
    X(PRIORITY, "priority")                                                                                            \
    X(REPLY_TO, "reply-to")                                                                                            \
    X(X_MAILER, "x-mailer")                                                                                            \
    X(LIST_POST, "list-post")                                                                                          \
    X(CONTENT_ID, "content-id")                                                                                        \
    X(IMPORTANCE, "importance")                                                                                        \
    X(MESSAGE_ID, "message-id")                                                                                        \
    X(NEWSGROUPS, "newsgroups")                                                                                        \
    X(PRECEDENCE, "precedence")                                                                                        \
    X(REFERENCES, "references")                                                                                        \
    X(USER_AGENT, "user-agent")                                                                                        \
    X(X_PRIORITY, "x-priority")                                                                                        \
    X(CONTENT_MD5, "content-md5")                                                                                      \
    X(FOLLOWUP_TO, "followup-to")                                                                                      \
    X(IN_REPLY_TO, "in-reply-to")                                                                                      \
    X(RETURN_PATH, "return-path")                                                                                      \
    X(CHAT_VERSION, "chat-version")                                                                                    \
    X(CONTENT_TYPE, "content-type")                                                                                    \
    X(DELIVERED_TO, "delivered-to")                                                                                    \
    X(MIME_VERSION, "mime-version")                                                                                    \
    X(X_DRAFT_INFO, "x-draft-info")                                                                                    \
    X(BIMI_LOCATION, "bimi-location")                                                                                  \
    X(MAIL_REPLY_TO, "mail-reply-to")                                                                                  \
    X(X_ORIGINAL_TO, "x-original-to")                                                                                  \
    X(BIMI_INDICATOR, "bimi-indicator")                                                                                \
    X(DKIM_SIGNATURE, "dkim-signature")                                                                                \
    X(LIST_SUBSCRIBE, "list-subscribe")                                                                                \
    X(CONTENT_LANGUAGE, "content-language")                                                                            \
    X(CONTENT_LOCATION, "content-location")                                                                            \
    X(LIST_UNSUBSCRIBE, "list-unsubscribe")                                                                            \
    X(MAIL_FOLLOWUP_TO, "mail-followup-to")                                                                            \
    X(X_K9MAIL_IDENTITY, "x-k9mail-identity")                                                                          \
    X(CONTENT_DESCRIPTION, "content-description")                                                                      \
    X(CONTENT_DISPOSITION, "content-disposition")                                                                      \
    X(LIST_UNSUBSCRIBE_POST, "list-unsubscribe-post")                                                                  \
    X(X_BIMI_INDICATOR_HASH, "x-bimi-indicator-hash")                                                                  \
    X(AUTHENTICATION_RESULTS, "authentication-results")                                                                \
    X(CONTENT_TRANSFER_ENCODING, "content-transfer-encoding")                                                          \
    X(X_UNIFORM_TYPE_IDENTIFIER, "x-uniform-type-identifier")                                                          \
    X(DISPOSITION_NOTIFICATION_TO, "disposition-notification-to")                                                      \
    X(X_UNIVERSALLY_UNIQUE_IDENTIFIER, "x-universally-unique-identifier")
/* clang-format on */

enum msg_field {
#define MSG_FIELD_ENUM(id, name) MSG_FIELD_##id,
    MSG_FIELD_LIST(MSG_FIELD_ENUM)
#undef MSG_FIELD_ENUM
        MSG_FIELD_COUNT,
    MSG_FIELD_OTHER = MSG_FIELD_COUNT
};

#define MSG_FIELD_BIT(f) (UINT64_C(1) << (f))
#define MSG_FIELDS_OF_ENVELOPE                                                                                         \
    (MSG_FIELD_BIT(MSG_FIELD_DATE) | MSG_FIELD_BIT(MSG_FIELD_SUBJECT) | MSG_FIELD_BIT(MSG_FIELD_FROM) |                \
     MSG_FIELD_BIT(MSG_FIELD_SENDER) | MSG_FIELD_BIT(MSG_FIELD_REPLY_TO) | MSG_FIELD_BIT(MSG_FIELD_TO) |               \
     MSG_FIELD_BIT(MSG_FIELD_CC) | MSG_FIELD_BIT(MSG_FIELD_BCC) | MSG_FIELD_BIT(MSG_FIELD_IN_REPLY_TO) |               \
     MSG_FIELD_BIT(MSG_FIELD_MESSAGE_ID))
/* The fields that say what a part is. */
#define MSG_FIELDS_OF_CONTENT                                                                                          \
    (MSG_FIELD_BIT(MSG_FIELD_CONTENT_TYPE) | MSG_FIELD_BIT(MSG_FIELD_CONTENT_TRANSFER_ENCODING) |                      \
     MSG_FIELD_BIT(MSG_FIELD_CONTENT_ID) | MSG_FIELD_BIT(MSG_FIELD_CONTENT_DESCRIPTION) |                              \
     MSG_FIELD_BIT(MSG_FIELD_CONTENT_DISPOSITION) | MSG_FIELD_BIT(MSG_FIELD_CONTENT_LANGUAGE) |                        \
     MSG_FIELD_BIT(MSG_FIELD_CONTENT_LOCATION) | MSG_FIELD_BIT(MSG_FIELD_CONTENT_MD5))

/* Case-insensitive; MSG_FIELD_OTHER for a name that is not in the list. */
enum msg_field msg_field_find(struct slice name);
/* Static, lower case. */
const char *msg_field_name(enum msg_field f);

/* The fields of one header block: views into it. p is NULL where the field is absent; of a repeated field the first
 * counts and `repeated` has its bit set. */
struct msg_fields {
    struct slice block;
    struct slice value[MSG_FIELD_COUNT];
    uint64_t repeated;
};

void msg_fields_read(struct msg_fields *f, struct slice block);

/* Makes room, at least a tenth of bytes_max, in a header block that is full before its end has come. So fields at the
 * end count as well. Unknown fields are removed first, then the ends of long known fields, whose bits are set in
 * *io_cut. */
void msg_header_thin(struct buf *block, size_t bytes_max, uint64_t *io_cut);
