/* BINARY, BINARY.PEEK and BINARY.SIZE (RFC 3516; RFC 9051, 6.4.5): a section without its transfer encoding. These are
 * the functions of the three FETCH items.
 *
 * The RFCs have them for the bodies of leaves. Like Dovecot, we take every section that BODY takes. In one that has
 * parts, each of these is decoded (proto/message/section_decoder.h). A section that does not exist is empty. */
#pragma once

#include "frontend/imap/content/imap_fetch_item.h"

/* False, with run->unknown_cte, when the section has a transfer encoding that we do not know. */
bool imap_binary_answers(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, const struct imap_row *row);
void imap_binary_format(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, const struct imap_row *row);
void imap_binary_format_size(struct imap_fetch_run *run, const struct imap_fetch_arg *arg, const struct imap_row *row);
