/* An answer before it is sent, and the problems (RFC 9457) that it can tell of. Pure. */
#pragma once

#include "deploy/admin/verbs/context/context.h"

#define API_JSON_TYPE "application/json"
#define API_PROBLEM_TYPE "application/problem+json"
#define API_ANSWER_BYTES_MAX (16 * 1024 * 1024)
#define API_TOKEN_IDS_BYTES (50 * 18) /* Room for 50 token ids with separators. */

/* X(name, status, code, meaning). A code never changes. Verbs have more exact ones of their own (verb_code). */
#define API_PROBLEM_LIST(X)                                                                                            \
    X(API_MALFORMED, 400, "malformed", "the request is not valid HTTP, or its body is not a JSON object")              \
    X(API_UNAUTHORIZED, 401, "unauthorized", "the request has no valid token")                                         \
    X(API_TOKEN_SUSPENDED, 401, "token_suspended",                                                                     \
      "the token is suspended, because its creator has lost access; an administrator can make it independent")         \
    X(API_TOKEN_RESTRICTED, 401, "token_restricted",                                                                   \
      "the token's creator may not sign in from this network; an administrator can make the token independent")        \
    X(API_FORBIDDEN, 403, "forbidden", "the caller is not permitted to do this")                                       \
    X(API_NOT_FOUND, 404, "not_found", "the resource does not exist, or is outside the caller's scope")                \
    X(API_NO_ROUTE, 404, "no_route", "the API has no such path")                                                       \
    X(API_METHOD, 405, "method_not_allowed", "the path does not support this HTTP method")                             \
    X(API_EXISTS, 409, "exists", "the name is already in use")                                                         \
    X(API_LIMIT, 409, "limit", "a limit would be exceeded")                                                            \
    X(API_NOT_EMPTY, 409, "not_empty", "the resource is not empty; remove what it contains first")                     \
    X(API_CONFLICT, 409, "conflict", "the current state of the resource does not allow this operation")                \
    X(API_UNSUPPORTED, 409, "unsupported", "the cluster cannot do this, usually because a node runs an older version") \
    X(API_PRECONDITION, 412, "precondition_failed", "the If-Match or If-None-Match condition is not met")              \
    X(API_TOO_LARGE, 413, "too_large", "the request is too large")                                                     \
    X(API_MEDIA_TYPE, 415, "media_type", "the body must be application/json")                                          \
    X(API_INVALID, 422, "invalid", "a value is invalid or missing")                                                    \
    X(API_UNKNOWN_MEMBER, 422, "unknown_member", "the route has no such member or query parameter")                    \
    X(API_RATE, 429, "rate_limited", "there are too many requests")                                                    \
    X(API_INTERNAL, 500, "internal", "an internal server error occurred")                                              \
    X(API_RESULT_SIZE, 500, "result_too_large", "the result is too large for one response")                            \
    X(API_UNAVAILABLE, 503, "unavailable", "storage does not answer now; repeat the request later")                    \
    X(API_JOB_LOST, 503, "job_lost", "the process that ran the job has stopped; repeat the request")                   \
    X(API_FULL, 503, "storage_full", "storage is full")

enum api_problem_kind {
#define API_PROBLEM_ENUM(name, status, code, meaning) name,
    API_PROBLEM_LIST(API_PROBLEM_ENUM)
#undef API_PROBLEM_ENUM
};

struct api_problem {
    unsigned status;
    const char *code;
    const struct phrase *detail;
    const char *field;   /* may be NULL */
    const char *subject; /* It begins the text of `detail`. May be NULL. */
};

struct api_answer {
    unsigned status;  /* 0: there is none yet */
    const char *type; /* static */
    struct buf body;
    char etag[VERB_ETAG_BYTES];       /* empty: none */
    uint64_t queued;                  /* With 204: the recipients that removed users have left in the queue. */
    char tokens[API_TOKEN_IDS_BYTES]; /* With 204: the ids of the tokens that stop working. */
};

void api_answer_init(struct api_answer *a);
/* Overwrites the body, which may hold a token. */
void api_answer_fini(struct api_answer *a);

/* With its meaning as the detail. */
struct api_problem api_problem_of(enum api_problem_kind kind);
struct api_problem api_problem_of_error(enum err e);
/* Replaces what the answer has. Without memory its body is empty. */
void api_answer_problem(struct api_answer *a, struct api_problem p);
/* The same with a detail of its own, unless that is NULL. */
void api_answer_fail(struct api_answer *a, enum api_problem_kind kind, const struct phrase *detail);
/* Adds a member to the body, which is a whole object. The value is JSON. */
MUST_CHECK enum err api_answer_add(struct api_answer *a, const char *name, struct slice value);
/* The same for a string, or null for NULL. */
MUST_CHECK enum err api_answer_add_text(struct api_answer *a, const char *name, const char *text);
