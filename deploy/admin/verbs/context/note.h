/* What a verb says in words: sentences, warnings and failures. Each goes to the caller at once.
 *
 * What `run` returns decides whether the verb has failed. The functions for failures return their error, so a step ends
 * with `return verb_fail(...)`. If `run` returns an error that nobody has reported, verb_run does so by verb_report.
 * `param` is the name of the parameter at fault, or NULL.
 *
 * Every format that can reach the API is CODED, or is "%p" (proto/base/phrase.h). */
#pragma once

#include "deploy/admin/verbs/context/context.h"

#define VERB_FORMAT(at) __attribute__((format(printf, at, (at) + 1)))

/* One line or several, without the last line end. ctl prints it on stdout, unless it prints JSON. Text that users wrote
 * goes through verb_safe (text.h), here and below. */
VERB_FORMAT(2) void verb_say(struct verb *v, const char *format, ...);
/* ctl prints it on stderr as it is. */
VERB_FORMAT(2) void verb_advise(struct verb *v, const char *format, ...);

/* ctl prints these behind "pillarbox ctl: " as "VERB: text", "VERB subject: text" and "text". */
VERB_FORMAT(2) void verb_warn(struct verb *v, const char *format, ...);
VERB_FORMAT(3) void verb_warn_on(struct verb *v, const char *subject, const char *format, ...);
VERB_FORMAT(2) void verb_warn_plain(struct verb *v, const char *format, ...);
/* As verb_warn_on, for recipients that a removal leaves in the queue. The API also returns their sum in a header. */
VERB_FORMAT(4) void verb_warn_queued(struct verb *v, const char *subject, uint64_t queued, const char *format, ...);
/* Warns that a token stops working. The API also returns the tokens' ids in a header. */
VERB_FORMAT(4) void verb_warn_token(struct verb *v, const char *subject, uint64_t token, const char *format, ...);
/* The same three for failures. */
VERB_FORMAT(4) enum err verb_fail(struct verb *v, enum err e, const char *param, const char *format, ...);
VERB_FORMAT(5)
enum err verb_fail_on(struct verb *v, enum err e, const char *param, const char *subject, const char *format, ...);
VERB_FORMAT(4) enum err verb_fail_plain(struct verb *v, enum err e, const char *param, const char *format, ...);

/* These five say nothing for OK, or for the error that was reported last. So they can stand around a call. */

/* Says what the descriptor's `missing` and `errors` have for the error, or else its usual text. subject may be NULL. */
enum err verb_report(struct verb *v, enum err e, const char *subject);
/* The same with another meaning of ERR_NOTFOUND. */
enum err verb_missing(struct verb *v, enum err e, const char *subject, const struct phrase *missing);
/* Says the reason that EXPLAIN has left, or else the error's text. The code names what has failed. */
enum err verb_fail_coded(struct verb *v, enum err e, const char *code, const struct buf *why);
/* The same for a verb that only ctl has. */
enum err verb_fail_why(struct verb *v, enum err e, const struct buf *why);
/* Says nothing, since the result or an earlier note shows what is wrong. Call verb_end first if the result is whole. */
enum err verb_fail_quietly(struct verb *v, enum err e);

/* The request is wrong, and nothing was done. ERR_INVAL. ctl prints "VERB: text" and the usage; for the second only the
 * usage. */
VERB_FORMAT(3) enum err verb_refuse(struct verb *v, const char *param, const char *format, ...);
VERB_FORMAT(3) enum err verb_misuse(struct verb *v, const char *param, const char *format, ...);
/* Makes a refusal, or VERB_UNDECIDED, of the failure that has just been reported. Returns e. */
enum err verb_fail_as(struct verb *v, enum verb_outcome outcome, enum err e);
/* Gives the failure that follows a code of its own in the API: "users_limit". The text is static, and never changes. */
void verb_code(struct verb *v, const char *code);

#define VERB_NO_USER PHRASE("no_user", "there is no such user (see `pillarbox ctl user list`)")
#define VERB_NO_SUCH_DOMAIN PHRASE("no_domain", "there is no such domain (see `pillarbox ctl domain list`)")
#define VERB_NO_DOMAIN PHRASE("domain_not_ours", "the domain is not hosted here yet (see `pillarbox ctl domain add`)")
