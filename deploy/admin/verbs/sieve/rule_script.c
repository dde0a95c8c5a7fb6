#include "deploy/admin/verbs/sieve/rule_script.h"

#include "deploy/admin/verbs/context/text.h"
#include "deploy/admin/verbs/sieve/rule_keys.h"
#include "proto/base/quoted.h"
#include "proto/base/scope.h"
#include "proto/mail/script.h"
#include "proto/message/mail_address.h"
#include "proto/message/utf8.h"

#define FIRST_LINE_START "# Simple rules, format "
#define FIRST_LINE FIRST_LINE_START "%u. Once this script is edited, the console only shows it.\r\n"
#define FORMAT_NEWEST 3u

/* Without "variables" and "encoded-character", only quotes and backslashes mean something in a string. */
static const char script_head[] =
    "require [\"comparator-i;unicode-casemap\", \"copy\", \"environment\", \"fileinto\", \"imap4flags\", \"mailbox\", "
    "\"special-use\"];\r\n"
    "if environment :is \"vnd.pillarbox.junk\" \"yes\" { stop; }\r\n";

const char *const rule_part_names[RULE_PARTS] = {
    [RULE_NAME] = "name",       [RULE_FROM] = "from",     [RULE_TO] = "to",           [RULE_SUBJECT] = "subject",
    [RULE_LIST] = "list",       [RULE_FOLDER] = "folder", [RULE_FORWARD] = "forward", [RULE_TRASH] = "trash",
    [RULE_READ] = "read",       [RULE_FLAG] = "flag",     [RULE_ANY] = "any",         [RULE_ENABLED] = "enabled",
    [RULE_FROM_IS] = "from_is", [RULE_TO_IS] = "to_is",
};

/* --- what a rule may be --- */

static bool text_is_valid(const char *text)
{
    enum utf8_stop stop;
    const struct slice s = slice_str(text);
    return slice_trim(s).n > 0 && s.n <= RULE_PART_BYTES_MAX && utf8_valid_bytes(s, &stop) == s.n &&
           verb_printable(text);
}

static bool part_is_exact(enum rule_part part)
{
    return part == RULE_FROM_IS || part == RULE_TO_IS;
}

static bool is_address_or_domain(const char *text)
{
    if (mail_address_is_whole_domain(text)) {
        return domain_name_valid(slice_str(text + 1), DOMAIN_REMOTE);
    }
    return mail_address_valid(slice_str(text), MAIL_ADDRESS_REMOTE);
}

static bool has_one_of(const struct rule *rule, enum rule_part first, enum rule_part last)
{
    while (first <= last && rule->parts[first] == NULL) {
        first++;
    }
    return first <= last;
}

const struct phrase *rule_problem(const struct rule *rule, enum rule_part *out_part)
{
    for (enum rule_part part = 0; part < RULE_PARTS; part++) {
        if ((part == RULE_NAME || rule->parts[part] != NULL) && !text_is_valid(rule->parts[part])) {
            *out_part = part;
            return PHRASE("rule_text",
                          "each text in a rule must be one line that is not blank, with up to 500 bytes of UTF-8");
        }
        if (part_is_exact(part) && rule->parts[part] != NULL && !is_address_or_domain(rule->parts[part])) {
            *out_part = part;
            return PHRASE(
                "rule_exact",
                "an exact-match condition must be a whole address such as ann@example.org, or a domain such as "
                "@example.org");
        }
    }
    if (strcmp(rule->parts[RULE_NAME], ".") == 0 || strcmp(rule->parts[RULE_NAME], "..") == 0) {
        *out_part = RULE_NAME;
        return PHRASE("rule_dot_name",
                      "a rule cannot be named '.' or '..', because such a name cannot be used in a URL");
    }
    if (!has_one_of(rule, RULE_FROM, RULE_LIST)) {
        *out_part = RULE_FROM;
        return PHRASE("rule_no_condition", "a rule needs a condition: `from`, `to`, `subject` or `list`");
    }
    if (!has_one_of(rule, RULE_FOLDER, RULE_FLAG)) {
        *out_part = RULE_FOLDER;
        return PHRASE("rule_no_action", "a rule needs an action: `folder`, `trash`, `read`, `flag` or `forward`");
    }
    if (rule->parts[RULE_FOLDER] != NULL && rule->parts[RULE_TRASH] != NULL) {
        *out_part = RULE_FOLDER;
        return PHRASE("rule_folder_and_trash", "a rule can move mail to a folder or to Trash, but not to both");
    }
    return NULL;
}

size_t rules_find(const struct rules *rules, const char *name)
{
    size_t i = 0;
    while (i < rules->n && strcmp(rules->list[i].parts[RULE_NAME], name) != 0) {
        i++;
    }
    return i;
}

/* --- writing --- */

static enum err string_write(struct buf *out, const char *before, const char *text, const char *after)
{
    TRY(buf_append_str(out, before));
    TRY(quoted_append(out, slice_str(text)));
    return buf_append_str(out, after);
}

static unsigned format_limit(const struct rules *rules)
{
    if (rules->format_max == 0) {
        return FORMAT_NEWEST;
    }
    return rules->format_max;
}

/* Raises *io_format to the format that the keys need. */
static enum err condition_keys(enum rule_part part, const char *text, unsigned format_max, struct arena *arena,
                               unsigned *io_format, struct rule_keys *out)
{
    struct rule_keys keys = {.list = {slice_str(text)}, .n = 1};
    if (part_is_exact(part)) {
        TRY(rule_keys_of_address(arena, text, &keys));
    } else if (format_max >= 2 && part != RULE_SUBJECT) {
        TRY(rule_keys_of_text(arena, slice_str(text), &keys));
    }
    const size_t in_format_2 = keys.n;
    if (format_max >= 3 && (part == RULE_FROM || part == RULE_TO)) {
        TRY(rule_keys_add_name_spelling(arena, &keys));
    }
    if (keys.n > in_format_2) {
        *io_format = 3;
    } else if (keys.n > 1 && *io_format < 2) {
        *io_format = 2;
    }
    *out = keys;
    return OK;
}

static enum err keys_write(const struct rule_keys *keys, struct buf *out)
{
    if (keys->n == 1) {
        return quoted_append(out, keys->list[0]);
    }
    for (size_t i = 0; i < keys->n; i++) {
        TRY(buf_append_str(out, i == 0 ? "[" : ", "));
        TRY(quoted_append(out, keys->list[i]));
    }
    return buf_append_str(out, "]");
}

static const char *condition_test(enum rule_part part, const char *text)
{
    if (!part_is_exact(part)) {
        return "header :comparator \"i;unicode-casemap\" :contains";
    }
    if (mail_address_is_whole_domain(text)) {
        return "address :comparator \"i;unicode-casemap\" :domain :is";
    }
    return "address :comparator \"i;unicode-casemap\" :all :is";
}

/* An exact condition also asks for alias domains when it runs, since they can be added after the rule is saved. */
static enum err condition_write(enum rule_part part, const char *text, const struct rule_keys *keys,
                                struct arena *arena, struct buf *out)
{
    static const char *const fields[] = {
        [RULE_FROM] = "\"from\"",       [RULE_FROM_IS] = "\"from\"",    [RULE_TO_IS] = "[\"to\", \"cc\"]",
        [RULE_TO] = "[\"to\", \"cc\"]", [RULE_SUBJECT] = "\"subject\"", [RULE_LIST] = "\"list-id\""};
    TRY(buf_printf(out, "%s%s %s ", part_is_exact(part) ? "anyof (" : "", condition_test(part, text), fields[part]));
    TRY(keys_write(keys, out));
    if (!part_is_exact(part)) {
        return OK;
    }
    const char *item = arena_printf(arena, "vnd.pillarbox.%s.%s", part == RULE_FROM_IS ? "from" : "to", text);
    TRY_ALLOC(item);
    return string_write(out, ",\r\n                 environment :is ", item, " \"yes\")");
}

/* Raises *io_format to the format that the rule needs. */
static enum err conditions_write(const struct rule *rule, unsigned format_max, struct buf *out, unsigned *io_format)
{
    SCOPED_ARENA(arena, SCRIPT_TEXT_BYTES_MAX);
    const char *before = rule->parts[RULE_ANY] != NULL ? "if anyof (" : "if allof (";
    for (enum rule_part part = RULE_FROM; part <= RULE_LIST; part++) {
        if (rule->parts[part] != NULL) {
            struct rule_keys keys;
            TRY(condition_keys(part, rule->parts[part], format_max, &arena, io_format, &keys));
            TRY(buf_append_str(out, before));
            TRY(condition_write(part, rule->parts[part], &keys, &arena, out));
            before = ",\r\n          ";
        }
    }
    return buf_append_str(out, ") {\r\n");
}

/* Without the folder the message is kept. :mailboxid would follow a rename, but many mail programs delete a folder by
 * moving it into Trash, where new mail would be erased unseen. */
static enum err move_write(const char *folder, struct folder_namespace ns, struct buf *out)
{
    SCOPED_ARENA(arena, SCRIPT_TEXT_BYTES_MAX);
    const char *name = namespace_client_name(ns, folder, &arena);
    TRY_ALLOC(name);
    TRY(string_write(out, "    if mailboxexists ", name, " { "));
    return string_write(out, "fileinto ", name, "; }\r\n");
}

static enum err actions_write(const struct rule *rule, struct folder_namespace ns, struct buf *out)
{
    if (rule->parts[RULE_READ] != NULL) {
        TRY(string_write(out, "    addflag ", "\\Seen", ";\r\n"));
    }
    if (rule->parts[RULE_FLAG] != NULL) {
        TRY(string_write(out, "    addflag ", "\\Flagged", ";\r\n"));
    }
    if (rule->parts[RULE_FOLDER] != NULL) {
        TRY(move_write(rule->parts[RULE_FOLDER], ns, out));
    }
    if (rule->parts[RULE_TRASH] != NULL) {
        TRY(string_write(out, "    fileinto :create :specialuse ", "\\Trash", " \"Trash\";\r\n"));
    }
    if (rule->parts[RULE_FORWARD] != NULL) {
        TRY(string_write(out, "    redirect :copy ", rule->parts[RULE_FORWARD], ";\r\n"));
    }
    return buf_append_str(out, "    stop;\r\n}\r\n");
}

static enum err comments_write(const struct rule *rule, struct buf *out)
{
    TRY(buf_append_str(out, "\r\n"));
    for (enum rule_part part = 0; part < RULE_PARTS; part++) {
        if (rule->parts[part] != NULL) {
            TRY(buf_printf(out, "# %s: %s\r\n", rule_part_names[part],
                           rule_part_is_bool(part) ? RULE_YES : rule->parts[part]));
        }
    }
    return OK;
}

enum err rule_script_write(const struct rules *rules, struct folder_namespace ns, struct buf *out)
{
    SCOPED_BUF(body, out->limit_bytes);
    unsigned format = 1;
    for (const struct rule *rule = rules->list; rule < rules->list + rules->n; rule++) {
        if (format < 2 && (rule->parts[RULE_FROM_IS] != NULL || rule->parts[RULE_TO_IS] != NULL)) {
            format = 2;
        }
        if (format > format_limit(rules)) {
            return ERR_UNSUPPORTED;
        }
        TRY(comments_write(rule, &body));
        if (rule->parts[RULE_ENABLED] != NULL) {
            TRY(conditions_write(rule, format_limit(rules), &body, &format));
            TRY(actions_write(rule, ns, &body));
        }
    }
    TRY(buf_printf(out, FIRST_LINE, format));
    TRY(buf_append_str(out, script_head));
    return buf_append_slice(out, buf_slice(&body));
}

/* --- reading --- */

/* comment = "# " part ": " text CR. A name begins the next rule. Other lines are left to the comparison. */
static enum err line_read(struct slice line, struct arena *arena, struct rules *io)
{
    const size_t colon = slice_find(line, ':');
    enum rule_part part = 0;
    while (part < RULE_PARTS && !slice_eq_str(slice_sub(line, 2, colon), rule_part_names[part])) {
        part++;
    }
    if (part == RULE_PARTS) {
        return OK;
    }
    const char *text = arena_slice_str(arena, slice_sub(line, colon + 2, line.n - 1));
    TRY_ALLOC(text);
    if (part == RULE_NAME && io->n < RULES_MAX && rules_find(io, text) == io->n) {
        io->n++;
    }
    if (io->n == 0 || io->list[io->n - 1].parts[part] != NULL) {
        return ERR_INVAL;
    }
    io->list[io->n - 1].parts[part] = text;
    return OK;
}

/* The owner's namespace may have changed since the text was written. */
static enum err text_compare(const struct rules *rules, struct slice text)
{
    static const struct folder_namespace all[] = {{false, false}, {false, true}, {true, false}, {true, true}};
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        SCOPED_BUF(again, 2 * SCRIPT_TEXT_BYTES_MAX);
        const enum err e = rule_script_write(rules, all[i], &again);
        if (e == ERR_UNSUPPORTED) {
            return ERR_INVAL;
        }
        TRY(e);
        if (slice_eq(buf_slice(&again), text)) {
            return OK;
        }
    }
    return ERR_INVAL;
}

static unsigned format_of_text(struct slice text)
{
    if (slice_istarts_with(text, FIRST_LINE_START "1.")) {
        return 1;
    }
    if (slice_istarts_with(text, FIRST_LINE_START "2.")) {
        return 2;
    }
    return FORMAT_NEWEST;
}

enum err rule_script_read(struct slice text, struct arena *arena, struct rules *out)
{
    struct rules rules = {.format_max = format_of_text(text)};
    enum rule_part part;
    for (struct slice rest = text; rest.n > 0;) {
        const size_t end = slice_find(rest, '\n');
        TRY(line_read(slice_sub(rest, 0, end), arena, &rules));
        rest = slice_sub(rest, end + 1, rest.n);
    }
    for (size_t i = 0; i < rules.n; i++) {
        if (rule_problem(&rules.list[i], &part) != NULL) {
            return ERR_INVAL;
        }
    }
    TRY(text_compare(&rules, text));
    *out = rules;
    return OK;
}
