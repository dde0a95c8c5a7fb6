{{ include "pillarbox.budget" (list . "frontend") }}
