/* The certificate files that the keys tls.certificate, tls.more and tls.directory name, in this order. */
#pragma once

#include "deploy/program/certificates/certificate_watch.h"
#include "frontend/net/tls.h"

/* Finds the files and loads them, as tls_context_load does. ERR_INVAL: tls.more is not a list of pairs. ERR_IO also
 * means that tls.directory cannot be read. */
MUST_CHECK enum err certificate_files_load(const struct config *c, struct tls_context *tls, struct buf *why);
void certificate_files_change_token(const struct config *c, struct file_change_token *s);
/* Whether tls.certificate or tls.key names a file that is missing or empty. */
bool certificate_files_absent(const struct config *c);
