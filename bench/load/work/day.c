#include "bench/load/day/day.h"
#include "bench/load/work.h"

WORK(day) = {
    .name = "day",
    .doc = "a provider's day: all kinds of clients arrive at a fixed rate, with TLS; looks for the highest rate",
    .run = day_run,
    .to_sink = true,
};
