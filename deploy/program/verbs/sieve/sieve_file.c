/* Scripts in operators' files. */
#include <stdio.h>

#include "deploy/program/verbs/directory/items.h"
#include "deploy/program/verbs/sieve/sieve.h"
#include "deploy/program/ctl/ctl_text.h"
#include "proto/base/scope.h"
#include "proto/message/utf8.h"

#define LINE_BYTES_MAX 8192

struct verb_script_file verb_script_file_make(void)
{
    struct verb_script_file f;
    buf_init(&f.text, SIEVE_SCRIPT_BYTES_MAX);
    buf_init(&f.program, SIEVE_PROGRAM_BYTES_MAX);
    return f;
}

void verb_script_file_fini(struct verb_script_file *f)
{
    buf_fini(&f->text);
    buf_fini(&f->program);
}

static enum err script_problem_print(const char *path, const struct sieve_problem *problem)
{
    SCOPED_BUF(line, LINE_BYTES_MAX);
    if (strcmp(path, "-") == 0) {
        path = "stdin";
    }
    TRY(ctl_text_append(&line, path));
    TRY(buf_printf(&line, ":%u:%u: ", problem->line, problem->column));
    TRY(ctl_text_append(&line, problem->text));
    fprintf(stderr, "%.*s\n", (int)line.len, (const char *)buf_slice(&line).p);
    return OK;
}

/* Sieve takes any bytes in a string, but those of an editor's own code page match nothing and garble a reply. */
static void encoding_warn(const char *command, struct slice text)
{
    enum utf8_stop stop;
    size_t valid = utf8_valid_bytes(text, &stop);
    unsigned line = 1;
    for (size_t i = 0; i < valid; i++) {
        line += text.p[i] == '\n';
    }
    if (valid < text.n) {
        fprintf(stderr, "pillarbox ctl: %s: note: line %u is not UTF-8; save the script as UTF-8\n", command, line);
    }
}

bool verb_script_file_read(const char *command, const char *path, struct verb_script_file *out)
{
    struct sieve_problem problem;
    SCOPED_BUF(why, LINE_BYTES_MAX);
    enum err e = old_file_read(path, &out->text, &why);
    if (e == ERR_LIMIT) {
        fprintf(stderr, "pillarbox ctl: %s: a script may have %d KiB at most\n", command,
                SIEVE_SCRIPT_BYTES_MAX / 1024);
        return false;
    }
    if (e == OK) {
        encoding_warn(command, buf_slice(&out->text));
        e = sieve_compile(buf_slice(&out->text), &out->program, &problem);
        if (e == ERR_INVAL && script_problem_print(path, &problem) == OK) {
            return false;
        }
    }
    if (e != OK) {
        old_fail_why(command, slice_trim(buf_slice(&why)), e);
    }
    return e == OK;
}

static struct slice without_ending(struct slice name, const char *ending)
{
    size_t n = strlen(ending);
    if (name.n >= n && slice_ieq_str(slice_sub(name, name.n - n, name.n), ending)) {
        name.n -= n;
    }
    return name;
}

const char *verb_script_file_name(struct arena *arena, const char *path)
{
    const char *slash = strrchr(path, '/');
    if (strcmp(path, "-") == 0 || strcmp(path, "/dev/stdin") == 0 || slice_istarts_with(slice_str(path), "/dev/fd/")) {
        return "";
    }
    if (slash != NULL) {
        path = slash + 1;
    }
    struct slice name = slice_str(path + strspn(path, ".")); /* ".dovecot.sieve" */
    name = without_ending(name, ".txt");
    name = without_ending(name, ".sieve");
    name = without_ending(name, ".siv");
    return arena_slice_str(arena, name);
}
