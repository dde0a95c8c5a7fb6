/* What IMAP tells of an account's folders: namespaces, LIST, LSUB, STATUS and GETACL. */
#pragma once

#include "deploy/admin/readers/protocols/imap_client.h"

/* What reader_folder.own points to. */
struct imap_client_folder {
    const char *quoted_name; /* as the server has it */
    uint32_t uidnext;        /* of STATUS; 0: not known */
    bool has_status;
};

/* Sets all but the scripts. */
MUST_CHECK enum err imap_client_folders(struct imap_client *c, struct arena *arena, struct reader_account *out,
                                        struct buf *why);
/* As reader_ops.rights. */
MUST_CHECK enum err imap_client_rights(struct imap_client *c, const struct reader_folder *folder, struct arena *arena,
                                       struct reader_right **out_rights, size_t *out_n, struct buf *why);
