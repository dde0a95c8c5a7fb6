/* Finds the settings that are due, and gives each to a worker. Most of a worker's time goes into waiting for names that
 * do not answer, so there are many of them. */
#pragma once

#include "frontend/acme/acme_state.h"

/* The leader starts workers for the settings that are due. */
MUST_CHECK enum err acme_work_start(struct acme *a);
