/* The two zones of a mail's text, which the index keeps apart. */
#pragma once

enum text_zone {
    TEXT_ZONE_HEADER, /* the header, and the MIME headers of parts */
    TEXT_ZONE_BODY,   /* what SEARCH BODY looks at */
    TEXT_ZONES
};

/* Sets of zones. */
#define TEXT_IN_HEADER (1u << TEXT_ZONE_HEADER)
#define TEXT_IN_BODY (1u << TEXT_ZONE_BODY)
#define TEXT_IN_BOTH (TEXT_IN_HEADER | TEXT_IN_BODY)
