/* The expansion of a large list pauses while its sender is on hold. */
#pragma once

/* The reply with which a relay defers the list's parcel. Storage recognises a paused list by it. */
#define LIST_PAUSE_REASON "the sender's account is on hold"
