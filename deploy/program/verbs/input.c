#include "deploy/program/verbs/input.h"

#include <stdio.h>
#include <string.h>

#include "deploy/program/config.h"
#include "deploy/program/verbs/verb.h"
#include "deploy/program/ctl/ctl_text.h"
#include "proto/message/mail_address.h"

static bool input_complain(const char *what, const char *name, const char *problem)
{
    fprintf(stderr, "pillarbox ctl: %s: '%s': %s\n", what, name, problem);
    return false;
}

/* problem: NULL if there is none. */
static bool name_check(const char *what, const char *name, const char *problem)
{
    return problem == NULL || input_complain(what, verb_printable(name) ? name : "ADDRESS", problem);
}

bool old_domain_check(const char *what, const char *domain)
{
    return name_check(what, domain, domain_name_problem(slice_str(domain), DOMAIN_STORED));
}

bool old_new_domain_check(const char *what, const char *domain)
{
    return name_check(what, domain, domain_name_problem(slice_str(domain), DOMAIN_HOSTED));
}

bool old_address_check(const char *what, const char *address, bool catch_all)
{
    if (catch_all && mail_address_is_whole_domain(address)) {
        return name_check(what, address, domain_name_problem(slice_str(address + 1), DOMAIN_STORED));
    }
    return name_check(what, address, mail_address_problem(slice_str(address), MAIL_ADDRESS_STORED));
}

bool old_new_address_check(const char *what, const char *address, bool catch_all)
{
    if (catch_all && mail_address_is_whole_domain(address)) {
        return name_check(what, address, domain_name_problem(slice_str(address + 1), DOMAIN_HOSTED));
    }
    return name_check(what, address, mail_address_problem(slice_str(address), MAIL_ADDRESS_HOSTED));
}

bool old_bytes(const char *what, const char *text, uint64_t *out)
{
    return config_bytes_parse(text, out) == OK ||
           input_complain(what, text, "a size is a whole number of bytes, or of KiB, MiB, GiB or TiB: 5GiB, 1536MiB");
}

bool old_url_check(const char *what, const char *url)
{
    const char *colon = strrchr(url, ':');
    bool tcp = strncmp(url, "tcp://", 6) == 0 && colon != NULL && colon > url + 6 && colon[1] != '\0';
    return tcp || strncmp(url, "ipc://", 6) == 0 ||
           input_complain(what, url, "the address of a node is tcp://HOST:PORT, as its cluster.peer_address");
}

int old_missing(const char *what, const char *name, enum err e, const char *missing)
{
    if (e != ERR_NOTFOUND) {
        return old_fail(what, name, e);
    }
    fprintf(stderr, "pillarbox ctl: %s %s: not found: %s\n", what, name, missing);
    return 1;
}
