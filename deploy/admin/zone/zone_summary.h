/* A record in plain sentences, for people who do not know its purpose by name. Pure. */
#pragma once

#include "deploy/admin/zone/zone_check.h"

#define ZONE_SUMMARY_BYTES 640

/* What the record is for, or with a verdict what its state means. verdict may be NULL. Returns `out`. */
const char *zone_summary(const struct zone_record *r, const struct zone_verdict *verdict, char out[ZONE_SUMMARY_BYTES]);
