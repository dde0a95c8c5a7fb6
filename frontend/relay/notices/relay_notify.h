/* Gathers the notices of one message that go to the same reader, and has their DSN delivered. */
#pragma once

#include "proto/base/list.h"

/* The job of the notifying pool. */
void relay_notify(struct list *job);
