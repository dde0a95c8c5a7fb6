#include "deploy/program/ctl/ctl_input.h"

#include <stdio.h>
#include <string.h>

#include "deploy/program/config.h"
#include "deploy/program/ctl/ctl.h"
#include "deploy/program/ctl/ctl_text.h"

static bool input_complain(const char *what, const char *name, const char *problem)
{
    fprintf(stderr, "pillarbox ctl: %s: '%s': %s\n", what, name, problem);
    return false;
}

/* What is wrong with the domain, as far as ctl can tell; NULL: nothing. */
static const char *domain_problem(const char *domain)
{
    size_t n = strlen(domain);
    if (n == 0) {
        return "the domain is missing";
    }
    if (strchr(domain, '*') != NULL) {
        return "there are no wildcards: each subdomain is added by itself, and all addresses of one domain are "
               "`alias add @DOMAIN TARGET`";
    }
    if (domain[n - 1] == '.') {
        return "write the domain without the dot at its end";
    }
    if (domain[0] == '.' || strstr(domain, "..") != NULL) {
        return "a part of the domain is empty";
    }
    if (strpbrk(domain, " \t") != NULL) {
        return "a domain has no spaces";
    }
    if (domain[0] == '-') {
        return "a domain does not begin with a dash";
    }
    return NULL;
}

bool ctl_domain_check(const char *what, const char *domain)
{
    const char *problem = strchr(domain, '@') != NULL ? "a domain has no @" : domain_problem(domain);
    return problem == NULL || input_complain(what, domain, problem);
}

bool ctl_address_check(const char *what, const char *address, bool catch_all)
{
    const char *at = strrchr(address, '@');
    if (at == NULL) {
        return input_complain(what, address, "an address is user@domain");
    }
    if (!ctl_printable(address)) {
        return input_complain(what, "ADDRESS", "an address has no control characters");
    }
    if (strchr(address, '@') != at) {
        return input_complain(what, address, "an address has one @");
    }
    if (at - address == 1 && address[0] == '*') {
        return input_complain(what, address, "all addresses of a domain are `alias add @DOMAIN TARGET`, without the *");
    }
    if (at == address && !catch_all) {
        return input_complain(what, address, "there is no user before the @");
    }
    const char *problem = domain_problem(at + 1);
    return problem == NULL || input_complain(what, address, problem);
}

bool ctl_bytes(const char *what, const char *text, uint64_t *out)
{
    return config_bytes_parse(text, out) == OK ||
           input_complain(what, text, "a size is a whole number of bytes, or of KiB, MiB, GiB or TiB: 5GiB, 1536MiB");
}

bool ctl_url_check(const char *what, const char *url)
{
    const char *colon = strrchr(url, ':');
    bool tcp = strncmp(url, "tcp://", 6) == 0 && colon != NULL && colon > url + 6 && colon[1] != '\0';
    return tcp || strncmp(url, "ipc://", 6) == 0 ||
           input_complain(what, url, "the address of a node is tcp://HOST:PORT, as its cluster.peer_address");
}

int ctl_missing(const char *what, const char *name, enum err e, const char *missing)
{
    if (e != ERR_NOTFOUND) {
        return ctl_fail(what, name, e);
    }
    fprintf(stderr, "pillarbox ctl: %s %s: not found: %s\n", what, name, missing);
    return 1;
}
