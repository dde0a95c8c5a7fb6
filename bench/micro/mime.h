/* Parsing of one message, fed in the pieces that a connection gives. */
#pragma once

#include "proto/base/buf.h"

void *mime_open(void (*mail)(struct buf *out));
void mime_run(void *state);
void mime_close(void *state);
