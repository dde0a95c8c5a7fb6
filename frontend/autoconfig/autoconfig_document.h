/* The settings for mail programs, in the formats of Thunderbird, Outlook and Apple. Pure. The functions append, and
 * fail as a buf does, or with ERR_INVAL for a text that XML cannot hold. */
#pragma once

#include "proto/base/buf.h"

#define AUTOCONFIG_SERVICES_MAX 7
#define AUTOCONFIG_DOCUMENT_BYTES_MAX (64 * 1024)
#define AUTOCONFIG_APPLE_TYPE "application/x-apple-aspen-config"

enum autoconfig_protocol { AUTOCONFIG_IMAP, AUTOCONFIG_POP3, AUTOCONFIG_SMTP, AUTOCONFIG_MANAGESIEVE };

struct autoconfig_service {
    enum autoconfig_protocol protocol;
    bool starttls; /* else TLS from the first octet */
    uint16_t port;
};

struct autoconfig_settings {
    const char *host;
    struct autoconfig_service services[AUTOCONFIG_SERVICES_MAX]; /* the preferred ones first */
    size_t n_services;
    const char *const *mx; /* the MX hosts, if the operator has named them */
    size_t n_mx;
    const char *sts_policy; /* NULL: there is none */
    const char *provider;   /* the name of the domain's brand; NULL or empty: there is none */
};

/* "imap" */
const char *autoconfig_protocol_name(enum autoconfig_protocol protocol);
/* Whether there is a service for reading mail, and one for sending it. Each document needs both. */
bool autoconfig_is_complete(const struct autoconfig_settings *s);

/* config-v1.1.xml */
MUST_CHECK enum err autoconfig_mozilla(const struct autoconfig_settings *s, const char *domain, struct buf *out);
/* Autodiscover's "plain old XML" (MS-OXDSCLI). */
MUST_CHECK enum err autoconfig_outlook(const struct autoconfig_settings *s, const char *address, struct buf *out);
MUST_CHECK enum err autoconfig_outlook_error(unsigned code, const char *message, struct buf *out);
/* A configuration profile, unsigned and without a password. With "@domain" the device asks for the address.
 * person: the name in From; NULL: the device asks for it. */
MUST_CHECK enum err autoconfig_apple(const struct autoconfig_settings *s, const char *address, const char *person,
                                     struct buf *out);
