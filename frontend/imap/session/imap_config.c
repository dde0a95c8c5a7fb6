#include "frontend/imap/session/imap_config.h"

#define DEFAULT(field, value) (field) = (field) == 0 ? (value) : (field)

void imap_server_config_defaults(struct imap_server_config *cfg)
{
    const struct imap_limits *d = &imap_limits_default;
    DEFAULT(cfg->limits.line_bytes_max, d->line_bytes_max);
    DEFAULT(cfg->limits.prelogin_bytes_max, d->prelogin_bytes_max);
    DEFAULT(cfg->limits.message_bytes_max, d->message_bytes_max);
    DEFAULT(cfg->limits.errors_max, d->errors_max);
    DEFAULT(cfg->limits.auth_failures_max, d->auth_failures_max);
    DEFAULT(cfg->limits.search_mailboxes_max, d->search_mailboxes_max);
    cfg->shared_prefix = cfg->shared_prefix == NULL ? "Other Users" : cfg->shared_prefix;
    DEFAULT(cfg->login_ms, 60000);
    DEFAULT(cfg->idle_ms, 30 * 60000);
    DEFAULT(cfg->keepalive_ms, 2 * 60000);
    DEFAULT(cfg->budget_bytes, (size_t)512 * 1024 * 1024);
    DEFAULT(cfg->budget_wait_ms, 10000);
    DEFAULT(cfg->literal_ms, 2 * 60000);
}
