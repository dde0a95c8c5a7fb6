#include "frontend/sieve/sieve.h"

const struct sieve_limits sieve_limits_default = {
    .steps = 1000u * 1000 * 1000, .actions = 64, .redirects = 10, .notifications = 4};
