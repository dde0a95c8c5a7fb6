/* Words for the audit log (deploy/docs/operating/ctl.md). They travel with the write that makes the change, and the
 * node writes the line when that write has succeeded. The same entry stores it (deploy/docs/operating/audit.md).
 *
 *     verb_audit(c, "alice@example.com", "disabled=no", "disabled=yes");
 *     TRY(verb_call(c, shard, account, METHOD_ACCOUNT_DISABLE, &op.base, NULL));
 *
 * A state is "name=value name=value", a list of addresses, or "" where there is nothing. It never holds a password, a
 * hash or a key. Of a change that takes several writes, the one that makes it count gets the words; the others are
 * logged by their method alone (audit.step). */
#pragma once

#include "deploy/admin/verbs/calls/call.h"
#include "proto/schema/setting.pb-c.h"

/* Describes a change that the next write makes; once for each, if it makes several. It may ask the directory whose the
 * subject is. The texts are copied, and cut at 1 KiB. That write fails instead of going without its line: with
 * ERR_NOMEM if a text is NULL (so the result of arena_printf needs no check), with ERR_LIMIT beyond 1,000 changes or
 * when words and write exceed a frame.
 *
 * The write uses the words up, also when it is refused. After ERR_STALE and ERR_UNSUPPORTED they serve another try of
 * the same method, unless verb_audit is called anew: so it may be called before verb_setting_change or in its `edit`.
 */
void verb_audit(struct verb *v, const char *subject, const char *before, const char *after);

/* A line belongs to the domain of its subject, and to that domain's tenant. If the subject is no address or domain it
 * belongs to the caller's scope. This names another owner for the change that was described last: a tenant, or a domain
 * or an address. With two NULLs no customer sees it. */
void verb_audit_scope(struct verb *v, const char *tenant, const char *name);

/* As verb_audit, for a user's grants or a route that a change of something else takes along. The line names the
 * setting and its values, so no customer sees it if that is a route, or lies outside the caller's scope. */
MUST_CHECK enum err verb_audit_follower(struct verb *v, const Pb__Setting *setting, const char *before,
                                        const char *after);

/* For writes that code of frontends makes: `describe` runs before each call, and may call verb_audit. NULL ends that.
 */
void verb_audit_each(struct verb *v, void (*describe)(void *user, const struct backend_request *req), void *user);

/* Has a line of the audit log written now, for a command that gives data away: call it before the first byte
 * leaves. */
MUST_CHECK enum err verb_audit_access(struct verb *v, const char *subject, const char *what);
/* The next call carries the words although it is a read. */
void verb_audit_with_read(struct verb_audit *a);

/* --- for verb.c --- */

MUST_CHECK enum err verb_audit_new(const struct verb *v, struct verb_audit **out);
void verb_audit_free(struct verb_audit *a);
