/* Gives host names and domains their settings. From then on the setting says when a name is tried. Each call does its
 * work only when that is due. */
#pragma once

#include "frontend/acme/acme_state.h"

/* Tells the directory that this frontend's host names need certificates. */
MUST_CHECK enum err acme_announce_hosts(struct acme *a);
/* The leader gives each hosted domain a setting. */
MUST_CHECK enum err acme_adopt_domains(struct acme *a);
