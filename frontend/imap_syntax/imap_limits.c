#include "frontend/imap_syntax/imap_limits.h"

const struct imap_limits imap_limits_default = {
    .line_bytes_max = (size_t)64 * 1024,
    .prelogin_bytes_max = (size_t)40 * 1024,
    .message_bytes_max = (uint64_t)50 * 1024 * 1024,
    .errors_max = 20,
    .auth_failures_max = 5,
    .search_mailboxes_max = 20000,
};
