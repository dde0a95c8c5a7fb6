#include "storage/node/jobs/idn_duplicates.h"

#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/message/utf8.h"
#include "storage/directory/directory.h"

#define NAMES_BYTES_MAX (64 * 1024)

/* Logs a domain that is there in both spellings. Only the spelling for people is looked at, so that a pair is logged
 * once. */
static enum err idn_duplicate_log(const struct store *s, struct slice domain)
{
    struct dir_spellings ours;
    SCOPED_ARENA(arena, NAMES_BYTES_MAX);
    if (utf8_is_ascii(domain)) {
        return OK;
    }
    TRY(dir_domain_find(s, &arena, domain, &ours));
    if (ours.n > 1) {
        log_warn("directory.twins",
                 "a domain exists twice, in its Unicode and its ASCII (punycode) form; each form has its own users and "
                 "aliases",
                 LOG_SLICE("domain", ours.list[0]), LOG_SLICE("twin", ours.list[1]));
    }
    return OK;
}

static enum err domains_log(const struct store *s)
{
    struct key prefix;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    struct slice domain;
    struct slice value;
    dir_key(&prefix, s, DIRECTORY_DOMAINS);
    TRY(scan_open(&sc, s, &prefix));
    for (;;) {
        TRY(scan_next(&sc, &domain, &value));
        TRY(idn_duplicate_log(s, domain));
    }
}

static enum err domains_check(const struct node_common *n)
{
    SCOPED_TXN(t);
    TRY(kv_begin(n->kv, false, &t));
    struct store s = {.t = t};
    TRY(volume_state_prefix(n->volume, (struct shard_id){0}, s.prefix));
    return domains_log(&s);
}

void idn_duplicates_log(const struct node_common *n)
{
    enum err e = domains_check(n);
    if (e != OK && e != ERR_NOTFOUND) { /* the walk ends with ERR_NOTFOUND */
        log_warn("directory.twins", "cannot check whether any domain exists in both its Unicode and its ASCII form",
                 LOG_ERR(e));
    }
}
