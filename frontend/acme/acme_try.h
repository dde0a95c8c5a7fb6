/* One try for one name. The pause that follows a failure is stored before the authority is asked. So it also holds
 * after a crash, and of two frontends that both believe that they lead only one asks. */
#pragma once

#include "frontend/acme/acme_state.h"

/* Tries one name of the worker's setting, and stores and logs how that went. The entry is as it was read. An error
 * means that the worker should end: the directory fails, orders pause, or the lease is lost. */
MUST_CHECK enum err acme_try(const struct acme_worker *w, const Pb__AcmeName *entry);
void acme_try_metrics_register(void);
