/* Writes and queues the mail about a user's password. `name` selects the text mail.link.NAME, whose first line is the
 * subject. The verb has VERB_LANGUAGE_PARAM. */
#pragma once

#include "deploy/admin/verbs/recovery/recovery.h"

#define VERB_LANGUAGE_PARAM                                                                                            \
    {                                                                                                                  \
        "language", PARAM_WORD, PARAM_OPTION | PARAM_UNSCOPED,                                                         \
            "Language of the email, such as `de`. If there is no translation for the language, English is used.",      \
            .otherwise = "en"                                                                                          \
    }

/* A message's queue id. */
struct verb_mail_id {
    char text[33];
};
struct verb_mail_id verb_mail_id_make(void);

/* Reports whether the caller may learn that mail to this hosted address has failed. */
MUST_CHECK enum err verb_recovery_failure_is_visible(struct verb *v, const char *to, bool *out);
/* It has the null sender, so no bounce brings the link to somebody else. */
MUST_CHECK enum err verb_recovery_mail_link(struct verb *v, const struct verb_recovery_user *u, const char *name,
                                            const Pb__RecoveryAddress *recipient, const char *url,
                                            struct verb_mail_id id);
/* Tells the user's own mailbox of a change. That is made already, so a failure is only a warning. */
void verb_recovery_mail_notice(struct verb *v, const struct verb_recovery_user *u, const char *name,
                               const char *recovery_address);
