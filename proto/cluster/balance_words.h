/* The names that the log and ctl give to the planner's reasons and obstacles (proto/schema/placement.proto). */
#pragma once

struct balance_words {
    const char *name; /* one word, for scripts */
    const char *text;
};

/* Of a MoveReason, and of an Obstacle. Any number may be given. */
struct balance_words balance_reason_words(unsigned reason);
struct balance_words balance_obstacle_words(unsigned obstacle);
