/* Which frontend orders. */
#pragma once

#include "frontend/acme/acme_state.h"

/* Competes for the lease and keeps it until ACME stops. */
void acme_lease_run(struct acme *a);
bool acme_holds_lease(const struct acme *a);
