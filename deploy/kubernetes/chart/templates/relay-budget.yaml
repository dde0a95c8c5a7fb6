{{ include "pillarbox.budget" (list . "relay") }}
