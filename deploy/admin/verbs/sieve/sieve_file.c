/* Scripts in operators' files. */
#include "deploy/admin/verbs/sieve/sieve.h"
#include "proto/base/scope.h"
#include "proto/message/utf8.h"

#define WHY_BYTES_MAX 8192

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

/* Sieve takes any bytes in a string, but those of an editor's own code page match nothing and garble a reply. */
static void encoding_warn(struct verb *v, struct slice text)
{
    enum utf8_stop stop;
    size_t valid = utf8_valid_bytes(text, &stop);
    unsigned line = 1;
    for (size_t i = 0; i < valid; i++) {
        line += text.p[i] == '\n';
    }
    if (valid < text.n) {
        verb_warn(v, CODED("sieve.not_utf8 line", "note: line %u is not UTF-8; save the script as UTF-8"), line);
    }
}

enum err verb_script_file_read(struct verb *v, const char *param, struct verb_script_file *out)
{
    struct sieve_problem problem;
    SCOPED_BUF(why, WHY_BYTES_MAX);
    enum err e = verb_read(v, param, &out->text, &why);
    if (e == ERR_LIMIT) {
        return verb_fail(v, e, param, CODED("sieve.large most_kib", "a script must not be larger than %d KiB"),
                         SIEVE_SCRIPT_BYTES_MAX / 1024);
    }
    TRY(verb_fail_coded(v, e, "input.unreadable", &why));
    encoding_warn(v, buf_slice(&out->text));
    e = sieve_compile(buf_slice(&out->text), &out->program, &problem);
    if (e == ERR_INVAL && verb_form(v) == FORM_DATA) { /* A request or a document has no file name. */
        return verb_fail(v, e, param, CODED("sieve.syntax line column diagnosis", "line %u, column %u: %s"),
                         problem.line, problem.column, problem.text);
    }
    if (e == ERR_INVAL) {
        verb_advise(v, CODED("sieve.file_syntax file line column diagnosis", "%s:%u:%u: %s"),
                    verb_safe(&v->arena, verb_input_label(v, param)), problem.line, problem.column,
                    verb_safe(&v->arena, problem.text));
        return verb_fail_quietly(v, e);
    }
    return verb_fail_coded(v, e, "input.unreadable", &why);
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
