/* BODY and BODYSTRUCTURE (RFC 3501, 7.4.2) from storage's text to what the client understands. */
#pragma once

#include "frontend/imap_syntax/imap_out.h"

/* Storage tells message/global (RFC 6532) with envelope, body and lines, like message/rfc822. IMAP4rev2 wants it so
 * (RFC 9051, 9: media-message); the grammar of IMAP4rev1 has them for message/rfc822 only, and strict clients fail:
 * they are left out unless o->rev2. */
void imap_structure_write(struct imap_out *o, struct slice text);
