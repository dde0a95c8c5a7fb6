/* One account under autoexpunge rules, for some simulated years. The shards, the directory and the driver are the
 * product's. Between any two parts of a step, the user renames folders and moves mail, an operator changes rules,
 * renames, moves, restores or imports the account, and the clock jumps. A model that knows the true time checks each
 * removal. */
#pragma once

#include <map>
#include <string>

namespace expiry
{

using Happened = std::map<std::string, uint64_t>;

void run(uint64_t seed, Happened *happened);

} // namespace expiry
