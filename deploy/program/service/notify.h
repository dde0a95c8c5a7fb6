/* Tells systemd how the process is, by datagrams to $NOTIFY_SOCKET (sd_notify(3)). Without that variable all of this
 * does nothing. Any thread may call these between notify_open and notify_close. */
#pragma once

#include <stdbool.h>

#include "proto/base/slice.h"

/* False: nobody listens. */
bool notify_open(void);
void notify_close(void);
/* Sends assignments such as "READY=1", a line each. */
__attribute__((format(printf, 1, 2))) void notify_send(const char *fmt, ...);
/* Sets the line that `systemctl status` shows to "what: detail". The detail may be empty, or have several lines. */
void notify_status(const char *what, struct slice detail);
