/* Reads a running role's configuration again: the same file, environment and --set as at its start. Live keys take
 * effect (config_key_reload); all others keep the values of the start. */
#pragma once

#include "deploy/program/service/control.h"
#include "deploy/program/service/service.h"

struct reload {
    const struct service *service;
    struct config in_force; /* until the first reload it borrows the texts of the service's configuration */
};

void reload_init(struct reload *r, const struct service *s);
void reload_fini(struct reload *r);
/* Logs what happened, and appends it to the report, a line for each key and for each refusal. */
enum control_outcome reload_run(struct reload *r, struct buf *report);
