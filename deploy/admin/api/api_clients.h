/* Whose share of the threads and of the rate a request uses. That gives no rights.
 *
 * Finding out who sends a request takes a thread. So credentials that were valid last time are remembered, as a hash of
 * their whole text, and count for their tenant at once. All others count for their address until they prove valid.
 * The tables are fixed, and forget. One thread. */
#pragma once

#include "deploy/admin/verbs/context/caller.h"
#include "proto/base/networks.h"

#define API_BURST_S 10 /* a client may use its rate of so many seconds at once */
#define API_UPLOADS_MAX 8

struct api_clients;

struct api_client {
    enum verb_role role; /* ROLE_ANYONE: a stranger */
    uint64_t key;        /* of its tenant, or else its domain, its role or its address */
    uint64_t scope_key;  /* of its scope within that */
};

/* The rates are requests a second; 0: no limit. */
MUST_CHECK enum err api_clients_new(uint64_t tenant_rate, uint64_t stranger_rate, struct api_clients **out);
/* NULL is fine. */
void api_clients_free(struct api_clients *all);

struct api_client api_client_of_address(const struct network_address *address);
/* Not for a stranger. */
struct api_client api_client_of_principal(const struct verb_principal *who);

uint64_t api_credentials_key(struct slice authorization, struct slice cookie);
/* Remembering a stranger forgets the credentials. */
void api_clients_remember(struct api_clients *all, uint64_t credentials, struct api_client client);
/* False: they are not known, and *out is untouched. */
bool api_clients_recall(const struct api_clients *all, uint64_t credentials, struct api_client *out);

/* Whether its rate allows a further request. A user has a tenth of its tenant's rate, and a domain's administrator
 * half, so that neither uses up all. Providers and operators have no limit. */
bool api_clients_allow(const struct api_clients *all, struct api_client client, uint64_t mono_ms);
void api_clients_count(struct api_clients *all, struct api_client client, uint64_t mono_ms);

/* A connection begins to send a large body. One that is cut off counts until its time would have been over.
 * ERR_THROTTLED: its tenant is sending API_UPLOADS_MAX already. */
MUST_CHECK enum err api_clients_upload_begin(struct api_clients *all, struct api_client client, uint64_t connection,
                                             uint64_t mono_ms);
void api_clients_upload_end(struct api_clients *all, uint64_t connection);
