/* The properties of a user, which `user show`, `user set`, `account import`, `account export` and `apply` walk.
 * README.md has the steps for a further one. */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/phrase.h"
#include "proto/schema/read.pb-c.h"
#include "proto/schema/setting.pb-c.h"

/* ORDINARY(id, name, type, who may set it, help, members of struct property): the option of `user set`, the member in
 * the API and the line of `user show` come from the row.
 * SPECIAL has no help: the verbs that set and show it declare it themselves.
 * Exports have the properties in this order. */
/* clang-format off */
#define USER_PROPERTIES(ORDINARY, SPECIAL) \
    SPECIAL(QUOTA, "quota_bytes", BYTES, CUSTOMER, .words = "quota", .column = "quota", \
            .other_columns = "mailquota mailboxquota storagequota quotalimit storagelimit maxsize kontingent ") \
    SPECIAL(MESSAGES, "quota_messages", NUMBER, CUSTOMER, .words = "quota", \
            .other_columns = "messagequota messagesquota maxmessages ") \
    ORDINARY(DISABLED, "disabled", BOOL, CUSTOMER, "Whether the user's logins are refused.", \
             .words = "state (disabled or active)", \
             .other_columns = "isdisabled inactive locked suspended nologin gesperrt ") \
    SPECIAL(LOGIN_NAMES, "login_names", TEXTS, PROVIDER, .words = "login names", \
            .setting = PB__SETTING_KIND__SETTING_LOGIN_NAMES, .field = "names") \
    SPECIAL(VACATION, "vacation", VACATION, CUSTOMER, .setting = PB__SETTING_KIND__SETTING_VACATION) \
    SPECIAL(BLOCKED, "blocked_senders", TEXTS, CUSTOMER, \
            .setting = PB__SETTING_KIND__SETTING_SENDERS, .field = "blocked") \
    SPECIAL(ALLOWED, "allowed_senders", TEXTS, CUSTOMER, \
            .setting = PB__SETTING_KIND__SETTING_SENDERS, .field = "allowed") \
    ORDINARY(NAME, "name", TEXT, CUSTOMER, "Display name of the user, such as Ann Smith.", .words = "name", \
             .setting = PB__SETTING_KIND__SETTING_DISPLAY_NAME, .field = "text")
/* clang-format on */

#define PROPERTY_ID(id, ...) PROPERTY_##id,
enum property_id { USER_PROPERTIES(PROPERTY_ID, PROPERTY_ID) PROPERTY_N };

/* A set of properties is an unsigned, with a bit for each. */
#define PROPERTY_BIT(id) (1U << (id))
#define PROPERTY_IN_SET(id, ...) | PROPERTY_BIT(PROPERTY_##id)
#define PROPERTY_LEFT_OUT(...)

#define PROPERTIES_ALL (PROPERTY_BIT(PROPERTY_N) - 1)
#define PROPERTIES_ORDINARY (0 USER_PROPERTIES(PROPERTY_IN_SET, PROPERTY_LEFT_OUT))
#define PROPERTIES_QUOTA (PROPERTY_BIT(PROPERTY_QUOTA) | PROPERTY_BIT(PROPERTY_MESSAGES))
#define PROPERTIES_SENDERS (PROPERTY_BIT(PROPERTY_BLOCKED) | PROPERTY_BIT(PROPERTY_ALLOWED))
/* These are fields of the account's row. All others are settings in the directory. */
#define PROPERTIES_IN_ACCOUNT (PROPERTIES_QUOTA | PROPERTY_BIT(PROPERTY_DISABLED))
/* Users keep these themselves, so an import merges them with what is stored. Only JSON exports have them. */
#define PROPERTIES_MERGED (PROPERTIES_SENDERS | PROPERTY_BIT(PROPERTY_VACATION))
/* The settings that an import compares, and replaces as a whole. */
#define PROPERTIES_REPLACED (PROPERTIES_ALL & ~(PROPERTIES_IN_ACCOUNT | PROPERTIES_MERGED))

/* With the type of the field in the schema. */
enum property_type {
    VALUE_BOOL,     /* bool */
    VALUE_NUMBER,   /* uint64 */
    VALUE_BYTES,    /* uint64 */
    VALUE_TEXT,     /* string */
    VALUE_TEXTS,    /* repeated string */
    VALUE_VACATION, /* the whole setting */
};

enum property_setter { SET_BY_CUSTOMER, SET_BY_PROVIDER };

struct property {
    enum property_id id;
    const char *name; /* in JSON, and as an option and a column */
    enum property_type type;
    enum property_setter setter;
    const char *words;         /* for messages: "has another quota here" */
    const char *column;        /* in tables, in place of the name */
    const char *other_columns; /* that an import takes too: in lower case, without punctuation, each before a space */
    Pb__SettingKind setting;   /* that holds it; none for a field of the account's row */
    const char *field;         /* that holds it there, in place of the name */
};

extern const struct property user_properties[PROPERTY_N];

/* The first of the set from this id on, or NULL. */
const struct property *property_from(unsigned set, unsigned id);
#define PROPERTY_FOREACH(p, set)                                                                                       \
    for (const struct property *p = property_from((set), 0); (p) != NULL; (p) = property_from((set), (p)->id + 1))

/* It points into what it was read from. Zeroed, it is not given. */
struct property_value {
    size_t n; /* 1 if it is given; of a list, the number of its texts */
    union {
        uint64_t number; /* also of a flag */
        char **texts;    /* a text is a list of one */
        const Pb__Vacation *vacation;
    };
};

static inline const char *property_column(const struct property *p)
{
    return p->column != NULL ? p->column : p->name;
}

static inline bool property_has_texts(const struct property *p)
{
    return p->type == VALUE_TEXT || p->type == VALUE_TEXTS;
}

/* What stands before its words. */
static inline const char *property_other(const struct property *p)
{
    return p->type == VALUE_TEXTS ? "other" : "another";
}

/* Whether it is not given, no or 0. */
bool property_is_empty(const struct property *p, struct property_value x);
/* Texts must have the same order and spelling. */
bool property_same(const struct property *p, struct property_value a, struct property_value b);
/* Those of the set that are not the same. */
unsigned properties_differing(unsigned set, const struct property_value a[PROPERTY_N],
                              const struct property_value b[PROPERTY_N]);
/* Those that are given, and those that are not empty. */
unsigned properties_given(const struct property_value values[PROPERTY_N]);
unsigned properties_present(const struct property_value values[PROPERTY_N]);
/* Why a text cannot be the property's value, or the nth of its list. NULL: it can. */
const struct phrase *property_text_problem(const struct property *p, struct slice text, size_t nth);
/* As a cell has it: "yes", "5GiB", texts with spaces between them. NULL without memory. */
const char *property_format(struct arena *a, const struct property *p, struct property_value x);

/* Fills in those that the row holds. */
void properties_of_account(const Pb__ReadAccountResult *row, struct property_value io[PROPERTY_N]);
/* setting: NULL if the user has none. */
struct property_value property_of_setting(const struct property *p, const Pb__Setting *setting);
/* Puts the value into the operation's setting, which is removed if that leaves it empty. */
MUST_CHECK enum err property_store(struct arena *a, const struct property *p, struct property_value x,
                                   Pb__OpSettingSet *io);
