/* ReadQueueTake: the scheduler answers it (storage/node/jobs/scheduler). */
#include "storage/method/read.h"

STORAGE_METHOD(queue_take) = {
    .method = METHOD_QUEUE_TAKE,
};
