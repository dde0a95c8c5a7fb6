/* What a message's octets show of whether they are whole. Pure. */
#pragma once

#include "deploy/admin/readers/mail_reader.h"

/* Only the outermost multipart counts, since it is the last to be closed (RFC 2046, 5.1.1). */
struct reader_form body_form_of(struct slice octets);
