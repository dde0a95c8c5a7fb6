/* Tells proto/base/outage.h whether the servers of sources work. Any thread. */
#pragma once

#include "proto/schema/setting.pb-c.h"

/* user: the failure may concern only this one. NULL: it concerns all. */
void source_outage_note(const Pb__SourceServer *server, const char *user);
/* It ends the outage if this is the server that has failed last. */
void source_outage_end(const Pb__SourceServer *server);
