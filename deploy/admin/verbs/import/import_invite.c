/* The invitations of a staff list. A user who has a password or an open invitation gets none, so a second run ends no
 * link that was handed out, and finishes a run that was interrupted. The exception is an invitation whose address
 * the list has corrected. */
#include "deploy/admin/verbs/apply/nested.h"
#include "deploy/admin/verbs/import/import.h"
#include "deploy/admin/verbs/recovery/invitation.h"
#include "deploy/admin/verbs/recovery/link.h"
#include "deploy/config/config.h"
#include "frontend/auth/auth.h"
#include "frontend/http/http_json.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/key.h"

#define RESULT_BYTES_MAX 8192

extern VERB(user_invite);

const struct verb_cell verb_import_invitation_cells[] = {
    {"user", CELL_TEXT, "Email address of the invited user."},
    {"name", CELL_TEXT, "Display name of the user, as given in the file."},
    {"to", CELL_TEXT,
     "Address to which the invitation link is mailed. If there is none, an API client must request the user's "
     "invitation link separately."},
    {"url", CELL_TEXT,
     "The invitation link, if it is not mailed. It is shown only on the command line. The API omits it, because the "
     "API stores the results of imports."},
    {NULL},
};

/* --- the plan --- */

static enum err invitation_unmail(struct verb_import *job, struct import_entry *e, const struct phrase *why)
{
    e->invite_to = NULL;
    return import_note(&job->set, e->line,
                       CODED("staff_unmailed address reason", "the invitation of %s is not mailed: %p"), e->address,
                       NESTED(why));
}

/* Decides whether the list replaces the user's open invitation, and notes why an expected mail is not sent. */
static enum err open_invitation_review(struct verb *v, struct verb_import *job, const struct import_entry *e,
                                       const struct verb_recovery_user *u, bool *out_replace)
{
    const char *sent_to = verb_invitation_recipient(u);
    const bool failed = verb_invitation_failure(u) != NULL;
    if (e->invite_to == NULL) {
        *out_replace = failed;
        return OK;
    }
    *out_replace = sent_to != NULL && !mail_address_same(&v->arena, slice_str(sent_to), slice_str(e->invite_to));
    if (sent_to == NULL) {
        return import_note(&job->set, e->line,
                           CODED("invitation.open address", "%s already has an open invitation, so none is mailed"),
                           e->address);
    }
    if (failed && !*out_replace) {
        return import_note(
            &job->set, e->line,
            CODED("invitation.undelivered address to",
                  "the invitation of %s was not delivered to %s: correct the address, or invite the user again"),
            e->address, sent_to);
    }
    return OK;
}

/* Takes the entry's invitation away, unless its user needs one now. */
static enum err invitation_confirm(struct verb *v, struct verb_import *job, struct import_entry *e)
{
    struct verb_import_found *found = &job->found[e->index];
    struct verb_recovery_user u;
    found->invited = false;
    TRY(verb_recovery_user_find(v, e->address, &u));
    found->invited =
        verb_recovery_is_open(&u) && strcmp(credentials_scheme_of(u.user.row->credentials).name, "none") == 0;
    if (found->invited && verb_recovery_link_of_kind(&u.has, LINK_INVITATION) != NULL) {
        TRY(open_invitation_review(v, job, e, &u, &found->invited));
    }
    if (found->invited && e->invite_to != NULL && !verb_recovery_may_mail(&u)) {
        return invitation_unmail(job, e, VERB_LINK_WITHHELD);
    }
    return OK;
}

enum err verb_import_invitee_decide(struct verb *v, struct verb_import *job, struct import_entry *e)
{
    struct verb_import_found *found = &job->found[e->index];
    if (!job->invite || e->password != NULL || !e->named || e->values[PROPERTY_DISABLED].number != 0 ||
        (found->changes & CHANGE_HOLDER) != 0 ||
        (!found->is_user && (found->is_alias || (e->n_targets > 0 && !e->is_person)))) {
        return OK;
    }
    const enum err level = verb_require(v, FEATURE_RECOVERY);
    if (level == ERR_UNSUPPORTED) {
        e->bad = !found->is_user;
        return e->bad ? import_bad(
                            &job->set, e->line,
                            CODED("staff_level address",
                                  "%s needs a password, because invitations work only once all nodes run this version"),
                            e->address)
                      : OK;
    }
    TRY(level);
    if (found->is_user) {
        return store_optional(invitation_confirm(v, job, e));
    }
    e->password = IMPORT_NO_PASSWORD;
    found->invited = true;
    return OK;
}

enum err verb_import_invitations_plan(struct verb *v, struct verb_import *job)
{
    SCOPED(config_fini) struct config config = {0};
    bool invites = false;
    bool mails = false;
    for (size_t i = 0; i < job->set.n_entries; i++) {
        invites = invites || job->found[i].invited;
        mails = mails || (job->found[i].invited && import_entry_at(&job->set, i)->invite_to != NULL);
    }
    if (invites) {
        TRY(verb_config(v, &config));
        TRY(verb_link_url_require(v, &config));
    }
    if (mails) {
        verb_link_loopback_warn(v);
    }
    return OK;
}

/* --- inviting --- */

static enum err invitation_make(struct verb *v, struct verb_import *job, const struct import_entry *e,
                                struct verb_nested_end *out)
{
    SCOPED_BUF(result, RESULT_BYTES_MAX);
    SCOPED_JSON(members) = json_pack("{s:s*,s:s}", "to", e->invite_to, "language", verb_text(v, "language"));
    TRY_ALLOC(members);
    const struct verb_nested nested = {&verbs_user_invite, e->address, members, .result = &result, .name = v->name};
    TRY(verb_nested_run(v, &nested, out));
    if (e->invite_to != NULL) {
        return OK;
    }
    SCOPED_JSON(made) = http_json_parse(buf_slice(&result), 0);
    TRY_ALLOC(made);
    job->found[e->index].url = arena_strdup(&job->set.arena, http_json_text(made, "url"));
    TRY_ALLOC(job->found[e->index].url);
    return OK;
}

/* One that cannot be mailed, as when a limit is reached, becomes a link to hand on. */
static enum err entry_invite(struct verb *v, struct verb_import *job, struct import_entry *e,
                             struct verb_nested_end *out)
{
    TRY(store_optional(invitation_confirm(v, job, e)));
    if (!job->found[e->index].invited) {
        return OK;
    }
    if (e->invite_to != NULL && invitation_make(v, job, e, out) != OK) {
        TRY(invitation_unmail(job, e, phrase_in(&out->why)));
    }
    if (e->invite_to == NULL && verb_form(v) != FORM_DATA) {
        return invitation_make(v, job, e, out);
    }
    return OK;
}

/* A failure becomes a problem of the set, since the result must still show the links that were made before it. */
static enum err entries_invite(struct verb *v, struct verb_import *job)
{
    enum err failed = OK;
    for (size_t i = 0; i < job->set.n_entries; i++) {
        struct import_entry *e = import_entry_at(&job->set, i);
        struct verb_nested_end end = {.writes = false};
        if (failed == OK && job->found[i].invited && !e->bad) {
            arena_reset(&v->arena);
            failed = entry_invite(v, job, e, &end);
            verb_progress_add(&job->progress, 1);
            if (failed != OK) {
                TRY(import_go_on(
                    import_bad(&job->set, e->line,
                               CODED("import.invitations_stopped reason",
                                     "the users from this line on have not been invited yet, so repeat the import: %p"),
                               NESTED(phrase_buf_is_empty(&end.why) ? phrase_of_error(failed) : phrase_in(&end.why)))));
            }
        }
        job->found[i].invited = job->found[i].invited && failed == OK;
    }
    return OK;
}

enum err verb_import_invite(struct verb *v, struct verb_import *job)
{
    size_t n = 0;
    for (size_t i = 0; i < job->set.n_entries; i++) {
        n += job->found[i].invited;
    }
    if (n == 0) {
        return OK;
    }
    job->progress = verb_progress_begin(v, "users invited", n);
    const enum err e = entries_invite(v, job);
    verb_progress_end(&job->progress);
    return e;
}

void verb_import_invitation_rows(struct verb *v, const struct verb_import *job)
{
    for (size_t i = 0; job->found != NULL && i < job->set.n_entries; i++) {
        const struct import_entry *e = import_entry_at(&job->set, i);
        const struct property_value name = e->values[PROPERTY_NAME];
        if (job->found[i].invited && !e->bad) {
            VERB_ROW(v, {"user", .text = e->address}, {"name", .text = name.n > 0 ? name.texts[0] : NULL},
                     {"to", .text = e->invite_to}, {"url", .text = job->found[i].url});
        }
    }
}
