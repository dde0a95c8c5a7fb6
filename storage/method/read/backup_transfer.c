/* ReadBackupTransfer: the program that runs the node answers it (node_config.transfers). */
#include "storage/method/read.h"

STORAGE_METHOD(backup_transfer) = {
    .method = METHOD_BACKUP_TRANSFER,
};
