/* Turns the statuses of a parcel's recipients into the result that storage gets, and into lines of the mail log. */
#pragma once

#include "frontend/relay/state/relay_parcel.h"

/* The attempt is over: sets p->result with the time of the retry, and logs it. */
void relay_result_set_tried(struct relay_parcel *p);
/* Nothing was tried: the parcel is due again after retry_ms. */
void relay_result_set_released(struct relay_parcel *p, uint64_t retry_ms);
/* Logs and counts each recipient that has a status. */
void relay_result_log(const struct relay_parcel *p);
