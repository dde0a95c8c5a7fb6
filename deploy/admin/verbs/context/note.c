#include "deploy/admin/verbs/context/note.h"

#include <stdarg.h>

#include "proto/base/mem.h"

/* Without memory for a long text, its beginning is sent. */
__attribute__((format(printf, 3, 0))) static void note_send(struct verb *v, struct verb_note note, const char *format,
                                                            va_list values)
{
    struct phrase_buf made;
    char *whole = NULL;
    note.phrase = phrase_vformat(&made, format, values);
    note.text = slice_str(phrase_text(note.phrase));
    if (note.text.n == PHRASE_TEXT_BYTES - 1) {
        const size_t bytes = phrase_vprint(&(char){0}, 1, format, values) + 1;
        whole = mem_alloc(bytes);
        if (whole != NULL) {
            note.text = slice_make(whole, phrase_vprint(whole, bytes, format, values));
        }
    }
    v->caller->sink->note(v, &note);
    mem_free(whole);
}

/* The body of a function whose last parameters are `format` and its values. */
#define NOTE_SEND(...)                                                                                                 \
    va_list values;                                                                                                    \
    va_start(values, format);                                                                                          \
    note_send(v, (struct verb_note){__VA_ARGS__}, format, values);                                                     \
    va_end(values)

void verb_say(struct verb *v, const char *format, ...)
{
    NOTE_SEND(NOTE_SENTENCE);
}

void verb_advise(struct verb *v, const char *format, ...)
{
    NOTE_SEND(NOTE_ADVICE);
}

void verb_warn(struct verb *v, const char *format, ...)
{
    NOTE_SEND(NOTE_WARNING, .verb = v->name);
}

void verb_warn_on(struct verb *v, const char *subject, const char *format, ...)
{
    NOTE_SEND(NOTE_WARNING, .verb = v->name, .subject = subject);
}

void verb_warn_queued(struct verb *v, const char *subject, uint64_t queued, const char *format, ...)
{
    NOTE_SEND(NOTE_WARNING, .verb = v->name, .subject = subject, .queued = queued);
}

void verb_warn_token(struct verb *v, const char *subject, uint64_t token, const char *format, ...)
{
    NOTE_SEND(NOTE_WARNING, .verb = v->name, .subject = subject, .token = token);
}

void verb_warn_plain(struct verb *v, const char *format, ...)
{
    NOTE_SEND(NOTE_WARNING);
}

/* --- failures --- */

void verb_code(struct verb *v, const char *code)
{
    v->code = code;
}

enum err verb_fail_as(struct verb *v, enum verb_outcome outcome, enum err e)
{
    v->reported = e;
    v->outcome = outcome;
    return e;
}

enum err verb_fail(struct verb *v, enum err e, const char *param, const char *format, ...)
{
    NOTE_SEND(NOTE_FAILURE, e, param, v->name);
    return verb_fail_as(v, VERB_FAILED, e);
}

enum err verb_fail_on(struct verb *v, enum err e, const char *param, const char *subject, const char *format, ...)
{
    NOTE_SEND(NOTE_FAILURE, e, param, v->name, subject);
    return verb_fail_as(v, VERB_FAILED, e);
}

enum err verb_fail_plain(struct verb *v, enum err e, const char *param, const char *format, ...)
{
    NOTE_SEND(NOTE_FAILURE, e, param);
    return verb_fail_as(v, VERB_FAILED, e);
}

enum err verb_refuse(struct verb *v, const char *param, const char *format, ...)
{
    NOTE_SEND(NOTE_REFUSAL, ERR_INVAL, param, v->name);
    return verb_fail_as(v, VERB_REFUSED, ERR_INVAL);
}

enum err verb_misuse(struct verb *v, const char *param, const char *format, ...)
{
    NOTE_SEND(NOTE_MISUSE, ERR_INVAL, param, v->name);
    return verb_fail_as(v, VERB_REFUSED, ERR_INVAL);
}

static bool needs_report(const struct verb *v, enum err e)
{
    return e != OK && e != v->reported;
}

/* The parameter that has this very text as its value. */
static const char *param_of(const struct verb *v, const char *text)
{
    for (size_t i = 0; text != NULL && i < v->n_args; i++) {
        if (v->args[i].text == text) {
            return v->args[i].name;
        }
    }
    return NULL;
}

static const struct phrase *error_phrase(const struct verb_def *def, enum err e)
{
    for (size_t i = 0; def != NULL && i < VERB_ERRORS_MAX; i++) {
        if (def->errors[i].err == e) {
            return def->errors[i].phrase;
        }
    }
    return NULL;
}

enum err verb_missing(struct verb *v, enum err e, const char *subject, const struct phrase *missing)
{
    if (!needs_report(v, e)) {
        return e;
    }
    if (e == ERR_NOTFOUND && missing != NULL) {
        return verb_fail_on(v, e, param_of(v, subject), subject, CODED("not_found reason", "not found: %p"),
                            NESTED(missing));
    }
    if (subject != NULL && subject[0] == '\0') {
        subject = NULL;
    }
    if (error_phrase(v->def, e) != NULL) {
        return verb_fail_on(v, e, param_of(v, subject), subject, "%p", NESTED(error_phrase(v->def, e)));
    }
    if (e == ERR_UNSUPPORTED) {
        return verb_fail(
            v, e, NULL,
            CODED("older_node",
                  "not yet supported, because some node runs an older version (see `pillarbox ctl cluster status`)"));
    }
    return verb_fail_on(v, e, NULL, subject, "%p", NESTED_ERR(e));
}

enum err verb_report(struct verb *v, enum err e, const char *subject)
{
    return verb_missing(v, e, subject, v->def != NULL ? v->def->missing : NULL);
}

enum err verb_fail_coded(struct verb *v, enum err e, const char *code, const struct buf *why)
{
    struct phrase_buf made;
    const struct slice text = slice_trim(buf_slice(why));
    if (!needs_report(v, e) || text.n == 0) {
        return verb_missing(v, e, NULL, NULL);
    }
    const struct verb_note note = {NOTE_FAILURE, e, .verb = v->name, .text = text,
                                   .phrase = phrase_of_text(&made, code, text)};
    v->caller->sink->note(v, &note);
    return verb_fail_as(v, VERB_FAILED, e);
}

enum err verb_fail_why(struct verb *v, enum err e, const struct buf *why)
{
    return verb_fail_coded(v, e, "", why);
}

enum err verb_fail_quietly(struct verb *v, enum err e)
{
    if (!needs_report(v, e)) {
        return e;
    }
    return verb_fail_as(v, VERB_FAILED, e);
}
