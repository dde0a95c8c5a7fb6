/* Parameters of Content-Type and Content-Disposition: *(";" attribute "=" value), RFC 2045, 5.1, read as leniently as
 * mailers write. */
#pragma once

#include "proto/message/lex.h"
#include "proto/message/text_out.h"

/* The value of a parameter, also when RFC 2231 cut it in pieces (name*0, name*1, in any order) or gave it a charset
 * prefix; no percent decoding. False when there is none. text is scratch. */
bool msg_param_get(struct slice params, const char *name, struct msg_text *text, struct msg_text *out_value);
/* `("name" "value" ...)` or NIL. Values in pieces are joined (RFC 2231, 6): as `name`, or as `name*` with its charset
 * and percent-encoded octets when a piece had them. default_charset adds ("charset" "us-ascii"). */
void msg_params_write(struct msg_out *o, struct slice params, bool default_charset, struct msg_text text[2]);
