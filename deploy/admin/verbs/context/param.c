#include "deploy/admin/verbs/context/param.h"

#include <inttypes.h>

#include "deploy/admin/verbs/context/note.h"
#include "deploy/admin/verbs/context/text.h"
#include "deploy/config/config.h"
#include "deploy/config/local_time.h"
#include "proto/base/assert.h"
#include "proto/base/clock.h"
#include "proto/base/piece.h"
#include "proto/base/scope.h"
#include "proto/message/domain_name.h"
#include "proto/message/mail_address.h"

#define WHY_BYTES_MAX (64 * 1024)

/* --- values --- */

static const struct verb_param *param_named(const struct verb_def *def, struct slice name)
{
    for (const struct verb_param *p = def->params; p != NULL && p->name != NULL; p++) {
        if (slice_eq_str(name, p->name)) {
            return p;
        }
    }
    return NULL;
}

const struct verb_param *verb_param_find(const struct verb_def *def, const char *name)
{
    return param_named(def, slice_str(name));
}

static size_t index_of(const struct verb *v, struct slice name)
{
    const struct verb_param *p = param_named(v->def, name);
    ASSERT(p != NULL);
    return (size_t)(p - v->def->params);
}

bool verb_given(const struct verb *v, const char *name)
{
    return verb_texts(v, name).n > 0;
}

bool verb_cleared(const struct verb *v, const char *name)
{
    return v->given[index_of(v, slice_str(name))].cleared;
}

const char *verb_text(const struct verb *v, const char *name)
{
    const size_t i = index_of(v, slice_str(name));
    if (v->given[i].texts.n == 0) {
        return v->def->params[i].otherwise;
    }
    return v->given[i].texts.list[0];
}

const char *verb_text_or(const struct verb *v, const char *name, const char *otherwise)
{
    if (!verb_given(v, name)) {
        return otherwise;
    }
    return verb_text(v, name);
}

struct verb_texts verb_texts(const struct verb *v, const char *name)
{
    return v->given[index_of(v, slice_str(name))].texts;
}

uint64_t verb_number(const struct verb *v, const char *name)
{
    return v->given[index_of(v, slice_str(name))].number;
}

const char *verb_subject(const struct verb *v)
{
    for (const struct verb_param *p = v->def->params; p != NULL && p->name != NULL; p++) {
        if ((p->use & PARAM_IS_SUBJECT) != 0 && verb_given(v, p->name)) {
            return verb_text(v, p->name);
        }
    }
    return NULL;
}

/* --- what the caller is asked for --- */

enum err verb_secret(struct verb *v, const char *name, struct slice *out)
{
    return verb_fail_quietly(v, v->caller->secret(v, &v->def->params[index_of(v, slice_str(name))], out));
}

enum err verb_read(struct verb *v, const char *name, struct buf *out, struct buf *why)
{
    return v->caller->read(v, verb_text(v, name), out, why);
}

const char *verb_input_label(const struct verb *v, const char *name)
{
    if (strcmp(verb_text(v, name), "-") == 0) {
        return "stdin";
    }
    return verb_text(v, name);
}

enum err verb_config(struct verb *v, struct config *out)
{
    SCOPED_BUF(why, WHY_BYTES_MAX);
    enum err e = v->caller->config(v, out, &why);
    if (e == OK) {
        return OK;
    }
    struct slice reason = slice_trim(buf_slice(&why));
    if (reason.n == 0) {
        reason = slice_str(err_text(e));
    }
    return verb_fail_plain(v, e, NULL,
                           CODED("config.unreadable diagnosis",
                                 "the server's configuration cannot be read; specify the file with --config: %.*s"),
                           (int)reason.n, (const char *)reason.p);
}

/* --- the checks of types --- */

static enum err bad_value(struct verb *v, const struct verb_param *p, const char *text, const struct phrase *problem)
{
    if ((p->use & PARAM_STRICT) != 0) {
        return verb_refuse(v, p->name, CODED("value.invalid value reason", "'%s': %p"), text, NESTED(problem));
    }
    return verb_fail(v, ERR_INVAL, p->name, CODED("value.invalid value reason", "'%s': %p"), text, NESTED(problem));
}

/* NULL: there is none. */
static const struct phrase *name_problem(const struct verb_param *p, const char *text)
{
    const bool is_new = p->type == PARAM_NEW_ADDRESS || p->type == PARAM_NEW_DOMAIN;
    const enum domain_syntax syntax = is_new ? DOMAIN_HOSTED : DOMAIN_STORED;
    if (p->type == PARAM_DOMAIN || p->type == PARAM_NEW_DOMAIN) {
        return domain_name_problem(slice_str(text), syntax);
    }
    if ((p->use & PARAM_CATCH_ALL) != 0 && mail_address_is_whole_domain(text)) {
        return domain_name_problem(slice_str(text + 1), syntax);
    }
    return mail_address_problem(slice_str(text), is_new ? MAIL_ADDRESS_HOSTED : MAIL_ADDRESS_STORED);
}

static enum err name_check(struct verb *v, const struct verb_param *p, const char *text)
{
    const struct phrase *problem = name_problem(p, text);
    if (problem == NULL) {
        return OK;
    }
    return bad_value(v, p, verb_printable(text) ? text : "ADDRESS", problem);
}

static enum err choice_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    struct slice rest = slice_str(p->choices);
    for (uint64_t i = 0; rest.n > 0; i++) {
        if (slice_eq_str(piece_cut(&rest, '|'), text)) {
            *out = i;
            return OK;
        }
    }
    return verb_misuse(v, p->name, CODED("value.choice choices", "the value must be one of %s"), p->choices);
}

static enum err bool_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    *out = strcmp(text, "yes") == 0 || strcmp(text, "true") == 0;
    if (*out == 0 && strcmp(text, "no") != 0 && strcmp(text, "false") != 0) {
        return verb_misuse(v, p->name, CODED("value.yes_no", "the value must be yes or no"));
    }
    return OK;
}

static enum err number_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    const uint64_t max = p->max != 0 ? p->max : UINT64_MAX;
    if (slice_u64(slice_str(text), out) != OK || *out < p->min || *out > max) {
        return verb_misuse(v, p->name,
                           CODED("value.range least most", "the value must be a number from %" PRIu64 " to %" PRIu64),
                           p->min, max);
    }
    return OK;
}

static enum err time_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_ms)
{
    SCOPED_BUF(why, WHY_BYTES_MAX);
    if (local_time_parse(text, clock_wall_ms(clock_system()), out_ms, &why) != OK) {
        struct phrase_buf said;
        return verb_refuse(v, p->name, "%p", NESTED(phrase_of_text(&said, "value.time", buf_slice(&why))));
    }
    return OK;
}

enum err verb_type_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out_number)
{
    switch (p->type) {
    case PARAM_WORD:
        if (text[0] == '\0') {
            return verb_misuse(v, p->name, CODED("value.empty", "the value must not be empty"));
        }
        break;
    case PARAM_CHOICE:
        return choice_check(v, p, text, out_number);
    case PARAM_BOOL:
        return bool_check(v, p, text, out_number);
    case PARAM_NUMBER:
        return number_check(v, p, text, out_number);
    case PARAM_BYTES:
        if (config_bytes_parse(text, out_number) != OK) {
            return bad_value(v, p, text, VERB_BAD_SIZE);
        }
        break;
    case PARAM_DURATION:
        if (config_ms_parse(text, out_number) != OK) {
            return verb_misuse(v, p->name, CODED("value.duration", "the value must be a duration, such as 7d"));
        }
        break;
    case PARAM_TIME:
        return time_check(v, p, text, out_number);
    case PARAM_ADDRESS:
    case PARAM_DOMAIN:
    case PARAM_NEW_ADDRESS:
    case PARAM_NEW_DOMAIN:
        return name_check(v, p, text);
    case PARAM_FLAG:
    case PARAM_TEXT:
    case PARAM_USER:
    case PARAM_OUR_DOMAIN:
    case PARAM_TENANT:
    case PARAM_SECRET:
    case PARAM_INPUT:
    case PARAM_OUTPUT:
        break;
    }
    return OK;
}

/* --- the request --- */

static enum err arg_take(struct verb *v, struct arena *arena, const struct verb_arg *arg)
{
    const struct verb_param *p = verb_param_find(v->def, arg->name);
    if (p == NULL || (p->type == PARAM_SECRET && (p->use & PARAM_OPTION) == 0)) {
        return verb_misuse(v, arg->name, CODED("value.unknown_parameter", "there is no such parameter"));
    }
    if (verb_param_is_flag(p) != (arg->text == NULL)) {
        return verb_misuse(v, p->name,
                           CODED("value.flag", "a flag must not have a value, and any other parameter must have one"));
    }
    struct verb_given *given = &v->given[p - v->def->params];
    struct verb_texts *texts = &given->texts;
    const bool repeated = (p->use & PARAM_REPEATED) != 0;
    if (texts->n > 0 && !repeated) {
        return verb_misuse(v, p->name, CODED("value.twice", "this field must not be given twice"));
    }
    if ((p->use & PARAM_NULLABLE) != 0 && arg->text != NULL && arg->text[0] == '\0') {
        given->cleared = true;
        return OK;
    }
    if (texts->n == 0) {
        texts->list = arena_calloc(arena, repeated ? v->n_args : 1, sizeof(*texts->list));
    }
    TRY_ALLOC(texts->list);
    texts->list[texts->n++] = (char *)(uintptr_t)arg->text;
    return OK;
}

/* names: "all|off", or NULL. */
static bool any_given(const struct verb *v, const char *names)
{
    for (struct slice rest = slice_str(names); rest.n > 0;) {
        if (v->given[index_of(v, piece_cut(&rest, '|'))].texts.n > 0) {
            return true;
        }
    }
    return false;
}

static enum err use_check(struct verb *v, const struct verb_param *p)
{
    const bool given = verb_given(v, p->name);
    const bool cleared = verb_cleared(v, p->name);
    if (given && cleared) {
        return verb_misuse(v, p->name,
                           CODED("value.empty_among_others", "an empty value cannot be combined with other values"));
    }
    if (!given && !cleared && (p->use & PARAM_REQUIRED) != 0 && !any_given(v, p->excludes)) {
        return verb_misuse(v, p->name, CODED("value.missing", "this field is required"));
    }
    if (given && any_given(v, p->excludes)) {
        return verb_misuse(v, p->name, CODED("value.excludes others", "this field cannot be combined with %s"),
                           p->excludes);
    }
    if (given && p->needs != NULL && !any_given(v, p->needs)) {
        return verb_misuse(v, p->name, CODED("value.needs others", "this field also requires %s"), p->needs);
    }
    return OK;
}

static enum err values_check(struct verb *v, const struct verb_param *p, struct verb_given *given)
{
    if (given->texts.n == 0 && p->otherwise != NULL) {
        return verb_type_check(v, p, p->otherwise, &given->number);
    }
    for (size_t i = 0; i < given->texts.n; i++) {
        if (p->check != NULL) {
            TRY(p->check(v, p, given->texts.list[i], &given->number));
        } else {
            TRY(verb_type_check(v, p, given->texts.list[i], &given->number));
        }
    }
    return OK;
}

/* Plain numbers are checked first. A word in the place of one shows that the whole request was misunderstood. */
static enum err all_values_check(struct verb *v, bool numbers)
{
    const struct verb_param *params = v->def->params;
    for (size_t i = 0; params != NULL && params[i].name != NULL; i++) {
        if ((params[i].type == PARAM_NUMBER && params[i].check == NULL) == numbers) {
            TRY(values_check(v, &params[i], &v->given[i]));
        }
    }
    return OK;
}

enum err verb_params_take(struct verb *v, struct arena *arena)
{
    for (size_t i = 0; i < v->n_args; i++) {
        TRY(arg_take(v, arena, &v->args[i]));
    }
    return OK;
}

enum err verb_params_check(struct verb *v)
{
    const struct verb_param *params = v->def->params;
    for (size_t i = 0; params != NULL && params[i].name != NULL; i++) {
        TRY(use_check(v, &params[i]));
    }
    TRY(all_values_check(v, true));
    return all_values_check(v, false);
}
