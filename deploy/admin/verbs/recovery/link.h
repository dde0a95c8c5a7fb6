/* Makes links, and finds the user of one. A link's text is a secret and then the user's address, in hexadecimal. */
#pragma once

#include "deploy/admin/verbs/recovery/recovery.h"

#define LINK_INVITATION PB__RECOVERY_LINK__KIND__INVITATION
#define LINK_RESET PB__RECOVERY_LINK__KIND__RESET
#define LINK_CONFIRMATION PB__RECOVERY_LINK__KIND__CONFIRMATION

#define VERB_LINK_WITHHELD PHRASE("link_withheld", "no link is mailed for an administrator without a second factor")

#define VERB_LINK_TO_PARAM(use, help)                                                                                  \
    {                                                                                                                  \
        "to", PARAM_WORD, (use) | PARAM_UNSCOPED, help, .label = "MAIL"                                                \
    }

struct verb_link {
    Pb__RecoveryLink__Kind kind;
    Pb__RecoveryAddress *to; /* NULL: the link is not mailed. */
    bool anonymous;          /* The caller may not see the link. */

    /* Set by verb_link_give. */
    const char *url;
    int64_t expires_s;
    bool mailed;
};

/* "invitation", "reset" or "confirmation". */
const char *verb_link_kind_name(Pb__RecoveryLink__Kind kind);
/* Checks the parameter `to`. Reports its failure. */
MUST_CHECK enum err verb_link_recipient_take(struct verb *v, const struct verb_recovery_user *u,
                                             Pb__RecoveryAddress *out);
/* Links are made only if the operator has set api.url. Reports that it is not. */
MUST_CHECK enum err verb_link_url_require(struct verb *v, const struct config *c);
/* Stores a link, and mails it within the limits. An invitation or a confirmation replaces the earlier one. The verb has
 * VERB_LANGUAGE_PARAM. If verb_recovery_may_mail forbids the mail, the function warns, and the verb must show the URL;
 * for an anonymous caller it fails with ERR_PERM instead. */
MUST_CHECK enum err verb_link_give(struct verb *v, const struct verb_recovery_user *u, struct verb_link *io);
/* Calls verb_link_give for a reset link, or reports why the user cannot get one. A link that is returned to the caller
 * instead of being mailed needs no recovery address. */
MUST_CHECK enum err verb_link_give_reset(struct verb *v, const struct verb_recovery_user *u, struct verb_link *io);
/* Warns if api.url is a loopback address. A verb that mails links calls this once. */
void verb_link_loopback_warn(struct verb *v);

/* NULL: none of them has this text. */
const Pb__RecoveryLink *verb_link_among(const Pb__Recovery *r, struct slice text);
/* The link that has this text and counts now. ERR_AUTH, which takes as long whether or not its user exists. */
MUST_CHECK enum err verb_link_find(struct verb *v, struct slice text, struct verb_recovery_user *out_user,
                                   const Pb__RecoveryLink **out);
