/* The settings for sending mail, shared by all callers of submit.h. */
#pragma once

#include "frontend/mail/screen/screen.h"
#include "frontend/mail/send_limits.h"

struct dkim_signer;

/* One for a process. It is only read. */
struct submit_config {
    struct backend *backend;
    struct dkim_signer *signer; /* NULL: nothing is signed */
    const char *hold;           /* not "": mail for other servers is held, for this reason */
    uint64_t lifetime_ms;
    uint64_t warn_ms;
    struct send_limits_config limits;
    bool of_mx;      /* the process is an MX frontend: it has no signer, and leaves the signatures to a relay */
    bool keeps_junk; /* Mail for a user's Junk folder is neither forwarded nor redirected. */
};

static inline struct screen_config submit_screen_config(const struct submit_config *cfg)
{
    const struct screen_config screen = {cfg->backend, cfg->keeps_junk};
    return screen;
}
