#include <stdio.h>

#include "deploy/program/abuse.h"
#include "deploy/program/certificates.h"
#include "deploy/program/incoming.h"
#include "deploy/program/public_profile.h"
#include "deploy/program/recipient_delimiter.h"
#include "deploy/program/reports.h"
#include "deploy/program/roles.h"
#include "deploy/program/routing.h"
#include "frontend/backend/share_name.h"
#include "frontend/imap/imap_capability.h"
#include "proto/base/scope.h"

#define TEXT_BYTES_MAX (1024 * 1024)

static enum err role_config_print(const struct config *c)
{
    SCOPED_BUF(out, TEXT_BYTES_MAX);
    TRY(config_print(c, &out));
    struct slice s = buf_slice(&out);
    if (fwrite(s.p, 1, s.n, stdout) == s.n && fflush(stdout) == 0) {
        return OK;
    }
    return ERR_IO;
}

enum err role_config_check(const struct config *c, struct buf *why)
{
    TRY(listeners_check(c, why));
    TRY(imap_hidden_check(c->imap_hidden, why));
    TRY(share_prefix_check(c->imap_shared_prefix, why));
    TRY(reports_check(c, why));
    TRY(routing_check(c, why));
    TRY(incoming_check(c, why));
    TRY(public_profile_check(c, why));
    TRY(recipient_delimiter_check(c, why));
    TRY(abuse_check(c, why));
    return certificates_acme_check(c, why);
}

int role_config(const struct config *c)
{
    SCOPED_BUF(why, TEXT_BYTES_MAX);
    if (role_config_check(c, &why) != OK) {
        struct slice w = slice_trim(buf_slice(&why));
        fprintf(stderr, "pillarbox: the configuration was refused\n%.*s\n", (int)w.n, (const char *)w.p);
        return 2;
    }
    if (role_config_print(c) != OK) {
        return 1;
    }
    return 0;
}
