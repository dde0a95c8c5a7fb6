/* The roles of the one executable (deploy/docs/ARCHITECTURE.md, section 2). Each starts with the service's
 * configuration, serves (service/service.h), drains, and returns the exit status. */
#pragma once

#include "deploy/program/service/service.h"

int role_all(struct service *s);
int role_storage(struct service *s);
int role_frontend(struct service *s);
int role_relay(struct service *s);
int role_mx(struct service *s);
int role_api(struct service *s);
