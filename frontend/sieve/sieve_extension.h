/* The names that `require` takes. */
#pragma once

#include "proto/base/slice.h"

/* X(NAME, "name"). The position is a bit in programs: append, or raise SIEVE_PROGRAM_VERSION. At most 62. */
#define SIEVE_EXTENSION_LIST(X)                                                                                        \
    X(BODY, "body")                                                                                                    \
    X(ASCII_CASEMAP, "comparator-i;ascii-casemap")                                                                     \
    X(ASCII_NUMERIC, "comparator-i;ascii-numeric")                                                                     \
    X(OCTET, "comparator-i;octet")                                                                                     \
    X(UNICODE_CASEMAP, "comparator-i;unicode-casemap")                                                                 \
    X(COPY, "copy")                                                                                                    \
    X(DATE, "date")                                                                                                    \
    X(DUPLICATE, "duplicate")                                                                                          \
    X(EDITHEADER, "editheader")                                                                                        \
    X(ENCODED_CHARACTER, "encoded-character")                                                                          \
    X(ENOTIFY, "enotify")                                                                                              \
    X(ENVELOPE, "envelope")                                                                                            \
    X(ENVIRONMENT, "environment")                                                                                      \
    X(EREJECT, "ereject")                                                                                              \
    X(EXTRACTTEXT, "extracttext")                                                                                      \
    X(FCC, "fcc")                                                                                                      \
    X(FILEINTO, "fileinto")                                                                                            \
    X(FOREVERYPART, "foreverypart")                                                                                    \
    X(IHAVE, "ihave")                                                                                                  \
    X(IMAP4FLAGS, "imap4flags")                                                                                        \
    X(IMAPFLAGS, "imapflags")                                                                                          \
    X(IMAPSIEVE, "imapsieve")                                                                                          \
    X(INCLUDE, "include")                                                                                              \
    X(INDEX, "index")                                                                                                  \
    X(MAILBOX, "mailbox")                                                                                              \
    X(MAILBOXID, "mailboxid")                                                                                          \
    X(MBOXMETADATA, "mboxmetadata")                                                                                    \
    X(MIME, "mime")                                                                                                    \
    X(REDIRECT_DSN, "redirect-dsn")                                                                                    \
    X(REGEX, "regex")                                                                                                  \
    X(REJECT, "reject")                                                                                                \
    X(RELATIONAL, "relational")                                                                                        \
    X(SERVERMETADATA, "servermetadata")                                                                                \
    X(SPECIAL_USE, "special-use")                                                                                      \
    X(SUBADDRESS, "subaddress")                                                                                        \
    X(VACATION, "vacation")                                                                                            \
    X(VACATION_SECONDS, "vacation-seconds")                                                                            \
    X(VARIABLES, "variables")

enum sieve_extension {
    SIEVE_EXT_NONE,    /* the base language */
    SIEVE_EXT_DIALECT, /* that of sieve_dialect.h */
#define SIEVE_EXTENSION_ENUM(id, name) SIEVE_EXT_##id,
    SIEVE_EXTENSION_LIST(SIEVE_EXTENSION_ENUM)
#undef SIEVE_EXTENSION_ENUM
        SIEVE_EXT_COUNT
};

#define SIEVE_EXTENSION_BIT(extension) (UINT64_C(1) << (extension))

/* SIEVE_EXT_NONE: there is no such extension. */
enum sieve_extension sieve_extension_find(struct slice name);
const char *sieve_extension_name(enum sieve_extension extension);
/* The bits of the extension and of those that it brings with it. */
uint64_t sieve_extension_bits(enum sieve_extension extension);
