/* Reads a file of users and aliases (deploy/docs/operating/import.md). One thread; no call blocks. */
#pragma once

#include <jansson.h>

#include "deploy/admin/account_files/property.h"
#include "proto/base/arena.h"
#include "proto/base/buf.h"
#include "proto/base/hmap.h"
#include "proto/base/phrase.h"

#define IMPORT_FILE_BYTES_MAX ((size_t)1024 * 1024 * 1024)
/* The password of a user who has none, and cannot log in. */
#define IMPORT_NO_PASSWORD "*"
/* That of a user who logs in only by application passwords and tokens, and for whom none is checked elsewhere. */
#define IMPORT_PASSWORD_OFF "{NONE}"
/* The id of a user who is to have none, and to adopt the next one. */
#define IMPORT_NO_ID "-"
/* The name of the column that has the rules of a user or a domain. No other program's file has such a column. */
#define IMPORT_RULES "pillarbox_rules"
#define IMPORT_WORKBOOK                                                                                                \
    PHRASE("import.workbook", "this is a workbook or a ZIP archive: save the sheet as CSV, in Excel and LibreOffice "  \
                              "by File > Save As, and in "                                                             \
                              "Numbers by File > Export To")

enum import_format {
    IMPORT_DETECT,
    IMPORT_CSV,
    IMPORT_TSV,
    IMPORT_JSON,
    IMPORT_PASSWD,
    IMPORT_VIRTUAL,
    IMPORT_ALIASES
};

/* Each may be 0 or NULL. */
struct import_options {
    enum import_format format;
    const char *encoding;
    const char *columns;  /* "address,password", for a table without a header */
    const char *domain;   /* of names without one */
    const char *scheme;   /* of passwords that name none */
    uint64_t quota_unit;  /* bytes, of numbers without a unit */
    bool stored;          /* the names are to be removed, so they may be ones that no mail can reach */
    bool follows;         /* the file is a panel's state: a row that is not active ends its alias, and ids must fit */
    bool may_be_cut;      /* a last line without its line end is doubted */
    bool staff;           /* the columns of staff lists count, and a table needs only that of the address */
    size_t problems_max;  /* A table with more problems is not read to its end. 0 means no limit. */
    bool invites;         /* People in a staff list become users even if they have no password. */
    bool plain_passwords; /* The caller confirms that the password column holds passwords, and no remarks. */
    bool allows_senders;  /* A list of senders is an allowlist. Otherwise it is a blocklist. */

    const uint32_t *skip_lines; /* The first lines of a table's rows that are left out, in ascending order. */
    size_t n_skip_lines;
    char *const *skip_columns; /* The names or numbers of a table's columns that are ignored. */
    size_t n_skip_columns;
};

struct import_domain {
    struct hmap_node node;
    const char *name; /* as DNS spells it */
    size_t index;     /* in the order of the file, as that of an entry */
    size_t n_entries;
    uint32_t line; /* the first that has it */
};

/* Texts in the set's arena, in the order of the file; zeroed at first. */
struct import_list {
    char **items;
    size_t n;
};

/* All that the file says of one address. With a password it is a user; with targets an alias or the user's forward. */
struct import_entry {
    struct hmap_node node;
    const char *address; /* folded, with the domain's name */
    struct import_domain *domain;
    size_t index;
    uint32_t line;
    bool bad;        /* one of its lines is */
    bool clear;      /* the password is "{PLAIN}..." */
    bool unsalted;   /* it is clear, or a hash of which a guess needs no salt */
    bool named;      /* a line without targets has it, so it must be a user or get targets; never "@domain" */
    bool only_alias; /* it stands in a user's `aliases`, so it must not be a user itself */
    bool is_person;  /* A staff list has a person with a forward. The entry's own address was added to the targets. */
    bool is_named_alias;         /* A row gives this alias a name, so a person may have been meant. */
    const char *password;        /* "{SCHEME}text", IMPORT_NO_PASSWORD or IMPORT_PASSWORD_OFF; NULL: not given */
    bool unended;                /* the set's `unended_line` has it */
    const char *id;              /* the panel's, or IMPORT_NO_ID; NULL: not given */
    const char *staff_id;        /* The id in a staff list. It is compared with a stored id, and is never stored. */
    const char *networks;        /* The comma-separated networks from which the user may log in. NULL if not given. */
    const char *rules;           /* The column IMPORT_RULES as import_rules_text returns it. NULL if not given. */
    const char *invite_to;       /* the private address in a staff list; may be NULL */
    struct import_list inactive; /* the targets of its rows that are not active; only if the options follow a panel */
    struct import_list aliases;  /* The addresses in its rows' cells of aliases. Only a staff list fills this. */
    char **targets;
    size_t n_targets;
    struct property_value values[PROPERTY_N];
};

struct import_message {
    uint32_t line; /* 0: of the whole file */
    bool bad;      /* otherwise a note */
    size_t index;
    const char *text;            /* may hold any bytes of the file, but no password */
    const struct phrase *phrase; /* has that text */
};

struct import_set {
    struct import_options options; /* with the format that was found */
    struct arena arena;
    struct arena scratch; /* of one row */
    struct hmap entries_by_address, domains_by_name, entries_by_login, ignored;
    struct hmap list_targets;              /* the targets of entries that have many */
    struct buf entries, domains, messages; /* arrays of pointers */
    size_t n_entries, n_domains, n_messages, n_bad;
    struct import_list columns; /* A table's header. The name is empty for a column that has no meaning here. */
    size_t n_without_address;   /* Number of rows of a staff list that were left out because they have no address. */
    bool is_staff_table;        /* The table is read as a staff list, or has a column with people's names. */
    bool password_ignored;      /* A note has said that the password column is ignored. */
    unsigned properties;        /* the set of those that some entry has */
    bool unreadable;            /* as a whole; a message says why */
    bool no_notes;              /* import_note adds nothing */
    uint32_t unended_line;      /* the last one, if it is doubted; else 0 */
};

void import_set_init(struct import_set *s, const struct import_options *options);
void import_set_fini(struct import_set *s);
/* Fills the set, and leaves the file decoded. What is wrong with the file is no error, but the set's messages. */
MUST_CHECK enum err import_read(struct import_set *s, struct buf *io_file);

/* A list of senders, or of the addresses of a relayed domain. A kind gives an item the form in which it is stored, in
 * the scratch arena, or adds a message. A name without a domain is a domain to the first kind, and gets the options'
 * domain from the second. */
typedef enum err (*import_item_kind)(struct import_set *s, uint32_t line, struct slice text, const char **out);
MUST_CHECK enum err import_item_sender(struct import_set *s, uint32_t line, struct slice text, const char **out);
MUST_CHECK enum err import_item_relayed(struct import_set *s, uint32_t line, struct slice text, const char **out);
/* Appends one item, or those of a file. What is wrong with them is no error, but the set's messages. */
MUST_CHECK enum err import_list_add(struct import_set *s, import_item_kind kind, uint32_t line, struct slice text,
                                    struct import_list *io);
MUST_CHECK enum err import_list_read(struct import_set *s, import_item_kind kind, struct buf *io_file,
                                     struct import_list *io);

struct import_entry *import_entry_at(const struct import_set *s, size_t i);
struct import_domain *import_domain_at(const struct import_set *s, size_t i);
struct import_message *import_message_at(const struct import_set *s, size_t i);
/* By the address as an entry has it. NULL: there is none. */
struct import_entry *import_entry_find(const struct import_set *s, const char *address);
/* By one of its login names, in any case. */
struct import_entry *import_login_find(const struct import_set *s, const char *name);
struct import_domain *import_domain_find(const struct import_set *s, const char *name);
/* An address as entries have it, in the arena. ERR_INVAL. */
MUST_CHECK enum err import_address_fold(struct arena *a, struct slice address, const char **out);
/* In the arena; NULL without memory. */
const char *import_texts_join(struct arena *a, char *const *texts, size_t n, const char *between);
/* Returns the rules as an entry has them, in the arena. Returns NULL without memory. */
const char *import_rules_text(struct arena *a, const json_t *rules);

/* Adds a message, whose format is CODED. Returns ERR_INVAL, so that a reader can leave the line with it, or ERR_NOMEM.
 */
MUST_CHECK __attribute__((format(printf, 3, 4))) enum err import_bad(struct import_set *s, uint32_t line,
                                                                     const char *fmt, ...);
/* What is left of an error when a line is done: a bad line stops nothing. */
MUST_CHECK enum err import_go_on(enum err e);
MUST_CHECK __attribute__((format(printf, 3, 4))) enum err import_note(struct import_set *s, uint32_t line,
                                                                      const char *fmt, ...);
/* By their lines. */
void import_messages_sort(struct import_set *s);
/* Keeps the sorted messages up to the last problem that options.problems_max allows, and notes that there are more. */
MUST_CHECK enum err import_messages_limit(struct import_set *s);
bool import_has_too_many_problems(const struct import_set *s);
/* Forgets those that were shown. n_bad stays. */
void import_messages_clear(struct import_set *s);

/* "csv", "passwd". ERR_NOTFOUND. */
MUST_CHECK enum err import_format_find(const char *name, enum import_format *out);
const char *import_format_name(enum import_format format);
/* The bytes of "MB", "KiB", "g": powers of 1,024, as mail servers count. 0: it is no unit. */
uint64_t import_unit(struct slice name);
