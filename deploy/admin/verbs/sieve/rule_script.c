#include "deploy/admin/verbs/sieve/rule_script.h"

#include "deploy/admin/verbs/context/text.h"
#include "proto/base/quoted.h"
#include "proto/base/scope.h"
#include "proto/mail/script.h"
#include "proto/message/utf8.h"

/* Without "variables" and "encoded-character", only quotes and backslashes mean something in a string. */
static const char script_head[] =
    "# Simple rules, format 1. Once this script is edited, the console only shows it.\r\n"
    "require [\"comparator-i;unicode-casemap\", \"copy\", \"environment\", \"fileinto\", \"imap4flags\", \"mailbox\", "
    "\"special-use\"];\r\n"
    "if environment :is \"vnd.pillarbox.junk\" \"yes\" { stop; }\r\n";

const char *const rule_part_names[RULE_PARTS] = {
    [RULE_NAME] = "name", [RULE_FROM] = "from",     [RULE_TO] = "to",           [RULE_SUBJECT] = "subject",
    [RULE_LIST] = "list", [RULE_FOLDER] = "folder", [RULE_FORWARD] = "forward", [RULE_TRASH] = "trash",
    [RULE_READ] = "read", [RULE_FLAG] = "flag",     [RULE_ANY] = "any",         [RULE_ENABLED] = "enabled",
};

/* --- what a rule may be --- */

static bool text_is_valid(const char *text)
{
    enum utf8_stop stop;
    const struct slice s = slice_str(text);
    return slice_trim(s).n > 0 && s.n <= RULE_PART_BYTES_MAX && utf8_valid_bytes(s, &stop) == s.n &&
           verb_printable(text);
}

static bool has_one_of(const struct rule *rule, enum rule_part first, enum rule_part last)
{
    while (first <= last && rule->parts[first] == NULL) {
        first++;
    }
    return first <= last;
}

const char *rule_problem(const struct rule *rule, enum rule_part *out_part)
{
    for (enum rule_part part = 0; part < RULE_PARTS; part++) {
        if ((part == RULE_NAME || rule->parts[part] != NULL) && !text_is_valid(rule->parts[part])) {
            *out_part = part;
            return "a rule's text is one line that is not blank, with up to 500 bytes of UTF-8";
        }
    }
    if (strcmp(rule->parts[RULE_NAME], ".") == 0 || strcmp(rule->parts[RULE_NAME], "..") == 0) {
        *out_part = RULE_NAME;
        return "no URL could name a rule that is called '.' or '..'";
    }
    if (!has_one_of(rule, RULE_FROM, RULE_LIST)) {
        *out_part = RULE_FROM;
        return "a rule needs a condition: from, to, subject or list";
    }
    if (!has_one_of(rule, RULE_FOLDER, RULE_FLAG)) {
        *out_part = RULE_FOLDER;
        return "a rule needs an action: folder, trash, read, flag or forward";
    }
    if (rule->parts[RULE_FOLDER] != NULL && rule->parts[RULE_TRASH] != NULL) {
        *out_part = RULE_FOLDER;
        return "a rule moves mail to a folder or to Trash, but not to both";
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

static enum err conditions_write(const struct rule *rule, struct buf *out)
{
    static const char *const fields[] = {[RULE_FROM] = "\"from\"",
                                         [RULE_TO] = "[\"to\", \"cc\"]",
                                         [RULE_SUBJECT] = "\"subject\"",
                                         [RULE_LIST] = "\"list-id\""};
    const char *before = rule->parts[RULE_ANY] != NULL ? "if anyof (" : "if allof (";
    for (enum rule_part part = RULE_FROM; part <= RULE_LIST; part++) {
        if (rule->parts[part] != NULL) {
            TRY(buf_printf(out, "%sheader :comparator \"i;unicode-casemap\" :contains %s ", before, fields[part]));
            TRY(quoted_append(out, slice_str(rule->parts[part])));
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
    TRY(buf_append_str(out, script_head));
    for (const struct rule *rule = rules->list; rule < rules->list + rules->n; rule++) {
        TRY(comments_write(rule, out));
        if (rule->parts[RULE_ENABLED] != NULL) {
            TRY(conditions_write(rule, out));
            TRY(actions_write(rule, ns, out));
        }
    }
    return OK;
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
        TRY(rule_script_write(rules, all[i], &again));
        if (slice_eq(buf_slice(&again), text)) {
            return OK;
        }
    }
    return ERR_INVAL;
}

enum err rule_script_read(struct slice text, struct arena *arena, struct rules *out)
{
    struct rules rules = {.n = 0};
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
