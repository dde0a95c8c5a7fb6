/* The tarpit: delays a client's next command. The session holds no fiber meanwhile, so thousands of such clients cost
 * only their memory. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define SMTP_IN_BYTES_MAX (64 * 1024) /* of a connection's unread input */

struct smtp_session;

struct smtp_tarpit {   /* zeroed at first */
    uint32_t owed_ms;  /* the wait, which begins when the next command is there */
    uint64_t until_ms; /* not 0: it has begun */
};

/* Of several waits for one command the longest holds. */
void smtp_tarpit_delay(struct smtp_session *s, uint32_t ms);
/* There is input for a command. True: it must wait; ask again at the idle timer's event, or at more input. */
bool smtp_tarpit_waits(struct smtp_session *s);
