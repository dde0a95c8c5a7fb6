/* The further replicas of the directory: as many as the setting says, spread over zones and hosts. A standby stays
 * where it is unless its node goes, or another node is in a zone or on a host that has fewer. */
#pragma once

#include "storage/node/balance/model.h"

/* When the directory's row has its nodes. */
void standbys_choose(struct model *m);
