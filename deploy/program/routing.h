/* The DNS client and the router, made from the configuration. */
#ifndef DEPLOY_PROGRAM_ROUTING_H
#define DEPLOY_PROGRAM_ROUTING_H

#include "deploy/program/config.h"
#include "frontend/dns/dns.h"

struct dns_config routing_dns_config(const struct config *c);

#endif /* DEPLOY_PROGRAM_ROUTING_H */
