/* Makes links, and finds the user of one. A link's text is random bytes and then the user's address, in hexadecimal. */
#pragma once

#include "deploy/admin/verbs/recovery/recovery.h"

#define LINK_INVITATION PB__RECOVERY_LINK__KIND__INVITATION
#define LINK_RESET PB__RECOVERY_LINK__KIND__RESET
#define LINK_CONFIRMATION PB__RECOVERY_LINK__KIND__CONFIRMATION

#define VERB_LINK_TO_PARAM(use, help)                                                                                  \
    {                                                                                                                  \
        "to", PARAM_WORD, (use) | PARAM_UNSCOPED, help, .label = "MAIL"                                                \
    }

struct verb_link {
    Pb__RecoveryLink__Kind kind;
    Pb__RecoveryAddress *to; /* NULL: an invitation that is not mailed */

    /* Set by verb_link_give. */
    const char *url;
    int64_t expires_s;
};

/* "invitation", "reset" or "confirmation". */
const char *verb_link_kind_name(Pb__RecoveryLink__Kind kind);
/* Checks the parameter `to`. Reports its failure. */
MUST_CHECK enum err verb_link_recipient_take(struct verb *v, const struct verb_recovery_user *u,
                                             Pb__RecoveryAddress *out);
/* Links are made only if the operator has set api.url. Reports that it is not. */
MUST_CHECK enum err verb_link_url_require(struct verb *v, const struct config *c);
/* Stores a link, and mails it within the limits. An invitation or a confirmation replaces the earlier one. The verb has
 * VERB_LANGUAGE_PARAM. */
MUST_CHECK enum err verb_link_give(struct verb *v, const struct verb_recovery_user *u, struct verb_link *io);

/* NULL: none of them has this text. */
const Pb__RecoveryLink *verb_link_among(const Pb__Recovery *r, struct slice text);
/* The link that has this text and counts now. ERR_AUTH, which takes as long whether or not its user exists. */
MUST_CHECK enum err verb_link_find(struct verb *v, struct slice text, struct verb_recovery_user *out_user,
                                   const Pb__RecoveryLink **out);
