#include "proto/base/calendar.h"
#include "storage/backup/backup_set.h"

void backup_time_text(uint64_t wall_ms, char out[BACKUP_TIME_BYTES])
{
    calendar_format((int64_t)(wall_ms / 1000), "%Y-%m-%d %H:%M:%S UTC", out, BACKUP_TIME_BYTES);
}
