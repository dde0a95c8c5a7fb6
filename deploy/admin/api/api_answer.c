#include "deploy/admin/api/api_answer.h"

#include "deploy/admin/verbs/json/writer.h"
#include "frontend/http/http_server.h"
#include "proto/base/scope.h"

void api_answer_init(struct api_answer *a)
{
    *a = (struct api_answer){.type = API_JSON_TYPE};
    buf_init(&a->body, API_ANSWER_BYTES_MAX);
}

void api_answer_fini(struct api_answer *a)
{
    buf_wipe(&a->body);
}

enum err api_answer_add(struct api_answer *a, const char *name, struct slice value)
{
    buf_truncate(&a->body, a->body.len - 1);
    if (a->body.len > 1) {
        TRY(buf_append_u8(&a->body, ','));
    }
    TRY(buf_printf(&a->body, "\"%s\":", name));
    TRY(buf_append_slice(&a->body, value));
    return buf_append_u8(&a->body, '}');
}

enum err api_answer_add_text(struct api_answer *a, const char *name, const char *text)
{
    SCOPED_BUF(value, API_ANSWER_BYTES_MAX);
    if (text == NULL) {
        return api_answer_add(a, name, slice_str("null"));
    }
    TRY(verb_json_string(&value, slice_str(text)));
    return api_answer_add(a, name, buf_slice(&value));
}

/* --- problems --- */

struct api_problem api_problem_of(enum api_problem_kind kind)
{
#define ROW(name, status, code, meaning) {status, code, PHRASE("problem." code, meaning)},
    static const struct api_problem all[] = {API_PROBLEM_LIST(ROW)};
#undef ROW
    return all[kind];
}

static enum api_problem_kind kind_of_error(enum err e)
{
    switch (e) {
    case ERR_AUTH:
        return API_UNAUTHORIZED;
    case ERR_PERM:
    case ERR_AUTHZ:
        return API_FORBIDDEN;
    case ERR_NOTFOUND:
    case ERR_EXPUNGED:
        return API_NOT_FOUND;
    case ERR_EXISTS:
        return API_EXISTS;
    case ERR_LIMIT:
    case ERR_QUOTA:
        return API_LIMIT;
    case ERR_NONEMPTY:
        return API_NOT_EMPTY;
    case ERR_LOCKED:
    case ERR_STALE:
    case ERR_NOPARENT:
        return API_CONFLICT;
    case ERR_UNSUPPORTED:
        return API_UNSUPPORTED;
    case ERR_INVAL:
    case ERR_CHARSET:
        return API_INVALID;
    case ERR_THROTTLED:
        return API_RATE;
    case ERR_FULL:
        return API_FULL;
    case ERR_NOMEM:
    case ERR_NOT_LEADER:
    case ERR_UNAVAILABLE:
    case ERR_COLD:
    case ERR_BACKLOG:
    case ERR_TIMEOUT:
    case ERR_OVERLOAD:
    case ERR_CLOSED:
    case ERR_EXPIRED:
    case ERR_SHUTDOWN:
    case ERR_MOVED:
        return API_UNAVAILABLE;
    case OK:
    case ERR_CORRUPT:
    case ERR_IO:
    case ERR_PROTOCOL:
    case ERR_TLS:
        break;
    }
    return API_INTERNAL;
}

struct api_problem api_problem_of_error(enum err e)
{
    return api_problem_of(kind_of_error(e));
}

static enum err problem_write(struct api_answer *a, const struct api_problem *p)
{
    SCOPED_BUF(coded, API_ANSWER_BYTES_MAX);
    TRY(verb_json_phrase(&coded, p->detail, p->subject, phrase_text(p->detail)));
    TRY(buf_printf(&a->body, "{\"type\":\"about:blank\",\"title\":\"%s\",\"status\":%u,\"code\":\"%s\"}",
                   http_status_text(p->status), p->status, p->code));
    TRY(api_answer_add_text(a, "detail", phrase_text(p->detail)));
    TRY(api_answer_add(a, "detail" VERB_CODED_SUFFIX, buf_slice(&coded)));
    if (p->field != NULL) {
        return api_answer_add_text(a, "field", p->field);
    }
    return OK;
}

void api_answer_problem(struct api_answer *a, struct api_problem p)
{
    a->status = p.status;
    a->type = API_PROBLEM_TYPE;
    a->etag[0] = '\0';
    buf_reset(&a->body);
    if (problem_write(a, &p) != OK) {
        buf_reset(&a->body);
    }
}

void api_answer_fail(struct api_answer *a, enum api_problem_kind kind, const struct phrase *detail)
{
    struct api_problem p = api_problem_of(kind);
    if (detail != NULL) {
        p.detail = detail;
    }
    api_answer_problem(a, p);
}
