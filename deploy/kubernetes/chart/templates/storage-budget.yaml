# One at a time, however many nodes there are, so that every shard keeps its majority. A node that is not ready counts as gone.
{{ include "pillarbox.budget" (list . "storage") }}
