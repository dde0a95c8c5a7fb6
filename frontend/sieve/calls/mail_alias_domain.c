#include "frontend/sieve/calls/mail_alias_domain.h"

#include "frontend/sieve/calls/mail_call.h"
#include "proto/message/idn.h"
#include "proto/message/mail_address.h"

#define FROM_ITEM "vnd.pillarbox.from."
#define TO_ITEM "vnd.pillarbox.to."
#define ADDRESS_STEPS 16
#define LOOKUP_STEPS 100
#define SPELLING_STEPS 5000

/* ERR_NOTFOUND: the address is not the wanted one. Only addresses with the right local part cost a lookup. */
static enum err alias_address_match(struct sieve_call *call, const struct sieve_mail_address *address,
                                    struct mail_address wanted)
{
    const struct sieve_host *host = call->eval->host;
    struct slice domain;
    TRY(sieve_charge(call, ADDRESS_STEPS + address->all.n));
    if (!address->valid || (wanted.local.n > 0 && !slice_ieq(address->local, wanted.local))) {
        return ERR_NOTFOUND;
    }
    TRY(sieve_charge(call, LOOKUP_STEPS));
    TRY(host->main_domain(host->user, address->local, address->domain, &domain));
    if (wanted.local.n > 0) {
        TRY(host->main_domain(host->user, wanted.local, wanted.domain, &wanted.domain));
    }
    return slice_ieq(domain, wanted.domain) ? OK : ERR_NOTFOUND;
}

static enum err alias_field_match(struct sieve_call *call, struct sieve_mail *mail, struct sieve_field *field,
                                  struct mail_address wanted)
{
    struct sieve_mail_addresses list;
    struct sieve_mail_address address;
    enum err e = ERR_NOTFOUND;
    TRY(sieve_field_addresses(mail, field, &list));
    while (e == ERR_NOTFOUND && sieve_mail_address_next(&list, &address)) {
        e = alias_address_match(call, &address, wanted);
    }
    return e;
}

static enum err alias_fields_match(struct sieve_call *call, const struct slice *names, uint32_t n_names,
                                   struct slice address)
{
    struct mail_address wanted = mail_address_split(address);
    struct sieve_select select;
    struct sieve_field *field;
    enum err e = ERR_NOTFOUND;
    TRY(sieve_charge(call, SPELLING_STEPS + address.n));
    if (idn_to_ascii(call->scratch, wanted.domain, &wanted.domain) == ERR_NOMEM) {
        return ERR_NOMEM;
    }
    TRY(sieve_select_begin(call, names, n_names, &select));
    while (e == ERR_NOTFOUND) {
        TRY(sieve_select_next(&select, &field));
        if (field == NULL) {
            break;
        }
        e = alias_field_match(call, select.mail, field, wanted);
    }
    return e;
}

enum err sieve_alias_domain_item(struct sieve_call *call, struct slice name, const char **out)
{
    const struct slice from[] = {slice_str("From")};
    const struct slice to[] = {slice_str("To"), slice_str("Cc")};
    enum err e;
    if (slice_istarts_with(name, FROM_ITEM)) {
        e = alias_fields_match(call, from, 1, slice_sub(name, strlen(FROM_ITEM), name.n));
    } else if (slice_istarts_with(name, TO_ITEM)) {
        e = alias_fields_match(call, to, 2, slice_sub(name, strlen(TO_ITEM), name.n));
    } else {
        *out = NULL;
        return OK;
    }
    if (e == ERR_NOTFOUND) {
        *out = "no";
        return OK;
    }
    TRY(e);
    *out = "yes";
    return OK;
}
