#include "deploy/admin/verbs/apply/nested.h"

#include <stdio.h>

#include "deploy/admin/verbs/context/wording.h"
#include "deploy/admin/verbs/json/binding.h"
#include "deploy/admin/verbs/json/writer.h"
#include "proto/base/scope.h"

#define ARGUMENTS_BYTES_MAX (8 * 1024 * 1024)
#define UNWANTED_RESULT_BYTES_MAX (1024 * 1024)

struct nested_call {
    const struct verb_nested *request;
    struct verb_nested_end *end;
    struct verb *outer;
    struct verb_binding binding;
    struct verb_json json;
};

static struct nested_call *nested_of(const struct verb *v)
{
    return v->caller->user;
}

/* --- the inner verb's caller --- */

static void nested_begin(struct verb *v, enum verb_shape shape, const char *name)
{
    verb_json_begin(&nested_of(v)->json, shape, name);
}

static void nested_row(struct verb *v, const struct verb_value *values, size_t n)
{
    verb_json_row(&nested_of(v)->json, v, values, n);
}

static void nested_fields(struct verb *v, const struct verb_value *values, size_t n)
{
    verb_json_fields(&nested_of(v)->json, v, values, n);
}

static void nested_end(struct verb *v)
{
    verb_json_end(&nested_of(v)->json);
}

static void nested_note(struct verb *v, const struct verb_note *note)
{
    const struct nested_call *c = nested_of(v);

    if (note->kind == NOTE_WARNING && !c->request->dry) {
        verb_warn_on(c->outer, c->request->subject, "%p", NESTED(note->phrase));
    }
    if (note->err == OK || !phrase_buf_is_empty(&c->end->why)) {
        return;
    }

    char worded[VERB_WORDING_BYTES];
    phrase_reword(&c->end->why, note->phrase, verb_wording(v, phrase_text(note->phrase), worded));
    const struct verb_param *p = NULL;
    if (note->param != NULL) {
        p = verb_param_find(v->def, note->param);
    }
    if (p != NULL && (p->use & PARAM_IS_SUBJECT) == 0) {
        snprintf(c->end->member, sizeof(c->end->member), "%s", verb_member_name(p));
    }
}

static void nested_progress(const struct verb_progress *p)
{
    (void)p;
}

static enum err nested_flush(struct verb *v)
{
    (void)v;
    return OK;
}

static enum err nested_before_write(struct verb *v)
{
    const struct nested_call *c = nested_of(v);
    __atomic_store_n(&c->end->writes, true, __ATOMIC_RELAXED);
    if (c->request->dry) {
        return ERR_PERM;
    }
    return OK;
}

static enum err nested_secret(struct verb *v, const struct verb_param *p, struct slice *out)
{
    return verb_binding_secret(&nested_of(v)->binding, v, p, out);
}

static enum err nested_read(struct verb *v, const char *name, struct buf *out, struct buf *why)
{
    (void)why;
    return verb_binding_read(&nested_of(v)->binding, v, name, out);
}

static enum err nested_config(struct verb *v, struct config *out, struct buf *why)
{
    struct verb *outer = nested_of(v)->outer;
    return outer->caller->config(outer, out, why);
}

static struct verb_caller nested_caller(struct nested_call *c)
{
    static const struct verb_sink sink = {.begin = nested_begin,
                                          .row = nested_row,
                                          .fields = nested_fields,
                                          .end = nested_end,
                                          .note = nested_note,
                                          .progress = nested_progress,
                                          .flush = nested_flush};
    struct verb_caller caller = *c->outer->caller;
    caller.sink = &sink;
    caller.form = FORM_DATA;
    caller.user = c;
    caller.write_mode = WRITE_MERGE;
    caller.if_match = NULL;
    caller.if_none_match = NULL;
    if (c->request->only_new) {
        caller.if_none_match = "*";
    }
    caller.before_write = nested_before_write;
    caller.secret = nested_secret;
    caller.read = nested_read;
    caller.config = nested_config;
    caller.import_key = NULL;
    return caller;
}

bool verb_is_nested(const struct verb *v)
{
    return v->caller->before_write == nested_before_write;
}

/* --- a run --- */

static enum err nested_bind(struct nested_call *c)
{
    const struct verb_param *subject = c->request->def->params;
    while (subject->name != NULL && (subject->use & PARAM_IS_SUBJECT) == 0) {
        subject++;
    }
    if (subject->name != NULL && ((subject->use & PARAM_REQUIRED) != 0 || strcmp(c->request->subject, "*") != 0)) {
        TRY(verb_bind_text(&c->binding, subject, slice_str(c->request->subject)));
    }
    if (c->request->members == NULL) {
        return OK;
    }
    return verb_bind_json(&c->binding, c->request->members);
}

static enum err nested_execute(struct nested_call *c, struct verb *inner)
{
    enum err e = nested_bind(c);
    if (e == ERR_INVAL) {
        snprintf(c->end->member, sizeof(c->end->member), "%s", c->binding.field);
        phrase_format(&c->end->why, "%p", NESTED(c->binding.problem));
    }
    if (c->binding.unknown) {
        c->end->code = "unknown_member";
    }
    TRY(e);
    if (verb_run(inner, c->request->def, c->binding.args, c->binding.n_args) == VERB_DONE ||
        (c->request->dry && c->end->writes)) {
        return OK;
    }
    c->end->code = inner->code;
    return inner->reported;
}

enum err verb_nested_run(struct verb *v, const struct verb_nested *n, struct verb_nested_end *out)
{
    SCOPED_ARENA(arguments, ARGUMENTS_BYTES_MAX);
    SCOPED_BUF(unwanted, UNWANTED_RESULT_BYTES_MAX);
    struct nested_call c = {n, out, v, {.def = n->def, .arena = &arguments}, {.out = n->result}};
    const struct verb_caller caller = nested_caller(&c);
    struct verb inner = {.backend = NULL};
    *out = (struct verb_nested_end){.writes = false};
    if (n->result == NULL) {
        c.json.out = &unwanted;
    }
    TRY(verb_shards(v, &inner.shards)); /* connects */
    enum err e = verb_open(&inner, &caller, n->name);
    if (e == OK) {
        inner.backend = v->backend;
        inner.declarations = n->declarations;
        e = nested_execute(&c, &inner);
        inner.backend = NULL;
    }
    verb_close(&inner);
    if (e == OK && n->result != NULL) {
        e = c.json.error;
    }
    if (e != OK && phrase_buf_is_empty(&out->why)) {
        phrase_format(&out->why, "%p", NESTED_ERR(e));
    }
    return e;
}
