/* Tells a user that a submitted message waits for room in a recipient's mailbox. Mail programs do not show the text of
 * a 250, so the user also gets a message. If the copy is still waiting after a day, storage sends the usual bounce. */
#pragma once

#include "frontend/smtp/session/smtp_session.h"

/* After delivery: whether some recipient of a submission has no copy yet because of full mailboxes. An alias that has
 * reached a member does not count, since its members are not the writer's business. */
bool smtp_waiting_any(const struct smtp_session *s);
/* After delivery: stores the message in the user's INBOX, unless NOTIFY declines it. A failure is only logged. */
void smtp_waiting_notify(struct smtp_session *s);
