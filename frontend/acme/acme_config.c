#include "frontend/acme/acme_config.h"

#include "frontend/acme/acme_plan.h"
#include "frontend/http/http_url.h"
#include "proto/base/explain.h"
#include "proto/base/piece.h"
#include "proto/message/domain_name.h"
#include "proto/message/mail_address.h"

#define CONTACT_BYTES_MAX 254

static bool contact_valid(const char *contact)
{
    struct mail_address parts = mail_address_split_str(contact);
    for (const char *p = contact; *p != '\0'; p++) {
        if (*p <= ' ' || *p > '~' || strchr(",:<>?\"\\", *p) != NULL) {
            return false;
        }
    }
    return parts.local.n > 0 && parts.domain.n > 0 && strlen(contact) <= CONTACT_BYTES_MAX;
}

static bool hosts_valid(const char *hosts)
{
    for (struct slice rest = slice_str(hosts); rest.n > 0;) {
        if (!domain_name_valid(piece_take(&rest, ','), DOMAIN_HOST)) {
            return false;
        }
    }
    return true;
}

enum err acme_config_check(const struct acme_config *cfg, struct buf *why)
{
    struct http_url url;
    struct acme_plan plan;
    if (http_url_parse(slice_str(cfg->directory), &url) != OK) {
        return EXPLAIN(why, ERR_INVAL, "acme.directory must be a URL that begins with https://");
    }
    if (!contact_valid(cfg->contact)) {
        return EXPLAIN(why, ERR_INVAL, "acme.contact must be one mail address in ASCII, without the prefix `mailto:`");
    }
    if (!hosts_valid(cfg->hosts)) {
        return EXPLAIN(why, ERR_INVAL, "acme.hosts must be full host names in lower case, separated by commas");
    }
    if (acme_plan_init(&plan, cfg->names, cfg->directory, cfg->retry_ms) != OK) {
        return EXPLAIN(
            why, ERR_INVAL,
            "acme.names must be at most %d labels in lower case, such as `mail`, or `@` for the domain itself",
            ACME_LABELS_MAX);
    }
    return OK;
}
