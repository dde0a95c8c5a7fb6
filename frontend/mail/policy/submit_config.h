/* The settings for sending mail, shared by all callers of submit.h. */
#pragma once

#include "frontend/mail/screen/screen.h"
#include "frontend/mail/policy/send_limits.h"

struct dkim_signer;

/* The key submission.on_spam: what happens to a user's likely spam that has recipients at other servers. */
enum submit_on_spam { SUBMIT_SPAM_SEND, SUBMIT_SPAM_HOLD, SUBMIT_SPAM_REJECT };

/* One for a process. It is only read. */
struct submit_config {
    struct backend *backend;
    struct dkim_signer *signer; /* NULL: nothing is signed */
    const char *hold;           /* not "": mail for other servers is held, for this reason */
    uint64_t lifetime_ms;
    uint64_t warn_ms;
    struct send_limits_config limits;
    bool of_mx;           /* the process is an MX frontend: it has no signer, and leaves the signatures to a relay */
    bool keeps_junk;      /* Mail for a user's Junk folder is neither forwarded nor redirected. */
    bool files_user_spam; /* As in struct screen_config. */
    enum submit_on_spam on_spam;
};

static inline struct screen_config submit_screen_config(const struct submit_config *cfg)
{
    const struct screen_config screen = {cfg->backend, cfg->keeps_junk, cfg->limits.count_local == SEND_COUNT_LOCAL_ALL,
                                         cfg->files_user_spam};
    return screen;
}
