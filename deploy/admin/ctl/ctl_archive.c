#include "deploy/admin/ctl/ctl_archive.h"

#include "deploy/admin/ctl/ctl.h"
#include "deploy/config/connections/archive_keys.h"
#include "proto/base/scope.h"

#define RETRY_MS 30000
#define WHY_BYTES_MAX 4096

enum err ctl_archive_open(struct verb *v, struct archive_buckets *out)
{
    const struct config *c = ctl_of(v)->config;
    SCOPED(config_fini) struct config server = {0};
    SCOPED_BUF(why, WHY_BYTES_MAX);
    if (c->archive_url[0] == '\0' && v->caller->config(v, &server, &why) == OK) {
        c = &server;
    }
    buf_reset(&why);
    return verb_fail_why(v, archive_keys_open(c, RETRY_MS, out, &why), &why);
}
