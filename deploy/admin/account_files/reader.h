/* Shared by the readers of the formats. A reader cuts a line into the texts of a row; import_row_add gives them their
 * meaning. ERR_INVAL always means that a message was added (import_bad). */
#pragma once

#include "deploy/admin/account_files/import.h"

enum import_field {
    FIELD_IGNORED,
    FIELD_ADDRESS,
    FIELD_USER, /* the address, unless the row has that too */
    FIELD_DOMAIN,
    FIELD_PASSWORD,
    FIELD_HASH,
    FIELD_CLEAR,
    FIELD_ACTIVE,
    FIELD_NETWORKS, /* from which alone the user may log in */
    FIELD_RULES,
    FIELD_ALIASES,
    FIELD_TARGETS,
    FIELD_ID,
    FIELD_FIRST_NAME, /* from here up to the properties: only in staff lists */
    FIELD_LAST_NAME,
    FIELD_PRINCIPAL,  /* Microsoft's login, which is the address unless the row has one */
    FIELD_PRIVATE,    /* gets the invitation */
    FIELD_SECONDARY,  /* the same, unless the row has both */
    FIELD_PROXIES,    /* Microsoft's list of all addresses, each with its type. */
    FIELD_FORWARD,    /* A column such as "Forward to". Its addresses are added to FIELD_TARGETS. */
    FIELD_ARCHIVED,   /* Google has this state beside "suspended". */
    FIELD_PROPERTIES, /* the first of them */
    FIELD_N = FIELD_PROPERTIES + (int)PROPERTY_N,
};

#define FIELD_OF(id) ((enum import_field)(FIELD_PROPERTIES + (id)))

static inline bool import_is_password(enum import_field field)
{
    return field >= FIELD_PASSWORD && field <= FIELD_CLEAR;
}

struct import_column {
    enum import_field field;
    uint64_t unit; /* that the name of a quota gives; 0: none */
};

/* The texts last until the row is added. An empty one was not given. */
struct import_row {
    uint32_t line;
    struct slice cells[FIELD_N];
    uint64_t quota_unit;
    const Pb__Vacation *vacation; /* checked, and in the set's arena; NULL: not given */
    bool exact;                   /* spaces around a clear password belong to it */
    bool json;                    /* addresses may have any characters, and only spaces separate those of a list */
    bool has_uid;                 /* it is a line as those of /etc/passwd */
    bool shadow;                  /* it is a line of a shadow file, so its password is a hash */
    bool targets_once;            /* another line with targets for the address is a mistake */
    bool is_person; /* The row describes a person with a forward, so it is no alias even without a password. */
};

/* A text's lines, from 1 on. */
struct import_lines {
    struct slice rest;
    uint32_t number; /* of the line that was taken last */
};

/* --- text.c --- */

MUST_CHECK enum err import_text_decode(struct import_set *s, struct buf *io_file);
bool import_line_take(struct import_lines *lines, struct slice *out);
/* Without spaces at its ends, also those that cannot be seen. */
struct slice import_trim(struct slice text);
/* The text, or the other one if it is empty. */
struct slice import_or(struct slice text, struct slice other);
/* Whether the line is empty or begins with '#'. */
bool import_is_comment(struct slice line);
/* The position of the first of these characters, or text.n. */
size_t import_find_any(struct slice text, const char *characters);
/* Whether it is UTF-8 without control characters but these. */
bool import_text_is_plain(struct slice text, size_t bytes_max, const char *controls);

/* --- set.c --- */

/* A value for a message: in quotes, cut, and hidden if it looks like a password. Lasts for the row. */
const char *import_shown(struct import_set *s, struct slice value);
/* Finds or makes it. */
MUST_CHECK enum err import_entry_get(struct import_set *s, const char *address, uint32_t line,
                                     struct import_entry **out);
/* Gives the entry a login name that is valid, and that no entry has. */
MUST_CHECK enum err import_login_add(struct import_set *s, const char *name, struct import_entry *e);
/* Whether the entry has the target, in any case. */
bool import_target_exists(const struct import_set *s, const struct import_entry *e, const char *target);
MUST_CHECK enum err import_target_append(struct import_set *s, struct import_entry *e, const char *target);
/* Appends a copy of the text to an array that grows in the set's arena. */
MUST_CHECK enum err import_text_append(struct import_set *s, const char *text, char ***io_texts, size_t *io_n);

enum import_part { IMPORT_PART_COLUMN, IMPORT_PART_KEY, IMPORT_PART_EXTRA_FIELD };

/* Notes, once for each name, that a column, key or field has no meaning here. */
MUST_CHECK enum err import_ignored(struct import_set *s, uint32_t line, enum import_part part, struct slice name);

/* --- values; their results lie in the scratch arena --- */

struct import_column import_column_find(struct slice name);
/* What only a staff list understands. FIELD_IGNORED for all other names. */
enum import_field import_staff_field(struct slice name);
/* Compares a name or a cell as column names are compared. The words are in lower case, each followed by a space. */
bool import_letters_among(struct slice text, const char *words);
enum property_type import_field_type(enum import_field field);
/* With the row's domain if it has none, folded. */
MUST_CHECK enum err import_address(struct import_set *s, const struct import_row *r, struct slice text,
                                   const char **out);
/* The same for a user or an alias, which mail must be able to reach. */
MUST_CHECK enum err import_name(struct import_set *s, const struct import_row *r, struct slice text, const char **out);
/* The same as it is written, since it may be another server's. */
MUST_CHECK enum err import_target(struct import_set *s, const struct import_row *r, struct slice text,
                                  const char **out);
/* Whether the address has none of the characters that separate or quote in some format. */
bool import_address_is_plain(struct slice address);
/* Of the property's cell. unit: of a number that names none; 0: it is not known. */
MUST_CHECK enum err import_number(struct import_set *s, const struct import_row *r, enum property_id id, uint64_t unit,
                                  struct property_value *out);
/* Converts a cell of allow_nets. Sets *out to NULL if no access restriction can express it. */
MUST_CHECK enum err import_networks(struct import_set *s, struct slice cell, const char **out);
/* Gives the entry the row's rules, if it has any. An entry whose rules are invalid also counts as having rules. */
MUST_CHECK enum err import_rules_merge(struct import_set *s, const struct import_row *r, struct import_entry *e);
/* These set their fields of the entry. */
MUST_CHECK enum err import_password(struct import_set *s, const struct import_row *r, struct import_entry *out);
MUST_CHECK enum err import_quotas(struct import_set *s, const struct import_row *r, struct import_entry *out);

MUST_CHECK enum err import_row_add(struct import_set *s, const struct import_row *r);
/* For a row that its reader has refused: what other lines say of its address is left out too. ERR_INVAL. */
MUST_CHECK enum err import_row_reject(struct import_set *s, const struct import_row *r);

/* --- staff.c --- */

/* Fills the row's address and name from the cells that only a staff list has, and adds it. */
MUST_CHECK enum err import_staff_row_add(struct import_set *s, struct import_row *io);
/* After the last row: reports the rows that have no address. */
MUST_CHECK enum err import_staff_finish(struct import_set *s);

/* --- staff_placeholder.c --- */

/* Whether the text consists of dashes, dots and the like, or is what a spreadsheet shows after a failed lookup. */
bool import_staff_is_placeholder(struct slice text);
/* Whether the text stands for a missing address, as "-", "n/a" and "none" do. */
bool import_staff_says_none(struct slice text);

/* --- staff_addresses.c --- */

/* Fills the cells of the address and of the aliases. If the row has no other address than one in onmicrosoft.com,
 * *out_microsoft is that address; otherwise it is empty. */
MUST_CHECK enum err import_staff_addresses_choose(struct import_set *s, struct import_row *io,
                                                  struct slice *out_microsoft);

/* --- the readers --- */

bool import_table_has_header(struct import_set *s, struct slice text);
/* For a file without a header: adds a message if it would have one as a staff list. */
MUST_CHECK enum err import_table_staff_refuse(struct import_set *s, struct slice text);
MUST_CHECK enum err import_table_read(struct import_set *s, struct slice text);
MUST_CHECK enum err import_json_read(struct import_set *s, struct slice text);
MUST_CHECK enum err import_passwd_read(struct import_set *s, struct slice text);
MUST_CHECK enum err import_map_read(struct import_set *s, struct slice text);

/* A spreadsheet would run a cell that begins with one of these, or an import would skip it. An export writes an
 * apostrophe before it, which an import takes off. */
#define IMPORT_GUARDED "=+-@#'"
/* A spreadsheet that expects another separator ignores the quotes, and begins a cell behind a comma or a semicolon. So
 * a user's name gets that apostrophe there too. Whether one belongs between the character `before` and `rest`. */
bool import_needs_inner_guard(char before, const char *rest);
