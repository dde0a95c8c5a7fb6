/* What a caller with a certificate of cluster.api_ca may ask (deploy/docs/operating/audit.md). Pure. */
#pragma once

#include "proto/base/slice.h"

/* request: the packed message, with or without words for the audit log in front. */
bool api_may_call(unsigned method, struct slice request);
