#include "deploy/admin/ctl/ctl.h"
#include "deploy/admin/migration/job/cluster_reader.h"
#include "deploy/admin/readers/maildir/maildir_writer.h"
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/directory/names.h"
#include "proto/base/scope.h"

#define EXPORT_TEXTS_BYTES_MAX ((size_t)256 << 20)
#define EXPORT_LINE_BYTES_MAX ((size_t)64 << 10)

static const struct verb_param mail_export_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user whose mail is exported."},
    {"dir", PARAM_WORD, PARAM_ARG,
     "Maildir to write. The directory must be new, be empty, or contain an earlier export. Sieve scripts are written "
     "to DIR/../sieve."},
    {"layout", PARAM_CHOICE, PARAM_OPTION,
     "Directory layout of the folders. With `maildir++`, the subfolder B of folder A is written as `.A.B`; with `fs`, "
     "as `A/B`.",
     .choices = "maildir++|fs", .otherwise = "maildir++"},
    {NULL},
};

static const struct verb_cell finding_cells[] = {
    {"account", CELL_TEXT, "Address of the account."},
    {"message", CELL_TEXT, "Text of the problem or note."},
    {NULL},
};

static const struct verb_cell mail_export_fields[] = {
    {"folders", CELL_NUMBER, "Number of folders in the Maildir after the export."},
    {"messages", CELL_NUMBER, "Number of messages in the Maildir after the export."},
    {"added", CELL_NUMBER, "Number of messages that this export wrote to the Maildir."},
    {"updated", CELL_NUMBER, "Number of messages whose flags have changed since an earlier export."},
    {"removed", CELL_NUMBER,
     "Number of messages of an earlier export that were removed because the account no longer has them."},
    {"bytes", CELL_BYTES, "Total size of the messages that this export wrote to the Maildir."},
    {"commands", CELL_TEXTS, "Commands to run on the Dovecot server before the user's first login there."},
    {"problems", CELL_LIST, "Problems that left the export incomplete.", .cells = finding_cells},
    {"notes", CELL_LIST, "Further notes for the operator about the export.", .cells = finding_cells},
    {NULL},
};

struct mail_export {
    struct verb *verb;
    const char *address;
    struct arena arena;
    struct buf commands;    /* pointers to texts */
    struct buf findings[2]; /* the same, by enum reader_finding */
    bool has_problem;
    struct verb_progress progress;
};

static void mail_export_fini(struct mail_export *x)
{
    arena_fini(&x->arena);
    buf_fini(&x->commands);
    buf_fini(&x->findings[READER_NOTE]);
    buf_fini(&x->findings[READER_PROBLEM]);
}

static enum err export_text_keep(struct mail_export *x, struct slice text, struct buf *list)
{
    const char *copy = arena_slice_str(&x->arena, text);
    TRY_ALLOC(copy);
    return buf_append(list, (const void *)&copy, sizeof(copy));
}

static struct verb_texts export_texts(const struct buf *list)
{
    return (struct verb_texts){(char **)(void *)list->base, list->len / sizeof(char *)};
}

static void export_report(void *user, enum reader_finding finding, const char *text)
{
    struct mail_export *x = user;
    x->has_problem |= finding == READER_PROBLEM;
    if (verb_form(x->verb) != FORM_JSON || export_text_keep(x, slice_str(text), &x->findings[finding]) != OK) {
        verb_warn_on(x->verb, x->address, "%s", verb_safe(&x->arena, text));
    }
}

static void export_advance(void *user, size_t messages)
{
    verb_progress_add(&((struct mail_export *)user)->progress, messages);
}

/* --- the commands for Dovecot --- */

static enum err shell_word_write(const char *word, struct buf *out)
{
    static const char plain[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789@+_-./";
    if (word[strspn(word, plain)] == '\0') {
        return buf_printf(out, " %s", word);
    }
    TRY(buf_append_str(out, " '"));
    for (; *word != '\0'; word++) {
        if (*word == '\'') {
            TRY(buf_append_str(out, "'\\'"));
        }
        TRY(buf_append_u8(out, (uint8_t)*word));
    }
    return buf_append_u8(out, '\'');
}

/* Dovecot would count MODSEQ from 1 again, and CONDSTORE clients would miss changes. */
static enum err export_command_add(void *user, const char *folder, const struct reader_list *list)
{
    struct mail_export *x = user;
    SCOPED_BUF(line, EXPORT_LINE_BYTES_MAX);
    TRY(buf_append_str(&line, "doveadm mailbox update -u"));
    TRY(shell_word_write(x->address, &line));
    TRY(buf_printf(&line, " --min-highest-modseq %llu", (unsigned long long)list->highestmodseq));
    if (folder[0] == '-') {
        TRY(buf_append_str(&line, " --"));
    }
    TRY(shell_word_write(folder, &line));
    return export_text_keep(x, buf_slice(&line), &x->commands);
}

/* --- the result --- */

static void export_findings_give(const struct mail_export *x, const char *name, enum reader_finding finding)
{
    const struct verb_texts texts = export_texts(&x->findings[finding]);
    verb_list(x->verb, name);
    for (size_t i = 0; i < texts.n; i++) {
        VERB_ROW(x->verb, {"account", .text = x->address}, {"message", .text = texts.list[i]});
    }
}

/* The lines are a shell script. */
static void export_result_give(struct mail_export *x, const struct maildir_export_counts *c)
{
    struct verb *v = x->verb;
    const struct verb_texts commands = export_texts(&x->commands);
    if ((verb_form(v) & FORMS_TEXT) != 0) {
        verb_say(v, "# folders %llu, messages %llu: added %llu, updated %llu, removed %llu",
                 (unsigned long long)c->folders, (unsigned long long)c->messages, (unsigned long long)c->added,
                 (unsigned long long)c->updated, (unsigned long long)c->removed);
        verb_say(v, "# Run these at Dovecot once the files are in place, and before the first login:");
        for (size_t i = 0; i < commands.n; i++) {
            verb_say(v, "%s", verb_safe(&x->arena, commands.list[i]));
        }
        return;
    }
    VERB_FIELDS(v, {"folders", .number = c->folders}, {"messages", .number = c->messages},
                {"added", .number = c->added}, {"updated", .number = c->updated}, {"removed", .number = c->removed},
                {"bytes", .number = c->bytes}, {"commands", .texts = commands.list, .n = commands.n});
    export_findings_give(x, "problems", READER_PROBLEM);
    export_findings_give(x, "notes", READER_NOTE);
    verb_end(v);
}

static enum err export_account_open(struct mail_export *x, struct mail_reader **out)
{
    struct verb *v = x->verb;
    const Pb__ResolvedTarget *user;
    const Pb__ReadAccountResult *row;
    TRY(verb_account_find(v, verb_text(v, "address"), &user));
    x->address = user->name;
    TRY(verb_account_read(v, (struct shard_id){user->shard}, (struct account_id){user->account}, &row));
    if (row->remote != NULL && row->remote->remote) {
        export_report(x, READER_NOTE,
                      "the account is remote (still served by its old server), so the export contains only what the "
                      "last import copied");
    }
    TRY(verb_audit_access(v, x->address, arena_printf(&v->arena, "read=mail to=%s", verb_text(v, "dir"))));
    return cluster_reader_open(v, x->address, out);
}

static enum err mail_export_run(struct verb *v)
{
    SCOPED(mail_export_fini) struct mail_export x = {.verb = v};
    arena_init(&x.arena, EXPORT_TEXTS_BYTES_MAX);
    buf_init(&x.commands, EXPORT_TEXTS_BYTES_MAX);
    buf_init(&x.findings[READER_NOTE], EXPORT_TEXTS_BYTES_MAX);
    buf_init(&x.findings[READER_PROBLEM], EXPORT_TEXTS_BYTES_MAX);
    SCOPED(mail_reader_close) struct mail_reader *reader = NULL;
    TRY(export_account_open(&x, &reader));

    const struct maildir_export how = {.dir = verb_text(v, "dir"),
                                       .fs = strcmp(verb_text(v, "layout"), "fs") == 0,
                                       .options = {.address = x.address, .report = export_report, .user = &x},
                                       .folder_done = export_command_add,
                                       .advance = export_advance};
    struct maildir_export_counts counts;
    SCOPED_BUF(why, EXPORT_LINE_BYTES_MAX);
    x.progress = verb_progress_begin(v, "messages exported", 0);
    const enum err e = maildir_export(reader, &how, &counts, &why);
    verb_progress_end(&x.progress);
    TRY(verb_fail_why(v, e, &why));
    export_result_give(&x, &counts);
    return x.has_problem ? verb_fail_quietly(v, ERR_HERE(ERR_CORRUPT)) : OK;
}

CTL_CMD(mail_export) = {
    .name = "mail export",
    .group = GROUP_MOVING_IN,
    .help = "export a user's mail and Sieve scripts as a Maildir for Dovecot",
    .params = mail_export_params,
    .fields = mail_export_fields,
    .forms = FORM_JSON,
    .missing = VERB_NO_USER,
    .run = mail_export_run,
};
