/* Commands and tests: one file each in cmd/, found by the build, described by a struct sieve_command. The compiler
 * checks a script against the descriptor, and the evaluator hands over the arguments with their variables expanded.
 *
 *     SIEVE_COMMAND(string) = {
 *         .name = "string",
 *         .extension = SIEVE_EXT_VARIABLES,
 *         .tags = {sieve_tags_match},
 *         .positions = {{"source", SIEVE_STRINGS}, {"keys", SIEVE_KEYS}},
 *         .test = string_test,
 *     };
 *
 * A program may be corrupt, so `run` and `test` must not rely on `check` for their safety. Every field of an argument
 * can be read whatever its type is. An error that they return ends the script: it is the script's problem, unless it
 * came from the host or from reading the message. So ERR_NOMEM and ERR_LIMIT can simply be passed on. */
#pragma once

#include "frontend/sieve/match/match.h"
#include "frontend/sieve/sieve.h"
#include "frontend/sieve/sieve_extension.h"

/* --- the descriptor --- */

enum sieve_type {
    SIEVE_NOTHING, /* a tag without a value */
    SIEVE_NUMBER,
    SIEVE_STRING,
    SIEVE_STRINGS,  /* a list, or one string */
    SIEVE_KEYS,     /* the same, as the keys of sieve_tags_match: the compiler checks regular expressions */
    SIEVE_CONSTANT, /* a string in which variables are not allowed */
    SIEVE_VARIABLE  /* a constant that names a variable which can be set; needs "variables" */
};

/* A set of tags is an array that ends with a tag without a name. */
struct sieve_tag {
    const char *name; /* in lower case, without the colon */
    enum sieve_type type;
    enum sieve_extension extension; /* what `require` must have named */
    const char *group;              /* tags of one group exclude each other; words for a message, as "match type" */
    const char *needs;              /* the name of a tag that must be given too */
};

struct sieve_position {
    const char *name; /* words for a message, as "header names" */
    enum sieve_type type;
    bool optional; /* optional arguments are filled from the left, as far as more than the others are given */
};

/* :comparator, :is, :contains, :matches, :regex, :value, :count */
extern const struct sieve_tag sieve_tags_match[];
/* :all, :localpart, :domain, :user, :detail */
extern const struct sieve_tag sieve_tags_address_part[];
/* :create, :flags, :specialuse, :mailboxid */
extern const struct sieve_tag sieve_tags_copy[];
/* :lower, :upper, :lowerfirst, :upperfirst, :quotewildcard, :quoteregex, :encodeurl, :length */
extern const struct sieve_tag sieve_tags_modifiers[];

/* What a command does, as far as it excludes others. A run has one reject or one vacation at most, and a reject goes
 * with none of these. The evaluator checks that before it runs the command. */
enum sieve_effect { SIEVE_NO_EFFECT, SIEVE_DELIVERS, SIEVE_ANSWERS, SIEVE_REFUSES };

enum sieve_block {
    SIEVE_NO_BLOCK,
    SIEVE_BLOCK, /* `run` runs it with sieve_block_run */
    SIEVE_LOOP   /* the same, and `break` leaves it, also by its tag :name */
};

#define SIEVE_TAG_SETS_MAX 6
#define SIEVE_POSITIONS_MAX 4
#define SIEVE_TAGS_MAX 16 /* of one call */

struct sieve_call;

struct sieve_command {
    const char *name;
    enum sieve_extension extension;
    const struct sieve_tag *tags[SIEVE_TAG_SETS_MAX];
    struct sieve_position positions[SIEVE_POSITIONS_MAX];
    enum sieve_effect effect;
    enum sieve_block block;
    bool reads_header;  /* it uses sieve_eval.header, although it has no effect */
    bool delivery_only; /* to reach it at IMAP's occasions is a problem */
    /* Called by the compiler when the arguments fit the above. It returns OK or sieve_fail. May be NULL. */
    enum err (*check)(struct sieve_call *call);
    /* A command has `run`, a test has `test`, whose result is false before the call. */
    enum err (*run)(struct sieve_call *call);
    enum err (*test)(struct sieve_call *call, bool *out_result);
};

#define SIEVE_COMMAND(command_name)                                                                                    \
    extern const struct sieve_command sieve_command_##command_name;                                                    \
    const struct sieve_command sieve_command_##command_name

extern const struct sieve_command *const sieve_command_table[];

/* --- a call: a command with its arguments, while it is checked or run --- */

struct sieve_place {
    uint32_t line;
    uint32_t column;
    bool constant; /* no variable is in the string */
};

/* Texts may hold any bytes. They live until the call ends. */
struct sieve_argument {
    bool given;
    uint64_t number;
    struct slice text;    /* the first string, or empty */
    struct slice written; /* in a run: the same before its variables were expanded */
    const struct slice *strings;
    uint32_t n_strings;
    const struct sieve_place *places; /* for the compiler: one for each string, or for the number or the bare tag */
};

struct sieve_tagged {
    struct slice name;
    struct sieve_argument value;
};

struct sieve_mail;

/* What commands see of a run. */
struct sieve_eval {
    const struct sieve_facts *facts;
    const struct sieve_message *message;
    const struct sieve_host *host;
    const struct sieve_limits *limits;
    struct arena *arena; /* for what outlives the call */
    /* The fields as editheader has left them, for a command that has an effect or `reads_header`. They are joined only
     * for these and at the end of a script, so a change does not cost a copy of the header. */
    struct slice header;
    struct slice header_before_owner; /* The fields when the owner's script began. It is empty before that. */
    bool in_owners_script;            /* The owner's script is running, or a script that it has included. */
    bool owner_added_fields;
    struct sieve_mail *edited;         /* not NULL: `header` lacks the latest changes of this view */
    const struct sieve_script *script; /* the one that is running, which may be an included one */
    struct sieve_budget budget;        /* ERR_LIMIT from it can be passed on */
};

struct sieve_compare;
struct sieve_compiler;

struct sieve_call {
    const struct sieve_command *command;
    struct sieve_eval *eval;         /* NULL in `check` */
    struct sieve_compiler *compiler; /* NULL in `run` and `test` */
    const struct sieve_call *outer;  /* the call in whose block this one stands, or NULL */
    struct arena *scratch;           /* freed when the call ends */
    uint32_t line;
    uint32_t column;
    struct sieve_argument positions[SIEVE_POSITIONS_MAX];
    uint32_t n_tags;
    struct sieve_tagged *tags;
    /* The evaluator's own. */
    struct slice block;
    struct sieve_compare *compare;
};

/* NULL: the tag is not given. */
const struct sieve_argument *sieve_tag(const struct sieve_call *call, const char *name);
bool sieve_has_tag(const struct sieve_call *call, const char *name);
/* False in `check` for a string that has variables, whose text is then as written. Always true in a run. */
bool sieve_is_constant(const struct sieve_argument *argument, uint32_t index);
/* Whether the script has required the extension, or has found it with `ihave`. */
bool sieve_has_extension(const struct sieve_call *call, enum sieve_extension extension);

/* These record the script's problem and return ERR_INVAL, both in `check` and in a run. The text is cut to fit and made
 * one line of UTF-8, so it may quote the script: "no such zone: \"%.*s\"", SIEVE_SHOWN(zone). */
MUST_CHECK __attribute__((format(printf, 2, 3))) enum err sieve_fail(const struct sieve_call *call, const char *format,
                                                                     ...);
/* The same at the place of an argument's string. */
MUST_CHECK __attribute__((format(printf, 4, 5))) enum err sieve_fail_at(const struct sieve_call *call,
                                                                        const struct sieve_argument *argument,
                                                                        uint32_t index, const char *format, ...);
#define SIEVE_SHOWN_BYTES_MAX 80
#define SIEVE_SHOWN(s) sieve_shown_bytes(s), sieve_shown_start(s)
int sieve_shown_bytes(struct slice s);
const char *sieve_shown_start(struct slice s);

/* --- in a run --- */

/* Takes steps from the budget, and lets the host pause now and then. Fails when the budget is spent. */
MUST_CHECK enum err sieve_charge(struct sieve_call *call, uint64_t steps);
/* Tells the host's trace why something happens. The evaluator itself tells of each call and each test's result. */
__attribute__((format(printf, 2, 3))) void sieve_trace(const struct sieve_call *call, const char *format, ...);
/* A copy with a NUL behind it, in the run's arena. */
MUST_CHECK enum err sieve_text_keep(struct sieve_call *call, struct slice text, const char **out);

/* State that lasts for the whole run, through all its scripts. The address of its kind names it. */
struct sieve_state_kind {
    size_t bytes;
    void (*fini)(void *state); /* at the end of the run; may be NULL */
};
/* The state is all zeros at first. NULL: no memory. */
void *sieve_state(struct sieve_call *call, const struct sieve_state_kind *kind);

/* Runs the call's block once. *out_go_on is false after break, stop or return: `run` must then return OK. */
MUST_CHECK enum err sieve_block_run(struct sieve_call *call, bool *out_go_on);
/* Ends the block of `outer`, which is one of the calls around this one, as soon as this call has returned. */
void sieve_block_leave(struct sieve_call *call, const struct sieve_call *outer);

/* Values against keys, by the call's tags of sieve_tags_match. A match sets the match variables.
 *
 *     TRY(sieve_compare_begin(call, &call->positions[1]));
 *     while (!sieve_compare_is_decided(call) && next(&value)) {
 *         TRY(sieve_compare_value(call, value));
 *     }
 *     return sieve_compare_end(call, out_result);
 *
 * A call may begin again after an end. Values need not outlive the function that takes them. Steps are charged. */
MUST_CHECK enum err sieve_compare_begin(struct sieve_call *call, const struct sieve_argument *keys);
/* The same for values that may be compared as a reader sees them (sieve_matcher_new_as_read). */
enum sieve_values {
    SIEVE_VALUES_EXACT,
    SIEVE_VALUES_FIELDS, /* as they are read, but not under i;octet */
    SIEVE_VALUES_TEXT    /* as they are read */
};
MUST_CHECK enum err sieve_compare_begin_as(struct sieve_call *call, const struct sieve_argument *keys,
                                           enum sieve_values values);
/* True: a value has matched, and further ones are ignored. */
bool sieve_compare_is_decided(const struct sieve_call *call);
/* True: the match type is :count, so only the number of values matters. */
bool sieve_compare_is_counting(const struct sieve_call *call);
MUST_CHECK enum err sieve_compare_value(struct sieve_call *call, struct slice value);
/* One value in pieces of any size. It sets no match variables. */
MUST_CHECK enum err sieve_compare_open(struct sieve_call *call);
MUST_CHECK enum err sieve_compare_feed(struct sieve_call *call, struct slice piece);
MUST_CHECK enum err sieve_compare_close(struct sieve_call *call);
MUST_CHECK enum err sieve_compare_end(struct sieve_call *call, bool *out_result);
/* All of that for a single value. With :count an empty value counts as none (RFC 5229, 5). */
MUST_CHECK enum err sieve_compare_one(struct sieve_call *call, struct slice value, const struct sieve_argument *keys,
                                      bool *out_result);

/* A longer value is cut at a character's start. */
#define SIEVE_VARIABLE_BYTES_MAX (64 * 1024)
/* Applies the call's tags of sieve_tags_modifiers, if it has any, and copies the value. */
MUST_CHECK enum err sieve_variable_set(struct sieve_call *call, struct slice name, struct slice value);
/* Empty if it is not set. Valid until the variable is set again. */
struct slice sieve_variable_get(struct sieve_call *call, struct slice name);

/* For `check`: the constant ones of a mailbox's name and of the call's tags of sieve_tags_copy. */
MUST_CHECK enum err sieve_copy_check(struct sieve_call *call, const struct sieve_argument *mailbox);
/* The copy that these arguments ask for, with its texts in the run's arena. Its flags are NULL without :flags. */
MUST_CHECK enum err sieve_copy_read(struct sieve_call *call, const struct sieve_argument *mailbox,
                                    struct sieve_copy *out);

/* Fills in `script`, `line` and `header`, and enforces the limits: `notifications` counts the kind NOTIFY. What the
 * action points at must lie in the run's arena. The implicit keep is not touched. */
MUST_CHECK enum err sieve_action_add(struct sieve_call *call, const struct sieve_action *action);
/* The actions so far, of all scripts of the run. Valid until the next one is added. */
const struct sieve_action *sieve_actions(const struct sieve_call *call, uint32_t *out_n);
/* Copies the key. Of duplicate records with the same key the result has one, with the later call's time. */
MUST_CHECK enum err sieve_dup_record_add(struct sieve_call *call, struct sieve_dup_record dup_record);
