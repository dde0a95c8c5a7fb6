/* Reads a series of metrics.h by its name, for code that does not own it. Any thread. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* labels: as in struct metric. False: the series is not registered. */
bool metrics_find(const char *name, const char *labels, int64_t *out_value);
