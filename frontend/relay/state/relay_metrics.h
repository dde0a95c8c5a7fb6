/* The metrics of all relays of the process. Any thread. */
#pragma once

#include "frontend/relay/client/relay_status.h"

void relay_metrics_register(void);
void relay_metrics_count_nodes(int change);
void relay_metrics_count_parcels(int change);
void relay_metrics_count_connections(int change);
void relay_metrics_count_pause(void);
void relay_metrics_count_opening(bool succeeded);
void relay_metrics_count_recipient(Pb__QueueOutcome__Result result);
void relay_metrics_observe_delay(uint64_t delay_ms);
