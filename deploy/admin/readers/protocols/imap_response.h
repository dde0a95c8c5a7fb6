/* Parses one response of an IMAP server (RFC 3501, 7), as far as the reader needs it. Pure. */
#pragma once

#include "deploy/admin/readers/mail_reader.h"

enum imap_response_kind {
    IMAP_RESPONSE_OTHER, /* untagged, and of no interest */
    IMAP_RESPONSE_OK,
    IMAP_RESPONSE_REFUSED, /* NO or BAD */
    IMAP_RESPONSE_BYE,
    IMAP_RESPONSE_CAPABILITY,
    IMAP_RESPONSE_NAMESPACE,
    IMAP_RESPONSE_LIST, /* also LSUB */
    IMAP_RESPONSE_STATUS,
    IMAP_RESPONSE_ACL,
    IMAP_RESPONSE_EXISTS,
    IMAP_RESPONSE_EXPUNGE,
    IMAP_RESPONSE_FETCH,
};

/* In the order of the NAMESPACE response (RFC 2342). */
enum imap_namespace_kind { IMAP_NAMESPACE_PERSONAL, IMAP_NAMESPACE_OTHER_USERS, IMAP_NAMESPACE_PUBLIC };

#define IMAP_NAMESPACES_MAX 100

struct imap_namespace {
    enum imap_namespace_kind kind;
    struct slice prefix;
    char separator; /* 0: there is no hierarchy */
};

struct imap_listed {
    char separator;
    bool noselect;
    bool has_children;
    size_t unquoted_bytes; /* of the name and all that follows it; 0: there is a string among them */
    uint32_t special_use;  /* the first that it has */
};

/* Of STATUS, and of the codes of OK. What the server does not say is 0. */
struct imap_counts {
    uint32_t messages;
    uint32_t uidvalidity;
    uint32_t uidnext;
    uint64_t highestmodseq;
};

enum {
    FETCHED_UID = 1 << 0,
    FETCHED_FLAGS = 1 << 1,
    FETCHED_DATE = 1 << 2,
    FETCHED_SIZE = 1 << 3,
    FETCHED_BODY = 1 << 4,
    FETCHED_HEADER = 1 << 5,
    FETCHED_PARTIAL = 1 << 6, /* BODY[]<origin> */
};

struct imap_fetched {
    unsigned items;                /* FETCHED_* of those that came, and are not NIL */
    struct reader_message message; /* a date that is invalid is 0 */
    bool lost_keyword;             /* a keyword was no atom */
    struct slice octets;           /* of FETCHED_BODY, FETCHED_HEADER or FETCHED_PARTIAL */
    uint32_t text_size;            /* in the BODYSTRUCTURE of a message that is no multipart. 0: none */
    uint64_t origin;               /* of FETCHED_PARTIAL */
};

struct imap_response {
    enum imap_response_kind kind;
    struct slice tag;     /* empty: untagged */
    struct slice text;    /* all behind OK, NO, BAD, BYE or CAPABILITY */
    uint32_t number;      /* of EXISTS, EXPUNGE and FETCH */
    struct slice mailbox; /* of LIST, STATUS and ACL, as it is encoded */
    struct imap_listed listed;
    struct imap_counts counts;
    struct imap_fetched fetched;
    struct imap_namespace *namespaces;
    struct reader_right *rights;
    size_t n; /* of one of these two */
};

/* The result points into the text and the arena. ERR_PROTOCOL, also if the arena is full. */
MUST_CHECK enum err imap_response_parse(struct slice text, struct arena *arena, struct imap_response *out);
