/* environment [COMPARATOR] [MATCH-TYPE] <name> <keys> (RFC 5183, 4; RFC 6785, 4) */
#include "frontend/sieve/calls/mail_alias_domain.h"

/* The host's name without its first label, if a domain of two labels is left then. */
static const char *domain_of_host(const char *host)
{
    const char *dot = strchr(host, '.');
    if (dot == NULL || strchr(dot + 1, '.') == NULL) {
        return host;
    }
    return dot + 1;
}

/* NULL: there is no such item. */
static const char *environment_item(const struct sieve_facts *facts, struct slice name)
{
    const struct {
        const char *name;
        const char *at_delivery;
        const char *in_imap;
    } items[] = {
        {"domain", domain_of_host(facts->hostname), domain_of_host(facts->hostname)},
        {"host", facts->hostname, facts->hostname},
        {"location", "MDA", "MS"},
        {"name", "Pillarbox", "Pillarbox"},
        {"phase", "during", "post"},
        {"remote-host", facts->remote_host, facts->remote_host},
        {"remote-ip", facts->remote_ip, facts->remote_ip},
        {"version", PB_RELEASE, PB_RELEASE},
        {"vnd.pillarbox.junk", facts->junk ? "yes" : "no", "no"},
        {"imap.user", "", facts->owner},
        {"imap.email", "", facts->owner},
        {"imap.cause", NULL, facts->cause},
        {"imap.mailbox", NULL, facts->mailbox},
        {"imap.changedflags", "", facts->changed_flags},
    };
    for (size_t i = 0; i < sizeof(items) / sizeof(items[0]); i++) {
        if (slice_ieq_str(name, items[i].name)) {
            return facts->occasion == SIEVE_AT_DELIVERY ? items[i].at_delivery : items[i].in_imap;
        }
    }
    return NULL;
}

static enum err environment_test(struct sieve_call *call, bool *out_result)
{
    const char *value = environment_item(call->eval->facts, call->positions[0].text);
    if (value == NULL) {
        TRY(sieve_alias_domain_item(call, call->positions[0].text, &value));
    }
    if (value == NULL) {
        sieve_trace(call, "the environment has no item \"%.*s\"", SIEVE_SHOWN(call->positions[0].text));
        return OK;
    }
    if (slice_ieq_str(call->positions[0].text, "imap.mailbox")) {
        value = call->eval->host->client_name(call->eval->host->user, value, call->scratch);
    }
    TRY_ALLOC(value);
    return sieve_compare_one(call, slice_str(value), &call->positions[1], out_result);
}

SIEVE_COMMAND(environment) = {
    .name = "environment",
    .extension = SIEVE_EXT_ENVIRONMENT,
    .tags = {sieve_tags_match},
    .positions = {{"name", SIEVE_STRING}, {"keys", SIEVE_KEYS}},
    .test = environment_test,
};
